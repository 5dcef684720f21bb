"""These tests check the verdicts of the consistency models on the figures from the textbooks."""

import pytest

from app.checker.check_all_models import GUARANTEES, judge_all
from app.checker.history import History
from tests.app.checker.figures import figure
from tests.app.checker.making import read, write

BY_ALL = "linearizable, sequential, real-time causal, causal, causal convergence"
NO_COMMON_ORDER = "linearizable, sequential, causal convergence, eventually convergent"
# Each entry has a drawing, some of the models that hold, and all the models that are violated.
FIGURES = {
    # van Steen & Tanenbaum, section 7.2: data-centric models.
    "a register that shows every write at once keeps everything": ("""
        P1: W(a)1         W(b)2                R(b)2
        P2:        R(a)1         R(b)2         R(b)2
        P3:        R(a)1  W(c)?         R(b)2  R(b)2
        """, "linearizable, eventually convergent, monotonic writes, read your writes", ""),
    "a sequential store need not be linearizable": ("""
        P1: W(a)
        P2:       W(b)
        P3:             R(b)       R(a)
        P4:                 R(b)        R(a)
        """, "sequential, real-time causal, causal, eventually convergent", "linearizable"),
    "unless the system recorded the order": ("""
        P1: W(a)1
        P2:       W(b)2
        P3:             R(b)2      R(a)1
        """, "", BY_ALL + ", monotonic reads, eventually convergent"),
    "a copy that lags keeps the clock's order": ("""
        P1: W(a)  W(b)
        P2:             R(a)  R(b)
        """, "sequential, real-time causal, causal", "linearizable"),
    "a causal store need not be sequential": ("""
        P1: W(a)              W(c)
        P2:       R(a)  W(b)
        P3:       R(a)              R(c)     R(b)
        P4:       R(a)              R(b)     R(c)
        """, "causal", NO_COMMON_ORDER),
    "no operation is its own cause": ("""
        P1: R(b)  W(a)
        P2: R(a)  W(b)
        """, "", BY_ALL + ", writes follow reads"),
    # Section 7.3: client-centric models.
    "where no order was recorded either value may be read first": ("""
        P1: W(a)
        P2:       W(b)
        P3:             R(a)  R(b)  R(b)
        P4:             R(b)  R(a)
        """, "monotonic reads", NO_COMMON_ORDER),
    "two clients may read values of different age": ("""
        P1: W(a)1  W(b)2
        P2:               R(b)2         R(b)2
        P3:                      R(a)1         R(a)1
        """, "monotonic reads, sequential", "linearizable, eventually convergent"),
    "a client reads what it had replaced": ("""
        P1: W(a)
        P2:        R(a)  W(b)   R(a)
        """, "monotonic reads, eventually convergent", BY_ALL),
    "a client may find its write overwritten": ("""
        P1: W(a)1  R(b)2
        P2: W(b)2
        """, "read your writes", ""),
    "a client may miss a write that may not have happened": ("""
        P1: W(a)?  R(-)
        """, "linearizable", ""),
    "what is led by an unknown write may stand before it": ("""
        P1: W(a)?  W(b)1
        P2:               R(a)2
        """, "sequential", ""),
    "a value is as old as the least version that it was ever given": ("""
        P1: W(a)1         W(b)3
        P2:        R(a)4
        """, "monotonic writes", ""),
    "writes of different clients may be applied in any order": ("""
        P1: W(a)2
        P2:        W(b)1
        """, "sequential, real-time causal", "linearizable"),
    # Eventual convergence.
    "an unknown write that was read can change nothing any more": ("""
        P1: W(a)?
        P2:        R(a)         R(a)
        P3:              R(a)
        """, "eventually convergent", ""),
    # Reads of values not yet written, refused writes and unknown writes.
    "what is written only later can be read only where no clock counts": ("""
        P1:       W(a)
        P2: R(a)
        """, "sequential, causal", "linearizable, real-time causal"),
    "of a value that was refused and sent again the second attempt counts": ("""
        P1: W(a)!  W(a)  W(b)
        P2:                    R(a)
        """, "sequential, eventually convergent", "linearizable"),
    "an unknown write may happen long after its client went on": ("""
        P1: W(a)?  W(b)
        P2:               R(b)   R(a)
        """, "sequential, causal", ""),
}  # fmt: skip

# Each entry has a drawing, the violated model, the indexes of the witness, and a part of the explanation.
WITNESSES = {
    "an effect before its cause, by the clock": ("""
        P1:       W(a)
        P2: R(a)
        """, "real-time causal", (0, 1), "a read ended before the write of its value began"),
    "by the recorded order what no value shows": ("""
        P1: W(a)2
        P2:        W(b)1  R(b)1
        """, "linearizable", (0, 1),
        ('contradicts the order in which they were made '
        '(the system gave "b" a lower version than "a")')),
    "two see the writes in different orders": ("""
        P1: W(a)
        P2:       W(b)
        P3:             R(b)       R(a)
        P4:                 R(a)        R(b)
        """, "sequential", (2, 3, 4, 5),
        'then read "a" at 23.000 s: no single order of the operations explains these reads'),
    "an effect is seen before its cause": ("""
        P1: W(a)
        P2:       R(a)  W(b)
        P3:                   R(b)     R(a)
        P4:                   R(a)     R(b)
        """, "causal", (1, 2, 3, 5),
        'then wrote "b" at 12.000 s: no order that respects causality explains the reads of P3'),
    "a cause may be several steps away": ("""
        P1: W(a)
        P2:       R(a)  W(b)
        P3:                   R(b)  W(c)
        P4:                               R(c)     R(a)
        """, "causal", (1, 2, 3, 4, 5, 6), 'P4 read "c" at 30.000 s, then read "a" at 39.000 s, although P3'),
    "an operation is its own cause": ("""
        P1: R(a)  W(a)
        """, "causal", (0, 1), 'then wrote "a" at 6.000 s: an operation would be its own cause'),
    "one guilty process is easier to follow than three": ("""
        P1: W(a)
        P2:       R(a)  W(b)
        P3:                   R(b)  W(c)
        P4:                               R(c)     R(a)  R(b)  R(a)
        """, "causal", (6, 7, 8), 'P4 read "a"'),
    "new and then old": ("""
        P1: W(a)1
        P2:        W(b)2
        P3:               R(b)2  R(a)1
        """, "monotonic reads", (2, 3),
        ('then read "a" at 21.000 s: '
        'the process read an older value after a newer one '
        '(the system gave "a" a lower version than "b")')),
    "nothing after something": ("""
        P1: W(a)
        P2:       R(a)  R(-)
        """, "monotonic reads", (1, 2), ('P2 read "a" at 6.000 s, then read null at 12.000 s: '
        'the process read an older value after a newer one')),
    "a value read again that had been replaced": ("""
        P1: W(a)
        P2:       W(b)
        P3:             R(a)  R(b)  R(a)
        """, "monotonic reads", (2, 3, 4), 'P3 read "a"'),
    "the order of an unknown write is known from who read it": ("""
        P1: W(a)?
        P2:        R(a)1
        P3:               W(b)2
        P4:                      R(b)2  R(a)1
        """, "monotonic reads", (3, 4), 'P4 read "b"'),
    "an own write is missed": ("""
        P1: W(a)1
        P2:        R(a)1  W(b)2   R(a)1
        """, "read your writes", (2, 3),
        ('then read "a" at 22.000 s: '
        'the process did not see its own write '
        '(the system gave "a" a lower version than "b")')),
    "all of its writes a client must see and not only the last": ("""
        P1: W(a)3  W(b)1  R(c)2
        P2: W(c)2
        """, "read your writes", (0, 3), 'P1 wrote "a"'),
    "a reply stands after all that its writer had read and not only the last": ("""
        P1: W(a)1
        P2: W(b)3
        P3:        R(b)3  R(a)1  W(c)2
        """, "writes follow reads", (2, 4),
        ('a write was ordered before a value that its process had read '
        '(the system gave "c" a lower version than "b")')),
    "two end apart": ("""
        P1: W(a)  W(b)
        P2:            R(a)     R(b)
        P3:            R(-)     R(a)
        """, "eventually convergent", (4, 5),
        'after the writes had stopped, P2 read "b" at 20.000 s, but P3 read "a" at 20.000 s'),
    "all end alike, but not with the last write of the recorded order": ("""
        P1: W(a)1
        P2: W(b)2
        P3:                 R(a)
        """, "eventually convergent", (1, 2), 'although the system ordered "b" last'),
}  # fmt: skip

# Each key may satisfy a model that the keys together violate. The verdicts here are for the keys together.
SEVERAL_KEYS = {
    "who wants to exclude this must wait, with its read or with its write (Attiya & Welch 1994)": ("""
        P1: Wx(1)  Ry(-)
        P2: Wy(1)  Rx(-)
        """, {"sequential": "violated", "causal": "held"}),
    "an answer may not be seen without the question": ("""
        P1: Wx(question)
        P2:               Rx(question)  Wy(answer)
        P3:                                        Ry(answer)  Rx(-)
        """, {"causal": "violated"}),
    "what a process sees of one key can tell it the order of another": ("""
        P1: Wx(1)  Wy(1)
        P2: Wx(2)  Wz(2)
        P3:               Rz(2)  Rx(1)  Ry(1)  Rx(2)
        """, {"causal": "violated"}),
    "an unknown write may happen after what its client wrote to another key": ("""
        P1: Wx(1)?  Wy(2)
        P2:                Ry(2)  Rx(-)  Rx(1)
        """, {"sequential": "held"}),
}  # fmt: skip

# Each entry has a drawing, the undecided model, the indexes of the operations involved, and the reason.
UNDECIDED = {
    "the order of a client's writes, which nobody recorded": ("""
        P1: W(a)  W(b)
        P2:             R(b)  R(a)
        P3:                         R(a)
        """, "monotonic writes", (0, 1, 2, 3), "either monotonic reads or monotonic writes is violated"),
    "a client's own old value": ("""
        P1: W(a)  W(b)  R(a)
        """, "read your writes", (0, 1, 2), "either monotonic writes or read your writes is violated"),
    "a reply and then its question": ("""
        P1: W(a)
        P2:       R(a)  W(b)
        P3:                   R(b)  R(a)
        """, "writes follow reads", (1, 2, 3, 4), "either monotonic reads or writes follow reads is"),
    "the end, where somebody looked too early": ("""
        P1: W(a)  W(b)
        P2:          R(a)
        P3:                     R(b)
        """, "eventually convergent", (2,),
        'P2 read "a" at 9.000 s, its last read, which comes too early to show convergence'),
    "the end, where an unknown write takes effect between the last two reads": ("""
        P1: W(a)  W(b)?
        P2:              R(a)
        P3:                     R(b)
        """, "eventually convergent", (2,), 'P2 read "a"'),
}  # fmt: skip


def having(verdict, drawing):
    """Return the models that get this verdict for the drawing."""
    return {model for model, finding in judge_all(figure(drawing)).items() if finding.verdict == verdict}


@pytest.mark.parametrize(("drawing", "held", "violated"), FIGURES.values(), ids=FIGURES)
def test_figure_holds_and_violates_the_expected_models(drawing, held, violated):
    assert having("violated", drawing) == set(filter(None, violated.split(", ")))
    assert having("held", drawing) >= set(filter(None, held.split(", ")))


@pytest.mark.parametrize(("drawing", "model", "guilty", "said"), WITNESSES.values(), ids=WITNESSES)
def test_violation_has_the_expected_witness_and_explanation(drawing, model, guilty, said):
    finding = judge_all(figure(drawing))[model]
    assert (finding.verdict, finding.indexes) == ("violated", guilty)
    assert said in finding.sentence


@pytest.mark.parametrize(("drawing", "verdicts"), SEVERAL_KEYS.values(), ids=SEVERAL_KEYS)
def test_keys_may_satisfy_a_model_separately_but_not_together(drawing, verdicts):
    apart, together = judge_all(figure(drawing), together=False), judge_all(figure(drawing))
    assert {model: together[model].verdict for model in verdicts} == verdicts
    assert all(apart[model].verdict == "undecided" for model in verdicts if verdicts[model] == "violated")


@pytest.mark.parametrize(("drawing", "model", "guilty", "why"), UNDECIDED.values(), ids=UNDECIDED)
def test_model_is_undecided_without_enough_evidence(drawing, model, guilty, why):
    finding = judge_all(figure(drawing))[model]
    assert (finding.verdict, finding.indexes) == ("undecided", guilty)
    assert why in finding.sentence


@pytest.mark.parametrize(
    ("guarantee", "drawing"),
    [
        ("monotonic reads", "P1: R(x1){0}  R(x2){1}"),
        ("monotonic writes", "P1: W(x1){0}  W(x2){1}"),
        ("read your writes", "P1: W(x1){0}  R(x2){1}"),
        ("writes follow reads", "P1: R(x1){0}  W(x2){1}"),
    ],
)
def test_session_guarantee_requires_versions_in_session_order(guarantee, drawing):
    others = "".join(f"\nP{n}: W(x{n})" for n in (1, 2) if f"W(x{n})" not in drawing).replace("P1", "P3")
    assert guarantee in having("held", drawing.format(1, 2) + others)
    broken = having("violated", drawing.format(2, 1) + others)
    assert broken >= {guarantee, "causal", "sequential", "linearizable"}
    assert broken & {"monotonic reads", "monotonic writes", "read your writes", "writes follow reads"} == {
        guarantee
    }


def test_a_write_that_a_converging_system_lost_is_named():
    finding = judge_all(figure("P1: W(a)  W(b)\nP2:                 R(a)"))["eventually convergent"]
    assert finding.verdict == "held"
    assert 'write of "b" is a lost write' in finding.sentence


def test_write_in_progress_leaves_convergence_undecided_even_if_read():
    slow = write("P1", "a", 0, 20)
    seen, not_seen = read("P2", "a", 2, 4), read("P3", None, 8, 10)
    assert judge_all(History.of([slow, seen, not_seen]))["eventually convergent"].verdict == "undecided"


def test_reading_an_unwritten_value_violates_every_guarantee():
    for drawing in ("P1: W(a)  R(z)", "P1: W(a)!  R(a)"):
        assert having("violated", drawing) == set(GUARANTEES)
    assert "was refused" in judge_all(figure("P1: W(a)!  R(a)"))["sequential"].sentence
