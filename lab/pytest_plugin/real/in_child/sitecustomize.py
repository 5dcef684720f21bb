"""Python runs this module before the program, because a link to it lies in the first folder of PYTHONPATH.

That folder also has the process's settings, and a link to this package, which is named ``_zookeeper_test``.
"""

from importlib import import_module

if __name__ == "sitecustomize":
    import_module("_zookeeper_test.startup").begin()
