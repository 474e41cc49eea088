"""The client of apps, jobs and projects."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from types import ModuleType
from typing import Any, Literal, Self, Unpack

from . import mesos, types
from .connection import Connection, unsupported
from .errors import InvalidError, MesoctlError
from .generated.api import Api
from .handles import Change, EventStream, LogStream, Run, paginate, read_log, submit_run
from .lease import Lease
from .pool import Pool
from .scheduler import Scheduler
from .settings import StrPath, resolve_settings
from .store import Store, StoreLease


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
        return submit_run(self._connection, job, **overrides)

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
        """Yield a task's output so far or, with `follow`, until the task has terminated.

        An account of level `framework` gets DeniedError. It reads its own tasks' output with `mesoctl task logs`.
        """
        return read_log(self.api, task, stream, offset, follow=follow)

    def events(self, after: str | None = None, *, project: str | None = None) -> EventStream:
        """Follow the events after a cursor, by default from the oldest one."""
        return EventStream(self.api, after, project)

    def apps(self) -> Iterator[types.AppSummary]:
        """Yield all apps and pods."""
        return paginate(self.api.list_apps)

    def jobs(self) -> Iterator[types.JobSummary]:
        """Yield all jobs."""
        return paginate(self.api.list_jobs)

    def runs(self, job: str | None = None) -> Iterator[types.RunSummary]:
        """Yield all runs, or those of one job."""
        return paginate(partial(self.api.list_runs, job=job))

    def projects(self) -> Iterator[types.ProjectSummary]:
        """Yield all projects."""
        return paginate(self.api.list_projects)

    def volumes(self) -> Iterator[types.Volume]:
        """Yield all persistent volumes."""
        return paginate(self.api.list_volumes)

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
        return Pool(self._connection, workers=workers, modules=modules, python=python, keys=job)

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
