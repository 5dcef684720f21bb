"""This module checks a history against the models that the causal protocol claims."""

from collections.abc import Collection
from dataclasses import replace

from app.checker.check_all_models import Guarantee, iter_findings
from app.checker.history import History, successful_reads, writes
from app.checker.operation_descriptions import pluralize, quoted
from app.checker.verdict import NOTHING_RECORDED, Verdict, violated

SESSION_GUARANTEES: tuple[Guarantee, ...] = (
    "read your writes",
    "monotonic reads",
    "monotonic writes",
    "writes follow reads",
)
# Not "causal", which is causal memory. Replicas in which the last writer wins can violate that model.
CLAIMED_MODELS: tuple[Guarantee, ...] = (*SESSION_GUARANTEES, "causal convergence")


def promised_models(guarantees: Collection[str]) -> tuple[Guarantee, ...]:
    """Return the models that hold if all clients have switched on these session guarantees."""
    chosen = tuple(name for name in SESSION_GUARANTEES if name in guarantees)
    return CLAIMED_MODELS if chosen == SESSION_GUARANTEES else chosen


def check_models(history: History, models: Collection[Guarantee] = CLAIMED_MODELS) -> dict[str, Verdict]:
    """Return a verdict for each of ``models``, on all keys together.

    Reads must name their replica in ``answered_by``. Otherwise a client that moves seems to have found a
    write without its dependencies at one replica.
    """
    verdicts: dict[str, Verdict] = {}
    findings = iter_findings(history, together=True)
    while len(verdicts) < len(set(models)):  # the slowest models come last, and are rarely needed
        name, finding = next(findings)
        if name in models:
            witness = tuple(history.operations[index] for index in finding.indexes)
            outcome = "in doubt" if finding.verdict == "undecided" else finding.verdict
            verdicts[name] = Verdict(outcome, finding.sentence, witness, evidence=finding.evidence)
    return {name: verdicts[name] for name in models}


def judge_causal(history: History, models: Collection[Guarantee] = CLAIMED_MODELS) -> Verdict:
    """Return one verdict for all of ``models``. A violation names the first model that is violated."""
    if not history.operations:
        return NOTHING_RECORDED
    verdicts = check_models(history, models)
    for outcome, wording in (("violated", "is violated"), ("in doubt", "is undecided")):
        for name, verdict in verdicts.items():
            if verdict.outcome == outcome:
                return replace(verdict, sentence=f"{name} {wording}: {verdict.sentence}")
    count = pluralize(len(history.operations), "operation")
    if not models:
        return Verdict("held", f"no model was checked ({count})")
    is_everything = set(models) == set(CLAIMED_MODELS)
    names = "causal convergence or of a session guarantee" if is_everything else " or ".join(models)
    # A history does not show the replicas. One of them may have broken a rule where nobody has read yet.
    return Verdict("held", f"no client has seen a violation of {names} ({count})")


def judge_causal_run(history: History) -> Verdict:
    """Check the claimed models, and that the replicas have converged.

    A read whose process is the replica that answered it is an *audit*. A run makes its audits after the
    replicas have exchanged all writes. The audits of a key must then agree, and miss no acknowledged write.
    """
    verdict = judge_causal(history)
    if verdict.outcome == "violated":
        return verdict
    audits = [read for read in successful_reads(history.operations) if read.process in read.answered_by]
    for audit in audits:
        for other in (*audits, *writes(history.operations, "ok")):
            if other.key == audit.key and (other.version or (0, "")) > (audit.version or (0, "")):
                ended = f"{audit.process} ended with {quoted(audit.value)} for {quoted(audit.key)}"
                problem = f"{ended}, although {quoted(other.value)} is newer"
                return violated(f"the replicas did not converge: {problem}", other, audit)
    if audits and verdict.outcome == "held":
        return Verdict("held", f"the replicas converged, and {verdict.sentence}")
    return verdict
