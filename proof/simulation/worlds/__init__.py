"""This package has the simulated workloads ("worlds").

Each workload runs a protocol with clients and a nemesis, and checks the result with the demos' own checkers.
"""
