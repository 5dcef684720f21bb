"""This package is the project's interface to ZooKeeper: connections, timeouts, errors and znode paths."""
