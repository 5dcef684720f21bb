"""This package is the pytest plugin that runs tests on real or simulated ZooKeeper servers.

pytest loads ``plugin``, which an installation reaches through ``entry_point``. Installations and students'
copies name these two modules, so their paths must stay. A clone reaches the plugin through ``in_clone``.
``servers`` chooses real or simulated servers, and ``process_choice`` chooses real or imitated processes.

A test receives the object in ``fixture``. Each kazoo client reaches the servers through a proxy of its own,
its *link*, into which ``faulty_client`` injects faults. ``zookeeper.start`` returns the interface in
``processes``, which has an imitated and a real implementation.

Each folder is about one kind of process:

- ``runner`` gives each run of a test its own process. In the user's pytest, ``run_client`` starts a second
  pytest, ``run_server``. That server forks for each ``single_run``, or is started again on Windows. The test
  and the links run there as green threads.
- ``imitated`` runs a started script or function inside the test's process (``imitated_processes``).
  ``process_threads`` pauses and crashes its threads together. It gets its own environment variables from
  ``process_variables``, and a script gets its own modules from ``process_interpreter``.
- ``real`` runs a started script as a child of the test's process, on real servers. ``real_processes`` pauses
  and crashes it with signals. ``in_child`` runs inside the child, and reports its requests and errors.

``simulated_script`` uses the same green threads and clients without pytest, for ``lab run --simulated``.
"""
