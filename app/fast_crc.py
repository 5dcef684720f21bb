"""This module provides the CRC-32 of large data: zlib's function, or the same function from zlib-ng.

A job computes the checksum of every byte six times, and zlib-ng is three to four times as fast. The course
site has only zlib.
"""

try:
    from zlib_ng.zlib_ng import crc32
except ImportError:
    from zlib import crc32

__all__ = ["crc32"]
