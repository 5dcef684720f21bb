"""This package runs real ZooKeeper servers on one machine, in Docker containers or as Java processes."""
