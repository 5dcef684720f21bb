"""The classroom as one worker has it: mounted beside the page's own parts."""

from collections.abc import Iterable, Mapping
from functools import partial
from io import BytesIO
from typing import Any

import eventlet
from flask import Response, jsonify, request, send_from_directory

from app.checker.history import HistoryError
from app.checker.timeline.chapters import digest
from app.checker.verdict import Verdict
from app.classroom.ballot import Ballots
from app.classroom.bench_replicas import ReplicaLinks
from app.classroom.fault_board import FaultBoard
from app.classroom.harm import Faults
from app.classroom.lesson import Lesson
from app.classroom.page_orders import CRASH, CUT, SLOW, PageOrder, page_of
from app.classroom.promises import CopiesRead, PromisedUploads
from app.classroom.registers import Bench
from app.consistency.quorum import N
from app.demo import questions
from app.errors import NotMaster
from app.mapreduce.master.master import Master
from app.settings import Settings, WorkerSettings
from app.web.actions import configure, value_of
from app.web.answers import Answer, BadRequest, body_of
from app.web.chronicle import Chronicle
from app.web.events import Seats
from app.web.page_state import Route, Tell
from app.web.site import STATIC
from app.worker import Worker
from app.zookeeper import client as zk

_JUDGE_AFTER_S = 0.5
# Each has a connection that stays: these leave some for pages, uploads, and the votes themselves.
_MOST_PHONES = 320
_HARMED = {CUT: "is cut off from ZooKeeper", SLOW: "is slow", CRASH: "has crashed"}
_FRAMED_BY_NOBODY = "frame-ancestors 'none'"


class Classroom:
    """What the switch adds to a worker."""

    def __init__(self, settings: Settings, local: WorkerSettings) -> None:
        self._name = settings.pod_name
        self._open_links = partial(ReplicaLinks, settings.zk_hosts, local.session_timeout_s)
        self._folder = local.shared_dir / "classroom"
        self._bench: Bench | None = None
        self._lesson: Any = None
        self._demo_is_running = False  # a pod has memory for only one
        self._ballots: Ballots | None = None
        self._phones = Seats(_MOST_PHONES)
        self._class_url = local.class_url
        self._master: Master | None = None
        self._copies = CopiesRead()
        self._uploads = PromisedUploads(self._folder / "acknowledged")
        self._stored = Verdict("in doubt", "nothing to judge yet")
        self._judging: Any = None
        self._faults = Faults(settings.pod_name, settings.zk_hosts)
        # The worker's session, by a way that can be harmed.
        self.connect = partial(zk.connect, self._faults.hosts, session_timeout_s=local.session_timeout_s)
        self._board = FaultBoard(self._folder / "pods", self._harms_changed)
        self._board.register(settings.pod_name, local.url)

    def routes(self, worker: Worker) -> Iterable[Route]:
        return (
            ("/faults/own", "GET", self._faults.own_faults),
            ("/faults/own", "POST", self._faults.obey),
            ("/faults", "POST", self.harm),
            ("/min-nodes", "POST", self.min_nodes),
            ("/bench/write", "POST", self.bench_write),
            ("/bench/read", "POST", self.bench_read),
            ("/bench/dial", "POST", self.bench_dial),
            ("/bench/load", "POST", self.bench_load),
            ("/bench/history.jsonl", "GET", self.bench_history),
            ("/bench/timeline", "GET", self.bench_timeline),
            ("/lesson", "GET", self.lesson),
            ("/lesson", "POST", self.lesson_goes_on),
            ("/lesson/play", "POST", self.lesson_plays),
            ("/lesson/sheet", "GET", self.predictions),
            ("/lesson/ballot", "POST", self.ballot_goes_on),
            ("/vote", "GET", self.vote_page),
            ("/vote", "POST", self.vote),
            ("/vote/events", "GET", self.vote_events),
            ("/vote/code.svg", "GET", self.vote_code),
        )

    # -- while a page is open, on the master --

    def start(self, worker: Worker, master: Master, tell: Tell, chronicle: Chronicle) -> None:
        self.stop()
        self._tell, self._master, self._client = tell, master, master.client
        self._chronicle = chronicle
        self._lesson = lesson = Lesson(chronicle, self._lesson_moved)
        self._ballots = Ballots(chronicle, lambda: lesson.view, lambda: tell("ballot", self._ballot_view))
        self._board.start()
        self._bench = Bench(
            self._open_links,
            master.client,
            self._folder,
            lambda: worker.master is master,
            self._tell_bench,
            chronicle,
        )
        self._judge_soon()

    def stop(self) -> None:
        self._master = None
        self._board.stop()
        if self._lesson is not None:
            self._lesson.close()
        bench, self._bench = self._bench, None
        if bench is not None:
            bench.close()

    @property
    def view(self) -> dict[str, Any]:
        lesson = self._lesson.view if self._lesson else None
        ballot = self._ballot_view()
        return {"harms": self._board.harms, "bench": self._bench_view(), "lesson": lesson, "ballot": ballot}

    def first_look(self) -> None:
        if self._bench is not None:
            self._bench.first_look()

    def runs_lesson(self, page: str) -> bool:
        return self._lesson is not None and self._lesson.view["page"] == page != ""

    def _lesson_moved(self) -> None:
        self._tell("lesson", lambda: self._lesson.view)
        if self._ballots is not None:
            self._ballots.lesson_moved()

    def _ballot_view(self) -> dict[str, Any] | None:
        return {**self._ballots.view, "url": self._class_url} if self._ballots else None

    def _bench_view(self) -> dict[str, Any] | None:
        if self._bench is None or self._master is None:
            return None
        judged = {"config": self._copies.verdict, "uploads": self._stored}
        promises = {name: (one.outcome, one.sentence) for name, one in judged.items()}
        return {**self._bench.view, "promises": promises, "min_nodes": self._master.min_nodes()}

    def heard(self, what: str, news: Any) -> None:
        if what == "pods":
            self._copies.take(news)
            self._tell_bench()
        elif what == "step" and news[0] == "committed":
            eventlet.spawn(self._uploads.acknowledged, news[1])
            self._judge_soon()
        elif what == "progress" and news.result is not None:
            self._judge_soon()

    def _judge_soon(self) -> None:
        if self._judging is None and self._master is not None:
            self._judging = eventlet.spawn_after(_JUDGE_AFTER_S, self._judge)

    def _judge(self) -> None:
        self._judging = None
        if (master := self._master) is not None:
            try:
                self._stored = self._uploads.judge(master.jobs.find)
                self._tell_bench()
            except zk.NO_REPLY:
                self._judge_soon()

    def _tell_bench(self) -> None:
        if self._bench is not None:
            self._tell("bench", self._bench_view)

    def _harms_changed(self) -> None:
        if self._bench is not None:
            harms = self._board.harms
            self._bench.harm(harms, self._board.silent)
            now = {pod: (it["fault"], f"{pod} {_HARMED[it['fault']]}", it["at"]) for pod, it in harms.items()}
            self._chronicle.lasting("fault", now)
            self._tell("harms", lambda: self._board.harms)

    # -- routes --

    def harm(self) -> Answer:
        """The page's order to any worker: whoever leads hands it on."""
        body = body_of()
        if not isinstance(pod := body.get("pod"), str):
            raise BadRequest("say which pod")
        return jsonify(self._board.order(pod, PageOrder.of(body)))

    def min_nodes(self) -> Answer:
        """How many live workers an upload needs: published, as any configuration."""
        self._at_work()
        return jsonify(configure(self._client, body_of(), "min_nodes"))

    def lesson(self) -> Answer:
        """The steps' words; what their clicks do is the page's part."""
        return jsonify(questions.LESSON)

    def lesson_goes_on(self) -> Answer:
        """A page runs the lesson, has come to another step, or leaves it."""
        self._at_work()
        return jsonify(self._lesson.move(body_of()))

    def lesson_plays(self) -> Answer:
        """A demo on these servers, in a process of its own, as by ``kubectl exec``."""
        self._only_who_runs_it()
        if self._demo_is_running:
            raise BadRequest("a demo is already running: wait until it has finished", 409)
        self._demo_is_running = True
        try:
            return jsonify({"text": self._lesson.play()})
        finally:
            self._demo_is_running = False

    def predictions(self) -> Answer:
        """The questions, to print."""
        policy = f"default-src 'none'; style-src {digest(questions.STYLE)}; {_FRAMED_BY_NOBODY}"
        headers = {"Content-Security-Policy": policy}
        return Response(questions.sheet(), mimetype="text/html", headers=headers)

    def ballot_goes_on(self) -> Answer:
        """Whoever runs the lesson shows the answers, or lets all choose again."""
        body = self._only_who_runs_it()
        self._votes().go_on(body.get("what"))
        return jsonify(self._ballot_view())

    def _only_who_runs_it(self) -> dict[str, Any]:
        """The request's body, which can be read once. Raises BadRequest."""
        if not self.runs_lesson(page_of(body := body_of())):
            raise BadRequest("another page runs the lesson", 409)
        return body

    def vote_page(self) -> Answer:
        """For phones: the question, its answers, and nothing else."""
        return send_from_directory(STATIC, "vote.html", max_age=0)

    def vote(self) -> Answer:
        """All of it is in the address, so that it passes where one may only look."""
        fields = [request.args.get(name, "") for name in ("ballot", "voter", "answer", "token", "sequence")]
        return jsonify(self._votes().vote(*fields))

    def vote_events(self) -> Answer:
        votes, master = self._votes(), self._master
        return self._phones.stream(votes.follow(lambda: self._master is master))

    def vote_code(self) -> Answer:
        """The address of the page for phones, to be read by their cameras."""
        import segno  # late: a tab of a browser has no use for it

        if not self._class_url:
            raise BadRequest("no address is known at which others reach this page", 404)
        drawn = BytesIO()
        segno.make(f"{self._class_url}/vote").save(drawn, kind="svg", scale=4, border=4, light="white")
        return Response(drawn.getvalue(), mimetype="image/svg+xml")

    def bench_write(self) -> Answer:
        body = body_of()
        value, watched = value_of(body).decode(), body.get("watched") is True
        return jsonify(self._at_work().perform(_page(body), "write", value, _reach(body), watched))

    def bench_read(self) -> Answer:
        body = body_of()
        return jsonify(self._at_work().perform(_page(body), "read", "", _reach(body)))

    def bench_dial(self) -> Answer:
        bench = self._at_work()
        bench.turn(body_of())
        return jsonify(bench.view)

    def bench_load(self) -> Answer:
        bench = self._at_work()
        bench.load(body_of())
        return jsonify(bench.view)

    def bench_history(self) -> Answer:
        headers = {"Content-Disposition": "attachment"}
        return Response(self._at_work().history(), mimetype="application/jsonl", headers=headers)

    def bench_timeline(self) -> Answer:
        try:
            page = self._at_work().timeline()
        except HistoryError as error:
            raise BadRequest(f"no timeline yet: {error}", 404) from error
        # The page has a policy of its own, which admits its own scripts by their digests and nothing else.
        return Response(page, mimetype="text/html", headers={"Content-Security-Policy": _FRAMED_BY_NOBODY})

    def _votes(self) -> Ballots:
        self._at_work()
        assert self._ballots is not None
        return self._ballots

    def _at_work(self) -> Bench:
        """Raises NotMaster where no page of this worker's is open."""
        if self._bench is None:
            raise NotMaster(f"{self._name} has no page open as master: ask the master, with its page open")
        return self._bench


def _reach(body: Mapping[str, Any]) -> frozenset[int]:
    """The replicas that an operation can reach: all, unless it names some. Raises BadRequest."""
    told = body.get("replicas", list(range(1, N + 1)))
    if not isinstance(told, list) or not all(type(one) is int and 1 <= one <= N for one in told):
        raise BadRequest(f'replicas are numbers from 1 to {N}: {{"replicas": [1, 2, 3]}}')
    return frozenset(told)


def _page(body: Mapping[str, Any]) -> str:
    """The client that a page is in the history."""
    return f"page-{page_of(body)[:4]}"
