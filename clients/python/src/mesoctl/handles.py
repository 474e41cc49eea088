"""The handles of changes and runs, and the readers of events, lists and logs."""

import codecs
import logging
import math
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Literal, Unpack, cast
from warnings import warn

from . import types
from .connection import Connection, format_wait
from .errors import NotFoundError, UnavailableError, VerdictError, WaitTimeoutError
from .generated.api import Api

LogStream = Literal["stdout", "stderr"]
_WAIT_GRACE_SECONDS = 2
_PLACEMENT_WARNING_SECONDS = 5
_log = logging.getLogger("mesoctl")


class Change:
    """A stored change, which the cluster is carrying out."""

    def __init__(
        self,
        connection: Connection,
        changes: Sequence[types.AppliedChange | types.ChangeResponse],
        warnings: Sequence[types.Warning],
        project: types.ProjectChange | None = None,
    ) -> None:
        self._connection = connection
        self.changes = changes
        """The changed apps and jobs, with their versions."""
        self.warnings = warnings
        """The cluster's warnings about the change."""
        self.project = project
        """The release, if a project was applied."""

    def __repr__(self) -> str:
        return f"<mesoctl.Change {self.project or self.changes}>"

    def wait(self, timeout: float | None = None) -> list[types.Verdict]:
        """Wait until the apps or the release are ready or paused, and return their verdicts.

        Raises VerdictError if one fails, and WaitTimeoutError after `timeout` seconds.
        """
        reads: list[Callable[..., types.App | types.Release]] = [
            partial(Api.get_app, name=change["name"], version=change.get("version"))
            for change in self.changes
            if change["kind"] == "app"
        ]
        if project := self.project:
            reads.append(partial(Api.get_release, name=project["name"], number=project["release"]))
        deadline = _deadline(timeout)
        return [_wait(self._connection, read, deadline)["verdict"] for read in reads]


class Run:
    """One execution of a job. It continues if this process exits, unless it has a lease."""

    def __init__(self, connection: Connection, run_id: str) -> None:
        self._connection = connection
        self._api = Api(connection.request)
        self.id = run_id
        """The run's id, for `Client.get_run` and `mesoctl job show`."""

    def __repr__(self) -> str:
        return f"<mesoctl.Run {self.id}>"

    def report(self) -> types.Run:
        """Return the current state, with the first page of tasks."""
        return self._api.get_run(self.id)

    def tasks(self) -> Iterator[types.Task]:
        """Yield the task of each attempt or, for an array or gang, the latest of each index."""
        return paginate(partial(self._api.get_run, self.id), "tasks")

    def wait(self, timeout: float | None = None) -> types.Run:
        """Wait until the run has succeeded, and return its report.

        Raises VerdictError if it fails, and WaitTimeoutError after `timeout` seconds.
        """
        return _wait(self._connection, partial(Api.get_run, id=self.id), _deadline(timeout))

    def logs(self, stream: LogStream = "stdout") -> Iterator[str]:
        """Yield each task's lines in turn, without line endings, until the run has ended."""
        seen: set[str] = set()
        report = self.report()
        warn_at = _deadline(_PLACEMENT_WARNING_SECONDS)
        while True:
            for task in self.tasks():
                if task["id"] in seen or "agent_id" not in task:
                    continue
                seen.add(task["id"])
                try:
                    yield from _lines(read_log(self._api, task["id"], stream, 0, follow=True))
                except NotFoundError:
                    # A task that never started has no output. `wait` reports the cause.
                    if "exit_status" in task:
                        raise
            if report["state"] not in ("waiting", "starting", "running"):
                return
            if not seen and time.monotonic() >= warn_at:
                warn_at = math.inf
                _log.warning("Run %s has not started: %s", self.id, report["verdict"]["message"])
            if report["verdict"]["state"] != "pending":
                time.sleep(0.5)  # The scheduler would not hold the request.
            report = self._api.get_run(self.id, wait="500ms", limit=1)

    def stop(self) -> None:
        """Stop the run, without waiting for its tasks to terminate."""
        self._api.perform_action({"kind": "run", "name": self.id, "action": "stop"})


@dataclass(frozen=True)
class Reset:
    """Events are missing, as after a takeover. Read the objects again, and keep iterating."""


class EventStream(Iterator[types.Event | Reset]):
    """An endless iterator of events, for one thread. It can continue after an error."""

    def __init__(self, api: Api, after: str | None, project: str | None) -> None:
        self._read = partial(api.list_events, project=project, wait="60s")
        self._page: deque[types.Event | Reset] = deque()
        self._page_cursor = after
        self.cursor = after
        """The `after` with which to resume. It may repeat events, and never skips one."""

    def __next__(self) -> types.Event | Reset:
        while not self._page:
            page = self._read(after=self._page_cursor)
            self._page_cursor = page["cursor"]
            if page["reset"]:
                self._page.append(Reset())
            self._page.extend(page["events"])
        if len(self._page) == 1:
            self.cursor = self._page_cursor
        return self._page.popleft()


def submit_run(
    connection: Connection, job: str | types.RunDocument | types.JobDocument, **overrides: Unpack[types.RunOptions]
) -> Run:
    source = {"job": job} if isinstance(job, str) else {"document": {"kind": "job", **job}}
    response = Api(connection.request).submit_run(cast(types.SubmitRunRequest, {**source, **overrides}))
    return Run(connection, response["name"])


def _deadline(timeout: float | None) -> float:
    return math.inf if timeout is None else time.monotonic() + timeout


def _wait[Report: Mapping[str, Any]](connection: Connection, read: Callable[..., Report], deadline: float) -> Report:
    """Repeat `read(api, wait=...)` while the verdict is pending, or the cluster is unavailable."""
    # A wait with a deadline outlasts any outage, but no request may run far beyond it.
    timeout = None if deadline == math.inf else _WAIT_GRACE_SECONDS
    api = Api(partial(connection.request, timeout=timeout))
    while True:
        try:
            report = read(api, wait=format_wait(deadline - time.monotonic()))
        except UnavailableError as error:
            if timeout is None or not connection.was_reached:
                raise
            if time.monotonic() >= deadline:
                raise WaitTimeoutError(f"Timed out waiting: {error}") from error
            continue
        verdict = report["verdict"]
        if verdict["state"] == "failed":
            raise VerdictError(verdict)
        if verdict["state"] != "pending":
            return report
        if time.monotonic() >= deadline:
            raise WaitTimeoutError(
                f"Timed out waiting: {verdict['message']}", details={"verdict": verdict}, suggestions=verdict["try"]
            )


def paginate(read: Callable[..., Mapping[str, Any]], key: str = "items") -> Iterator[Any]:
    after = None
    while True:
        page = read(after=after, limit=500)
        yield from page[key]
        if (after := page.get("next")) is None:
            return


def read_log(api: Api, task: str, stream: LogStream, offset: int, *, follow: bool) -> Iterator[bytes]:
    while True:
        part = api.read_log(task, stream=stream, offset=offset, wait="60s" if follow else None)
        if (start := int(part.headers["Mesoctl-Offset"])) > offset:
            gap = f"{start - offset} bytes at offset {offset}"
            warn(f"Log rotation has deleted {gap} of the {stream} of task {task}", RuntimeWarning, stacklevel=2)
        if part.body:
            yield part.body
        if part.headers["Mesoctl-End"] == "true" or not (follow or part.body):
            return
        offset = int(part.headers["Mesoctl-Next-Offset"])


def _lines(chunks: Iterable[bytes]) -> Iterator[str]:
    rest = ""
    for text in codecs.iterdecode(chunks, "utf-8", errors="replace"):
        *lines, rest = (rest + text).split("\n")
        yield from (line.removesuffix("\r") for line in lines)
    if rest:
        yield rest
