"""This module assembles a worker and its web site for ``python -m app``, simulations and the lab.

It is the only place at which the worker reaches the teaching kit: for the classroom's routes, and for the
service through which a worker takes part in a tour. The worker also runs in a copy without the teaching kit.
"""

from collections.abc import Callable
from functools import cached_property, partial
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from app.mapreduce.job_process import JobExecutor
from app.settings import Settings
from app.web.event_publisher import EventPublisher
from app.web.own_log_stream import LogTail
from app.web.routes import create_app
from app.worker import Worker
from app.worker_session import Role
from app.worker_settings import WorkerSettings

if TYPE_CHECKING:
    from app.classroom.routes import Classroom


class Pod:
    """A worker with its web site. The caller runs :meth:`Worker.run` and serves the site.

    Args:
        settings: The settings that every process has.
        local: The worker's settings.
        tail: The log handler that keeps recent lines for the web UI.
        on_step: Replaces the default callback for the steps of a transaction.
        computing: Replaces the default process for the jobs' code.
        connect: Replaces the default function that connects to ZooKeeper.

    Attributes:
        worker: The worker, which is not running yet.
    """

    def __init__(
        self,
        settings: Settings,
        local: WorkerSettings,
        tail: LogTail,
        *,
        on_step: Callable[[str, str], None] | None = None,
        computing: JobExecutor | None = None,
        connect: Callable[[], Any] | None = None,
    ) -> None:
        self._tail = tail
        self._classroom = room = _classroom(settings, local)
        self._events = events = EventPublisher(room)
        self.worker = Worker(
            settings, local, on_cluster=events.cluster, on_job=events.job, on_step=on_step or events.step,
            computing=computing, connect=connect or (room.connect if room else None),
            extra_roles=partial(_tour_service, settings, local),
        )  # fmt: skip

    @cached_property
    def site(self) -> Any:
        """The WSGI application. It is built on first use, because that takes some time."""
        more = self._classroom.routes(self.worker, self._events) if self._classroom else ()
        return create_app(self.worker, self._events, self._tail, more)


def _classroom(settings: Settings, local: WorkerSettings) -> Classroom | None:
    """Return the classroom features if ``CLASSROOM=1``. Otherwise they are not even imported."""
    if not local.classroom:
        return None
    from app.classroom.routes import Classroom

    return Classroom(settings, local)


def _tour_service(settings: Settings, local: WorkerSettings, client: Any) -> list[Role]:
    """Return the role that accepts the invitations of tours, unless the tours have been deleted."""
    tours = find_spec("app.demo")
    if tours is None or tours.origin is None:  # `git rm` leaves a folder that holds only __pycache__
        return []
    from app.demo.worker_service.invitations import TourService

    return [TourService(client, settings.pod_name, settings.zk_hosts, local.backup_dir / "guests")]
