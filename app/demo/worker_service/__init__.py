"""This package is the service through which a live worker takes part in a tour.

invitations    Watches for the runs that invite the worker. ``app.worker_assembly`` gives it to the worker.
participation  Serves the requests of one run, and reports the worker's state to that run.
remote_role    Executes those requests as a configuration replica, a primary-backup member or a replica host.
messages       The requests, replies and reports. The tour's side uses them in ``app.demo.pod_client``.
"""
