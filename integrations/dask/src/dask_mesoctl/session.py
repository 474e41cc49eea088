"""Keeps one run for each worker that Dask wants."""

import logging
import threading
import time
from collections import deque
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice

import mesoctl
from mesoctl.types import JobDocument, RunSummary

from .failed_starts import FailedStarts
from .job import TRANSIENT_ERRORS, LeasedJob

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
    avoided_hosts: frozenset[str]
    earlier_failures: int
    """The count of failed starts when the run was submitted."""
    has_connected: bool = False
    state: str = "waiting"
    """Either `connected` or the state of the run."""
    since: float = field(default_factory=time.monotonic)


class Session:
    """The runs of a leased job. A thread sends all later requests, so an outage of the masters never blocks Dask."""

    def __init__(self, client: mesoctl.Client, job: JobDocument, pem: str) -> None:
        self.error: Exception | None = None
        """Why the session has failed. It then has no workers."""
        self.abandoned = frozenset[str]()
        """The workers that have lost their run, but are connected. Each is replaced once Dask has removed it."""
        self._client = client
        self._scheduler = ""
        self._wanted = self._connected = frozenset[str]()
        self._workers: dict[str, _Worker] = {}
        self._stopping: set[str] = set()
        self._failed_starts = FailedStarts()
        self._logged_codes: set[str] = set()
        self._is_closing = False
        self._wake = threading.Event()
        self.job = LeasedJob(client, job, pem, on_error=self._fail)
        self.thread = threading.Thread(target=self._run, name=self.job.name, daemon=True)
        self.thread.start()

    def set_wanted(self, scheduler: str, names: Iterable[str]) -> None:
        self._scheduler, self._wanted = scheduler, frozenset(names)
        self._wake.set()

    def set_connected(self, names: Iterable[str]) -> None:
        previous, self._connected = self._connected, frozenset(names)
        # Failures beside a connected worker must not count against the session after that worker has left.
        if self._connected - previous or (previous and not self._connected):
            self._failed_starts.count = 0
        for name in self._connected - previous:
            if worker := self._workers.get(name):
                worker.has_connected = True

    def close(self) -> None:
        """Make the thread delete the job and exit."""
        self._is_closing = True
        self._wake.set()

    def _run(self) -> None:
        while not self._is_closing:
            try:
                self._poll()
            except TRANSIENT_ERRORS as error:
                _log.warning("Cannot update the workers of %s, and will retry: %s", self.job.name, error)
            except Exception as error:
                self._fail(error)
            self._wake.wait(_POLL_SECONDS)
            self._wake.clear()
        self.job.delete()

    def _poll(self) -> None:
        if not self.error:
            self.job.restore()
        elif not self.job.exists():
            return
        try:
            self._reconcile()
        except mesoctl.NotFoundError:
            # The job can vanish between any two requests.
            if self.error or not self.job.restore():
                raise

    def _reconcile(self) -> None:
        runs = {run["id"]: run for run in self._client.runs(self.job.name)}
        for worker_name, worker in self._workers.items():
            if run := runs.get(worker.run.id):
                is_connected = worker_name in self._connected and run["state"] in _ACTIVE_STATES
                if (state := "connected" if is_connected else run["state"]) != worker.state:
                    worker.state, worker.since = state, time.monotonic()
        for name, worker in list(self._workers.items()):
            run = runs.get(worker.run.id)
            if self.error or name not in self._wanted or not run or not self._check(worker, run):
                del self._workers[name]
        self._stop_surplus(runs)
        missing = self._wanted - self._workers.keys()
        # Dask would reject a replacement while its name is taken.
        self.abandoned = missing & self._connected
        self._submit(missing - self.abandoned)

    def _stop_surplus(self, runs: Mapping[str, RunSummary]) -> None:
        # This includes runs whose submission had an unknown outcome.
        surplus = runs.keys() - {worker.run.id for worker in self._workers.values()}
        self._stopping &= surplus
        # Waiting runs go first, or they would start in the place of the others.
        for run_id in [one for state in _ACTIVE_STATES for one in surplus if runs[one]["state"] == state]:
            if run_id not in self._stopping:  # On an unreachable agent, a run remains active for minutes.
                with suppress(mesoctl.NotFoundError, mesoctl.ConflictError):
                    self._client.get_run(run_id).stop()
                self._stopping.add(run_id)

    def _submit(self, names: Iterable[str]) -> None:
        waiting = sum(worker.state == "waiting" for worker in self._workers.values())
        if not waiting:
            self._logged_codes.clear()
        # After the last attempt, the workers that are still starting decide whether the session fails.
        if self._failed_starts.is_delaying() or (self._has_used_all_attempts() and self._has_starting_workers()):
            return
        avoided = self._failed_starts.avoided_hosts()
        for name in islice(names, max(0, _MAX_WAITING - waiting)):
            if name in self._wanted and not self.error:
                env = {"MESOCTL_DASK_SCHEDULER": self._scheduler, "MESOCTL_DASK_NAME": name}
                self._workers[name] = _Worker(self.job.submit(env, avoided), avoided, self._failed_starts.count)

    def _check(self, worker: _Worker, run: RunSummary) -> bool:
        """Report what has happened to a worker, and return whether it keeps its run. A preempted run waits again."""
        verdict, seconds = run["verdict"], time.monotonic() - worker.since
        if verdict["code"] == "agent-unreachable":
            _log.warning("Replacing a Dask worker: %s", verdict["message"])
            return False
        match worker.state:
            case "waiting":
                return self._check_waiting(worker, run, seconds)
            case "running" if seconds > _CONNECT_TIMEOUT_SECONDS:
                cause = (
                    f"Run {run['id']} had no connection to {self._scheduler} for {_CONNECT_TIMEOUT_SECONDS} seconds."
                )
            case "starting" | "running" | "connected":
                return True
            case _:
                cause = verdict["message"]
        if not worker.has_connected and worker.state != "stopped":
            self._on_failed_start(worker, run, cause)
        elif worker.state != "succeeded":
            _log.warning("Replacing a Dask worker: %s", cause)
        return False

    def _check_waiting(self, worker: _Worker, run: RunSummary, seconds: float) -> bool:
        verdict = run["verdict"]
        if worker.avoided_hosts and verdict["code"] == "unplaced":
            self._failed_starts.forget_hosts()  # No other agent can run a worker.
        if worker.avoided_hosts - self._failed_starts.avoided_hosts():
            return False
        if seconds > _WAIT_WARNING_SECONDS and verdict["code"] not in self._logged_codes:
            self._logged_codes.add(verdict["code"])
            _log.warning("A Dask worker is waiting: %s", verdict["message"])
        return True

    def _on_failed_start(self, worker: _Worker, run: RunSummary, cause: str) -> None:
        tasks = list(worker.run.tasks())
        host = tasks[-1].get("host") if tasks else None
        cause += self._stderr_of(tasks[-1]["id"]) if tasks else ""
        self._failed_starts.record(
            is_new_attempt=not tasks or worker.earlier_failures == self._failed_starts.count,
            host=host if host and self.job.can_avoid_hosts() else None,
        )
        worker.state = "failed"  # After the connection timeout, its run is still active.
        if self._has_used_all_attempts() and not self._has_starting_workers():
            message = f"{_MAX_FAILED_STARTS} consecutive Dask workers could not start: {cause}"
            self._fail(mesoctl.MesoctlError(message, code="LAUNCH_FAILED", details={"verdict": run["verdict"]}))
        else:
            _log.warning("Replacing a Dask worker that could not start%s: %s", f" on {host}" if host else "", cause)

    def _has_used_all_attempts(self) -> bool:
        return self._failed_starts.count >= _MAX_FAILED_STARTS and not self._connected

    def _has_starting_workers(self) -> bool:
        return any(worker.state in ("starting", "running") for worker in self._workers.values())

    def _stderr_of(self, task: str) -> str:
        """Return the last lines, each after a line break. A task that never started has none."""
        chunks: deque[bytes] = deque(maxlen=2)
        with suppress(mesoctl.MesoctlError):
            chunks.extend(self._client.log(task, "stderr"))
        return "".join(f"\n  {line}" for line in b"".join(chunks).decode(errors="replace").splitlines()[-20:])

    def _fail(self, error: Exception) -> None:
        if not self.error:
            self.error = error
            _log.error("Dask cluster %s has failed: %s", self.job.name, error)
