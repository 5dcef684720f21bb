"""This package runs inside each real process of ``zookeeper.start``, and inside its Python children.

It sends every KazooClient through a link of the test, and tells the test about requests and exceptions. It
imports nothing else of the project, whose package names the program may use itself. It changes a library only
when the program imports that library, because the order of imports matters to ``eventlet.monkey_patch``.
"""
