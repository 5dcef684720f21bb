"""This package simulates ZooKeeper, the network and disks in virtual time. The same seed gives the same run.

clock             Virtual time, simulated processes and seeded randomness.
znode_tree        The znodes, and the effect of each request on them.
access_lists      Who may read or change a znode.
child_names       The names of a znode's children, which its versions share.
replicated_log    The transaction log and the sessions, which all servers share.
zookeeper_server  The servers, each with its replica, watches and clients, and their election.
network           The links between clients and servers.
kazoo_client      kazoo's client, with a replacement for its socket loop.
disk              A disk that loses unsynced data in a power cut.
environment       The simulated environment of a demo. ``python -m lab.simulated`` runs a demo in it.
demo_process      Makes ``time.sleep`` and ``datetime`` behave in that demo as in a real one.
machine           A machine that runs one worker.
laboratory        A cluster of machines, with requests routed to the master.
job_reloading     Lets that cluster follow the edits of a job.
real_time         Virtual time slowed down to real time.
http_server       The web UI of that cluster on a real port.
up                The process that ``lab up --simulated`` starts.

docs/internals/testing.md says which guarantees of ZooKeeper the simulation keeps, and what it cannot show.
"""
