"""Decides from a recorded history what a system kept; it knows no protocol and nothing else of app.

history           operations and faults, recorded as they happen
parsing           a history read back from its lines
verdict           held, violated or in doubt, and why
judges            the last word on a run of each demo
linearizability   one register
configurations    the same where values come again: an order is searched for
formats           recognizes a file's format and reads it into a recording, with
edn_reader        EDN,
log_lines         history.txt and logs, and
jepsen            the pairing of Jepsen's invocations and completions
recording         a history with an account of everything else in its file
assessment        the verdict on a file, and what was checked and left out
initial_value     registers that hold a value before the history starts
explanation       the first operation that no order explains, and the values that were possible
guarantees        what a history kept of every model of the chapter
models            their definitions, and which implies which; decided by
orders            what must come before what in an order that explains the reads, and the search for one
replicas          what replicas of a configuration promise, by the versions that they name
durability        what was acknowledged is kept, what was aborted is not
register_history  what linearizability and convergence know of one key
wording           operations in sentences
points            where each operation of a linearizable history took effect
timeline          a history as one HTML page
"""
