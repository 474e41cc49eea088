"""The client of apps, jobs and projects."""

import codecs
import logging
import math
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from types import ModuleType
from typing import Any, Literal, Self, Unpack, cast
from warnings import warn

from . import mesos, types
from .connection import Connection, format_wait, unsupported
from .errors import InvalidError, MesoctlError, NotFoundError, UnavailableError, VerdictError, WaitTimeoutError
from .generated.api import Api
from .lease import Lease
from .pool import Pool
from .scheduler import Scheduler
from .settings import StrPath, resolve_settings
from .store import Store, StoreLease

LogStream = Literal["stdout", "stderr"]
_WAIT_GRACE_SECONDS = 2
_PLACEMENT_WARNING_SECONDS = 5
_log = logging.getLogger("mesoctl")


def connect(
    masters: str | Sequence[str] | None = None,
    *,
    ca_file: StrPath | None = None,
    token: str | None = None,
    token_file: StrPath | None = None,
    context: str | None = None,
    timeout: float = 60,
) -> Client:
    """Return a client, by default of the cluster that the `mesoctl` command uses.

    Args:
        masters: HOST:PORT of each master. The default is `MESOCTL_MASTER`.
        ca_file: The cluster's CA certificate. The default is `MESOCTL_CA_FILE`.
        token: The token of an account.
        token_file: A file with the token. The default is `MESOCTL_TOKEN_FILE`.
        context: The saved context that supplies the missing settings.
        timeout: How long a request is retried, in seconds.
    """
    settings = resolve_settings(
        masters, ca_file=ca_file, token=token, token_file=token_file, context=context, timeout=timeout
    )
    return Client(Connection(settings))


class Client:
    """A blocking, thread-safe client of one cluster. Create it with `connect`."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.api = Api(connection.request)
        """One method for each route of the native API."""

    def __repr__(self) -> str:
        return f"<mesoctl.Client {','.join(self._connection.settings.masters)}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the idle connections. Schedulers, pools and leases are closed separately."""
        self._connection.transport.close()

    def call(self, call: Mapping[str, Any]) -> dict[str, Any]:
        """Send a call of the operator or extension API, such as `{"type": "GET_AGENTS"}`."""
        return self._connection.call(call)

    def require(self, feature: str) -> None:
        """Raise ConflictError unless the cluster has the feature, such as `releases`."""
        info = self.api.get_info()
        if feature not in info["features"]:
            raise unsupported(feature, info["release"])

    def apply(
        self, *documents: types.AnyDocument, message: str | None = None, **options: Unpack[types.ApplyOptions]
    ) -> Change:
        """Store all documents or none. `message` is recorded in the history of changed apps."""
        for index, document in enumerate(documents):
            if not isinstance(document, Mapping):
                raise InvalidError(f"Cannot apply a {type(document).__name__}. Pass dicts, as in apply(*documents).")
            # The API would read it in Marathon's format, and report errors in those terms.
            if not document.keys() & {"kind", "id"}:
                problem = "is required: app, pod, job or project"
                fields = [{"path": ["documents", index, "kind"], "message": problem}]
                raise InvalidError(f"documents.{index}.kind {problem}", details={"fields": fields})
        api = Api(partial(self._connection.request, message=message))
        response = api.apply({"documents": list(documents), **options})
        return Change(self._connection, response["changes"], response["warnings"], response.get("project"))

    def scale(self, name: str, instances: int | Literal["all"], *, force: bool = False) -> Change:
        """Set the number of an app's instances. `force` replaces a deployment in progress."""
        response = self.api.perform_action(
            {"kind": "app", "name": name, "action": "scale", "instances": instances, "force": force}
        )
        return Change(self._connection, [response], response.get("warnings", []))

    def run(self, job: str | types.RunDocument | types.JobDocument, **overrides: Unpack[types.RunOptions]) -> Run:
        """Start a stored job or a job document, which needs neither `kind` nor `name`."""
        source = {"job": job} if isinstance(job, str) else {"document": {"kind": "job", **job}}
        response = self.api.submit_run(cast(types.SubmitRunRequest, {**source, **overrides}))
        return self.get_run(response["name"])

    def get_run(self, run_id: str) -> Run:
        """Return the handle of an existing run, without sending a request."""
        return Run(self._connection, run_id)

    def keep_alive(
        self, kind: Literal["job", "run"], name: str, *, on_lost: Callable[[MesoctlError], object] | None = None
    ) -> Lease:
        """Renew a job or run that was submitted with `lease=`: now, and then on a thread that outlasts any outage.

        That thread calls `on_lost` once if the job is deleted, the run ends, or the account is refused for a whole
        lease. The default logs a warning.
        """
        return Lease(self._connection, kind, name, on_lost)

    def log(self, task: str, stream: LogStream = "stdout", *, offset: int = 0, follow: bool = False) -> Iterator[bytes]:
        """Yield a task's output so far or, with `follow`, until the task has terminated."""
        return _read_log(self.api, task, stream, offset, follow=follow)

    def events(self, after: str | None = None, *, project: str | None = None) -> EventStream:
        """Follow the events after a cursor, by default from the oldest one."""
        return EventStream(self.api, after, project)

    def apps(self) -> Iterator[types.AppSummary]:
        """Yield all apps and pods."""
        return _paginate(self.api.list_apps)

    def jobs(self) -> Iterator[types.JobSummary]:
        """Yield all jobs."""
        return _paginate(self.api.list_jobs)

    def runs(self, job: str | None = None) -> Iterator[types.RunSummary]:
        """Yield all runs, or those of one job."""
        return _paginate(partial(self.api.list_runs, job=job))

    def projects(self) -> Iterator[types.ProjectSummary]:
        """Yield all projects."""
        return _paginate(self.api.list_projects)

    def volumes(self) -> Iterator[types.Volume]:
        """Yield all persistent volumes."""
        return _paginate(self.api.list_volumes)

    def pool(
        self,
        workers: int = 2,
        *,
        modules: Iterable[str | ModuleType] = (),
        python: str | None = None,
        **job: Unpack[types.RunDocument],
    ) -> Pool:
        """Return an executor that runs functions on the cluster. Calls wait for its first worker.

        Args:
            workers: The number of tasks, at most 256. Each runs one call at a time.
            modules: The local modules and packages to send to the workers.
            python: The workers' interpreter, which must have this minor version. The default is the image's `python3`.
                Without an image, it is the first of `sys.executable`, `python3.N` and `python3` that the agent has.
            job: The keys of a job, such as `image`, `gpus`, `cpus` (1) and `mem` (512M).
                `retries` is how often a call is repeated after losing its worker.
        """
        return Pool(self, self._connection, workers=workers, modules=modules, python=python, keys=job)

    def store(self, namespace: str) -> Store:
        """Return a namespace of the masters' key-value store."""
        return Store(self._connection, namespace)

    def scheduler(
        self,
        framework: str | mesos.FrameworkOptions | mesos.FrameworkInfo,
        tasks: Mapping[str, str | None] | None = None,
        *,
        lease: StoreLease | None = None,
    ) -> Scheduler:
        """Subscribe a framework.

        Args:
            framework: Its name, or its settings. With an `id`, this takes over that framework.
            tasks: The tasks of an earlier process to reconcile, as agent ids by task id.
            lease: The masters refuse subscriptions and launches once another process holds it.
        """
        info = {"name": framework} if isinstance(framework, str) else framework
        return Scheduler(self._connection, info, tasks or {}, lease)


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

    def __repr__(self) -> str:
        return f"<mesoctl.Run {self.id}>"

    def report(self) -> types.Run:
        """Return the current state, with the first page of tasks."""
        return self._api.get_run(self.id)

    def tasks(self) -> Iterator[types.Task]:
        """Yield the task of each attempt or, for an array or gang, the latest of each index."""
        return _paginate(partial(self._api.get_run, self.id), "tasks")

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
                    yield from _lines(_read_log(self._api, task["id"], stream, 0, follow=True))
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


def _paginate(read: Callable[..., Mapping[str, Any]], key: str = "items") -> Iterator[Any]:
    after = None
    while True:
        page = read(after=after, limit=500)
        yield from page[key]
        if (after := page.get("next")) is None:
            return


def _read_log(api: Api, task: str, stream: LogStream, offset: int, *, follow: bool) -> Iterator[bytes]:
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
