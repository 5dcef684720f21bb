"""This package is the pytest plugin that runs tests on real or simulated ZooKeeper servers.

pytest loads ``plugin``, which an installation reaches through ``entry_point``. Handouts and installations
name these two modules, so their paths must stay. ``servers`` and ``process_choice`` decide how a test runs.

A test receives the object in ``fixture``. Each of its clients reaches the servers through a link of its own
(``plain_clients``), into which the test injects faults (``faulty_client``). ``zookeeper.start`` returns the
interface in ``processes``, which has an imitated and a real implementation.

Each folder is about one kind of process:

- ``runner`` is the test's own process. ``run_client`` starts a second pytest, ``run_server``, which forks for
  each ``single_run``. All threads in that fork are green, and they also serve the links.
- ``imitated`` runs a started program inside that fork. ``process_threads`` pauses and crashes its threads
  together. The other modules give it its own globals, loggers and environment variables.
- ``real`` runs a started script as a child of that fork. ``real_processes`` pauses and crashes it with
  signals. The code in ``in_process`` runs inside the child, and reports its requests and errors to the test.

``simulated_script`` uses the same green threads and clients without pytest, for ``lab run --simulated``.
"""
