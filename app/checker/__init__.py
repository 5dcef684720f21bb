"""This package checks a recorded history of operations against consistency guarantees.

The checker sees only the history. It knows no protocol and imports nothing else from ``app``.

Histories and results:
    history           operations, faults, and the recorder that collects them
    verdict           the result of a check: held, violated or in doubt, with the reason
    wording           formats operations for a verdict's sentence

Checks:
    judges            the checks that each demo applies to its run
    linearizability   linearizability of registers
    configurations    the search for a linearization if values repeat or are compared
    register_history  one key's writes and reads, for the linearizability and convergence checks
    guarantees        checks a history against every consistency model
    models            the definitions of the models, and which model implies which
    orders            ordering constraints and the search that decide the models
    replicas          monotonic reads and convergence of replicas that report versions
    durability        acknowledged transactions are stored, and aborted transactions are not
    all_or_none       atomicity of transactions with several participants

History files:
    formats           recognizes a file's format and reads it into a recording
    parsing           reads this project's JSON lines
    edn_reader        reads EDN
    log_lines         reads Jepsen's history.txt and logs
    jepsen            pairs Jepsen's invocations with their completions
    recording         a history with an account of everything else in its file
    initial_value     registers that hold a value before the history starts
    assessment        the verdict on a file, and what was checked and left out
    command_line      arguments, input and output that the commands share

Explanations:
    explanation       the first operation that no order explains, and the values that were possible
    points            a linearization point for each operation
    timeline          draws a history as one HTML page
"""
