"""This module keeps a child in the test, even if it has an environment or a process group of its own."""
# ruff: noqa: SLF001 (subprocess has no public hook for the start of a child)

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from contextvars import ContextVar
from functools import partial
from typing import Any

from . import channel

_ENVIRONMENT = 5  # the position of env among the further arguments of Popen._execute_child
_last_child: ContextVar[tuple[Any, int]] = ContextVar("this thread's last command and pid", default=(None, 0))


def follow_groups() -> None:
    """Register the group of this process, now and whenever it changes. See ``run_supervision``."""
    _register(0)
    for name in ("setsid", "setpgid", "setpgrp"):
        vars(os)[name] = partial(_change_group, vars(os)[name])


def _change_group(change: Callable[..., None], *ids: int) -> None:
    is_script = os.getppid() == channel.settings()["test_pid"]
    if is_script and set(ids) <= {0, os.getpid()}:
        return  # it already leads a session and a group, so the system would refuse
    change(*ids)
    _register(ids[0] if ids else 0)


def _register(pid: int) -> None:
    with suppress(ProcessLookupError, FileNotFoundError):  # the child or the test has ended
        os.close(os.open(f"{channel.settings()['groups']}/{os.getpgid(pid)}", os.O_CREAT, 0o600))


def skips_sitecustomize(command: Sequence[str]) -> bool:
    """Return whether ``command`` starts Python with one of the options -E, -I and -S."""
    words = iter(command)
    if not next(words, "").rpartition("/")[2].startswith("python"):
        return False
    for word in words:
        if not word.startswith("-") or word in ("-", "--"):
            break
        rest = word[1:].lstrip("bBdiOPqRsuvx")  # the other options without a value
        if rest.startswith(("E", "I", "S")):
            return True
        if rest.startswith(("c", "m")):
            break
        if rest in ("W", "X"):
            next(words, "")
    return False


def _with_our_folder(environment: Any) -> dict[str, str]:
    variables = {os.fsdecode(name): os.fsdecode(value) for name, value in environment.items()}
    path = variables.get("PYTHONPATH", "")
    if path.split(os.pathsep)[0] != channel.FOLDER:
        variables["PYTHONPATH"] = os.pathsep.join(filter(None, (channel.FOLDER, path)))
    return variables


def _patch_subprocess(module: Any) -> None:
    execute = module.Popen._execute_child
    initialize_error = module.CalledProcessError.__init__

    def execute_in_the_test(child: Any, command: Any, *arguments: Any) -> None:
        if isinstance(command, list | tuple) and skips_sitecustomize(list(map(os.fsdecode, command))):
            raise NotImplementedError(channel.ask("refuse", "isolated child"))
        changed = list(arguments)
        given = arguments[_ENVIRONMENT]
        changed[_ENVIRONMENT] = _with_our_folder(os.environ if given is None else given)
        execute(child, command, *changed)
        _register(child.pid)
        _last_child.set((command, child.pid))

    def receive_failure(error: Any, *arguments: Any, **keywords: Any) -> None:
        """The child's exception becomes the parent's, which fails the test unless it is handled."""
        initialize_error(error, *arguments, **keywords)
        command, pid = _last_child.get()
        if error.cmd is command:
            channel.ask("forget child", pid)

    module.CalledProcessError.__init__ = receive_failure
    module.Popen._execute_child = execute_in_the_test


PATCHES: dict[str, Callable[[Any], None]] = {"subprocess": _patch_subprocess}
