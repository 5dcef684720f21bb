"""This module tells a test which files would survive a power failure."""

import os
import stat


def _content(status):
    """Return what identifies the present content of a file, under any name."""
    return status.st_ino, status.st_size, status.st_mtime_ns


class SyncLog:
    """A replacement for ``os.fsync`` that records what each call would have made durable."""

    def __init__(self, monkeypatch):
        self._contents = set()
        self._names = set()
        monkeypatch.setattr(os, "fsync", self._record)

    def _record(self, handle):
        status = os.fstat(handle)
        if stat.S_ISDIR(status.st_mode):
            with os.scandir(handle) as entries:
                self._names.update((status.st_ino, entry.name, entry.inode()) for entry in entries)
        else:
            self._contents.add(_content(status))

    def has_content(self, path):
        """Return whether the file was synced after its last change."""
        return _content(path.stat()) in self._contents

    def has_name(self, path):
        """Return whether the folder of ``path`` was synced while the file had this name."""
        return (path.parent.stat().st_ino, path.name, path.stat().st_ino) in self._names

    def is_durable(self, path):
        """Return whether both the content and the name of the file are synced."""
        return self.has_content(path) and self.has_name(path)
