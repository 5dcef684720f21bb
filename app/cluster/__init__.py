"""This package manages the cluster: membership, leader election, and the workers' part in demo runs."""
