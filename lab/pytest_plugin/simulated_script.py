"""This module runs an ordinary kazoo script on simulated servers, for ``lab run --simulated``."""

import os
import runpy
import signal
import sys
import traceback
from pathlib import Path
from types import SimpleNamespace
from typing import Any, NoReturn

from app.exit_statuses import IN_DOUBT, USAGE
from lab.pytest_plugin.own_modules import hide_project
from lab.simulated import clock
from lab.simulated.__main__ import begin

_LIMIT_S = 3600  # heartbeats go on for ever, so only a limit ends a script that hangs


def main(seed: str, script: str, *arguments: str) -> str | int | None:
    """Run ``script`` with its ``arguments``, with all randomness from ``seed``. Return the exit status."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # KeyboardInterrupt could end just one of the green threads
    begin(int(seed))
    # These modules import kazoo, which must find the virtual clocks.
    from lab.pytest_plugin.plain_clients import Redirection
    from lab.pytest_plugin.runner.blocking_calls import BlockingCalls
    from lab.pytest_plugin.runner.green_threads import join_threads

    def stop(message: str, status: int = USAGE) -> NoReturn:
        sys.stdout.flush()
        print(f"{script}: {message}", file=sys.stderr, flush=True)
        os._exit(status)  # the script could catch an exception

    blocking = BlockingCalls(stop, is_simulated=True)
    anywhere: Any = SimpleNamespace(servers=os.environ["ZK_HOSTS"], root="", add_client=lambda *_: None)
    Redirection(anywhere, blocking, on_error=lambda _: None)  # kazoo's logger prints a listener's error
    with clock.acting(None):
        endless = "stopped after an hour of simulated time: a program that never ends needs real servers"
        clock.after(_LIMIT_S, stop, endless, IN_DOUBT)
    sys.argv = [script, *arguments]
    sys.path.insert(0, str(Path(script).resolve().parent))
    hide_project()
    blocking.begin()
    status = _run(script)
    join_threads()
    return status


def _run(script: str) -> str | int | None:
    try:
        runpy.run_path(script, run_name="__main__")
    except SystemExit as request:
        return request.code
    except Exception as error:  # noqa: BLE001 (printed as Python does, but without our own frames)
        frames = error.__traceback__
        while frames and frames.tb_frame.f_code.co_filename != script:
            frames = frames.tb_next
        traceback.print_exception(type(error), error, frames)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
