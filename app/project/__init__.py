"""This package defines what all parts of the project must agree on.

Every package of the project may import it. It is not an interface for users' programs.

    folders            where the project's parts are
    job_edits          how a process loads a job's edited modules
    protocols          what belongs to each built-in protocol
    shell              how a command is written for the user's shell
    simulation_errors  how the simulation tells the grader that the machine is at fault
    subprocesses       how a child process is started and stopped
    text_files         how a file that a person wrote becomes a string
    toml_files         how the course's TOML files are read
"""
