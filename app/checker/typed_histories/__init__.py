"""This package reads and prints typed histories. ``app.checker.textbook_notation`` is its public interface.

Invariant: the reader never chooses between two readings. A doubt about who did what is refused, and a doubt
about when removes the real time. Both name their cause.

The notation is complete. Any further notation is refused, with an example of an accepted one.

    spellings           operations and the names of processes
    prose               initial values, orders of writes, titles and remarks
    layout              divides a text into those parts, and chooses its layout
    initial_writes      initial values that are typed like a process
    screens             reads a text with each width of a tab
    tables              a column for each process
    timing              the times of the operations if each process has a line
    strokes             the dashes, arrows and bars on such lines
    vertical_layouts    invocations and responses, and litmus tests
    printing            prints a history so that it can be read again
    version_notation    reads the notation for the client-centric models, such as W1(x1;x2)
    version_guarantees  decides those models
"""
