"""This package manages the cluster: membership, leader election, and the roles that follow from them."""
