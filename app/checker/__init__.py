"""This package checks a recorded history of operations against consistency guarantees.

The checker sees only the history. It knows no protocol, and does not use ZooKeeper.

Histories and results:
    history                      operations, faults, and the recorder that collects them
    verdict                      the result of a check: held, violated or in doubt, with the reason
    success_rate                 makes a run in which too few operations succeeded inconclusive
    operation_descriptions       formats operations for a verdict's sentence

Checks:
    demo_checks                  the checks that each demo applies to its run
    causal_checks                the models that the causal protocol claims
    linearizability              linearizability of registers
    linearizability_search       the search for a linearization if values repeat or are compared
    recorded_order               whether a linearization agrees with the recorded order of writes
    stale_reads                  indexes one key's operations, and finds its stale and impossible reads
    check_all_models             checks a history against every consistency model
    consistency_models           decides each model, and finds a minimal witness
    textbook_models              the models of the textbook's chapter, for a history in its notation
    model_algorithms             the algorithms behind these three
    order_search                 ordering constraints and the search that decide the models
    convergence                  monotonic reads and convergence of replicas that report versions
    durability                   acknowledged transactions are stored, and aborted transactions are not
    atomicity                    atomicity of transactions with several participants

History files:
    formats                      recognizes a file's format and reads it into a recording
    json_lines                   reads this project's JSON lines
    edn_reader                   reads EDN
    textbook_notation            reads the textbook's notation, such as P1: W(x)a
    typed_histories              the spellings and layouts of that notation
    log_lines                    reads Jepsen's history.txt and logs
    jepsen                       pairs Jepsen's invocations with their completions
    imported_history             a history with an account of everything else in its file
    initial_value                registers that hold a value before the history starts
    written_zero                 a read of 0 or false, which may be a written or an initial value
    file_verdict                 the verdict on a file, and what was checked and left out
    command_line                 arguments, input and output that the commands share

Explanations:
    first_unexplained_operation  finds that operation, and the values that were possible
    linearization_points         a linearization point for each operation
    report                       the lines that the command prints for the models
"""
