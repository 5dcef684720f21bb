"""Each module of this package makes one built-in protocol playable."""
