"""This module defines the exit statuses of the project's commands. The three scripts use the same ones."""

HELD = 0
VIOLATED = 1
USAGE = 2  # the user must correct an option, a file or the installation
UNREACHABLE = 3  # ZooKeeper or another service is not available
IN_DOUBT = 4
INTERRUPTED = 130

STATUS_OF_VERDICT = {"held": HELD, "violated": VIOLATED, "in doubt": IN_DOUBT}
VERDICT_OF_STATUS = {status: verdict for verdict, status in STATUS_OF_VERDICT.items()}
