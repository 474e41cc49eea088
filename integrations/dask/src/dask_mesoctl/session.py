"""Keeps one run for each worker that Dask wants."""

import base64
import logging
import threading
import time
from collections import deque
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from itertools import islice

import mesoctl
from mesoctl.types import JobDocument, RunSummary

from .definition import secret_name

_ACTIVE_STATES = ("waiting", "starting", "running")
_MAX_FAILED_STARTS = 3
# `adapt` may request a worker for every task, which would fill the role's share of the queue.
_MAX_WAITING = 50
_POLL_SECONDS = 1
_WAIT_WARNING_SECONDS = 5
_CONNECT_TIMEOUT_SECONDS = 180
_log = logging.getLogger("dask_mesoctl")


@dataclass
class _Worker:
    run: mesoctl.Run
    has_connected: bool = False
    state: str = "waiting"
    """Either `connected` or the state of the run."""
    since: float = field(default_factory=time.monotonic)


class Session:
    """A leased job. Its own thread sends all later requests, so an outage of the masters never blocks Dask."""

    def __init__(self, client: mesoctl.Client, job: JobDocument, pem: str) -> None:
        self.error: Exception | None = None
        """Why the session has failed. It then has no workers."""
        self._client = client
        self._scheduler = ""
        self._wanted = self._connected = frozenset[str]()
        self._workers: dict[str, _Worker] = {}
        self._failed_starts = 0
        self._logged_codes: set[str] = set()
        self._is_closing = False
        self._wake = threading.Event()
        client.require("leases")
        # The job comes first, because its lease also covers the secret.
        self.job = client.apply(job, lease="60s", allow_missing_secrets=True).changes[0]["name"]
        with ExitStack() as cleanup:
            cleanup.callback(self._delete_job)
            cleanup.enter_context(client.keep_alive("job", self.job, on_lost=self._fail))
            secret = {"name": secret_name(job["name"]), "value": base64.b64encode(pem.encode()).decode()}
            owner = {"job": self.job, "roles": [client.api.get_job(self.job)["role"]]}
            client.call({"type": "SET_SECRET", "set_secret": secret | owner})
            self.thread = threading.Thread(target=self._run, args=[cleanup.pop_all()], name=self.job, daemon=True)
        self.thread.start()

    def set_wanted(self, scheduler: str, names: Iterable[str]) -> None:
        self._scheduler, self._wanted = scheduler, frozenset(names)
        self._wake.set()

    def set_connected(self, names: Iterable[str]) -> None:
        previous, self._connected = self._connected, frozenset(names)
        for name in self._connected - previous:
            self._failed_starts = 0
            if worker := self._workers.get(name):
                worker.has_connected = True

    def close(self) -> None:
        """Make the thread delete the job and exit."""
        self._is_closing = True
        self._wake.set()

    def _run(self, cleanup: ExitStack) -> None:
        with cleanup:
            while not self._is_closing:
                try:
                    self._reconcile()
                except (mesoctl.UnavailableError, mesoctl.OutcomeUnknownError) as error:
                    _log.warning("Cannot update the workers of %s, and will retry: %s", self.job, error)
                except Exception as error:
                    self._fail(error)
                self._wake.wait(_POLL_SECONDS)
                self._wake.clear()

    def _reconcile(self) -> None:
        runs = {run["id"]: run for run in self._client.runs(self.job)}
        for name, worker in list(self._workers.items()):
            run = runs.get(worker.run.id)
            if self.error or name not in self._wanted or not run or not self._check(name, worker, run):
                del self._workers[name]
        # This includes runs whose submission had an unknown outcome.
        surplus = runs.keys() - {worker.run.id for worker in self._workers.values()}
        # Waiting runs go first, or they would start in the place of the others.
        for run_id in (one for state in _ACTIVE_STATES for one in surplus if runs[one]["state"] == state):
            with suppress(mesoctl.NotFoundError, mesoctl.ConflictError):
                self._client.get_run(run_id).stop()
        waiting = sum(worker.state == "waiting" for worker in self._workers.values())
        if not waiting:
            self._logged_codes.clear()
        for name in islice(self._wanted - self._workers.keys(), max(0, _MAX_WAITING - waiting)):
            if name in self._wanted and not self.error:
                env = {"MESOCTL_DASK_SCHEDULER": self._scheduler, "MESOCTL_DASK_NAME": name}
                self._workers[name] = _Worker(self._client.run(self.job, env=env))

    def _check(self, name: str, worker: _Worker, run: RunSummary) -> bool:
        """Report what has happened to a worker, and return whether it keeps its run. A preempted run waits again."""
        verdict = run["verdict"]
        state = "connected" if name in self._connected and run["state"] in _ACTIVE_STATES else run["state"]
        if state != worker.state:
            worker.state, worker.since = state, time.monotonic()
        seconds = time.monotonic() - worker.since
        if state == "waiting" and seconds > _WAIT_WARNING_SECONDS and verdict["code"] not in self._logged_codes:
            self._logged_codes.add(verdict["code"])
            _log.warning("A Dask worker is waiting: %s", verdict["message"])
        if state == "running" and seconds > _CONNECT_TIMEOUT_SECONDS:
            cause = f"Run {run['id']} had no connection to {self._scheduler} for {_CONNECT_TIMEOUT_SECONDS} seconds."
        elif run["state"] in _ACTIVE_STATES:
            return True
        else:
            cause = verdict["message"]
        if not worker.has_connected:
            self._failed_starts += 1
        if self._failed_starts >= _MAX_FAILED_STARTS:
            message = f"{_MAX_FAILED_STARTS} consecutive Dask workers could not start: {cause}{self._stderr_of(worker)}"
            self._fail(mesoctl.MesoctlError(message, code="LAUNCH_FAILED", details={"verdict": verdict}))
        elif state != "succeeded":
            _log.warning("Replacing a Dask worker: %s", cause)
        return False

    def _stderr_of(self, worker: _Worker) -> str:
        """Return the last lines, each after a line break. A task that never started has none."""
        chunks: deque[bytes] = deque(maxlen=2)
        with suppress(mesoctl.MesoctlError):
            for task in list(worker.run.tasks())[-1:]:
                chunks.extend(self._client.log(task["id"], "stderr"))
        return "".join(f"\n  {line}" for line in b"".join(chunks).decode(errors="replace").splitlines()[-20:])

    def _fail(self, error: Exception) -> None:
        if not self.error:
            self.error = error
            _log.error("Dask cluster %s has failed: %s", self.job, error)

    def _delete_job(self) -> None:
        try:
            with suppress(mesoctl.NotFoundError):
                self._client.api.delete_job(self.job)
        except mesoctl.MesoctlError as error:
            _log.warning("Cannot delete job %s, which remains until its lease expires: %s", self.job, error)
