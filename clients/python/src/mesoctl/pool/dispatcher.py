"""Runs a pool's calls. One thread watches the run, and one for each index drives its worker."""

import atexit
import logging
import os
import sys
import threading
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import BrokenExecutor, Future
from contextlib import closing, suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

from .. import types
from ..connection import Connection
from ..errors import ConflictError, DeniedError, MesoctlError, NotFoundError, RemoteError, VerdictError, WorkerLost
from ..generated.api import Api
from .calls import CallWriter
from .results import load_result
from .run import PoolRun
from .session import SESSION_ERRORS, Session
from .worker import FAST, LENGTH, READY, RETURNED

_logger = logging.getLogger("mesoctl.pool")
_EXPLAIN_AFTER_SECONDS = 5
_UNPLACED_SECONDS = 30
_UNREACHED_SECONDS = 60
_ABORT_SECONDS = 10
_MAX_BATCH_CALLS = 64
_MAX_BATCH_BYTES = 256 * 1024
# A worker that was killed from outside may have sent replies that never arrived.
_CODES_OF_KILL = (None, -9, -15, 128 + 9, 128 + 15)


@dataclass(slots=True)
class Call:
    """A submitted call. `retries` is how often it may still be repeated."""

    future: Future[Any]
    function: Callable[..., object]
    args: tuple[object, ...]
    kwargs: dict[str, object]
    retries: float

    def start(self) -> bool:
        """Mark the call as running, unless it was cancelled."""
        return self.future.running() or self.future.set_running_or_notify_cancel()

    def reset(self) -> None:
        """Make a call that never started cancellable again. `Future` has no public method for that."""
        with self.future._condition:
            self.future._state = "PENDING"

    def complete(self, reply: bytearray) -> None:
        """Resolve the future with a worker's reply."""
        try:
            value, trace = load_result(reply)
        except BaseException as error:
            self.future.set_exception(error)
            return
        if trace is None:
            self.future.set_result(value)
            return
        remote = RemoteError(f"The call failed in its worker:\n{trace.rstrip()}")
        try:
            original = load_result(value)
            original.__cause__ = remote
        except BaseException:
            original = remote
        self.future.set_exception(original)


def _exits_by_interrupt() -> bool:
    """Whether Ctrl-C ended the program. A REPL or an embedded console also records one that it has survived."""
    error = getattr(sys, "last_value", None)
    if hasattr(sys, "ps1") or not isinstance(error, KeyboardInterrupt):
        return False
    return error.__traceback__ is not None and error.__traceback__.tb_frame.f_back is None


class Dispatcher:
    """The state of a pool. The thread that takes a call from the queue must resolve or return it.

    Futures are resolved without the lock, because they run the user's callbacks.
    """

    def __init__(self, connection: Connection, run: PoolRun, workers: int, command: list[str], setup: bytes) -> None:
        self._connection, self._api = connection, Api(connection.request)
        self._run, self._workers, self._command, self._setup = run, workers, command, setup
        self._pid = os.getpid()
        self._lock = threading.RLock()
        self._has_calls = threading.Condition(self._lock)
        self._has_tasks = threading.Condition(self._lock)
        self._needs_check, self._finished = threading.Event(), threading.Event()
        self._queue: deque[Call] = deque()
        self._unresolved = 0
        self._tasks: dict[int, types.Task] = {}
        self._sessions: set[Session] = set()
        self._was_ready = self._is_closed = self._cancels_queued = False
        self._failure: BaseException | None = None
        self._failing_since: float | None = None
        self._failed_indexes: set[int] = set()
        self._warnings: deque[str] = deque(maxlen=2 * workers + 10)
        self._started_at = self._placeable_at = time.monotonic()
        # All threads start now, because none can start while the interpreter exits.
        self._threads = [
            threading.Thread(target=self._guard, args=[target], name="mesoctl-pool", daemon=True)
            for target in [self._watch, *(partial(self._drive, index) for index in range(workers))]
        ]
        atexit.register(self._at_exit)
        for thread in self._threads:
            thread.start()

    def submit(self, call: Call) -> None:
        if self._is_forked():
            raise RuntimeError("Cannot use a pool in a forked process. Create one there.")
        call.future.add_done_callback(self._on_resolved)
        with self._lock:
            if self._is_closed:
                raise RuntimeError("cannot schedule new futures after shutdown")
            if self._failure:
                raise BrokenExecutor(str(self._failure)) from self._failure
            self._unresolved += 1
            self._queue.append(call)
            self._has_calls.notify()

    def close(self) -> None:
        """Let the threads finish. It takes no lock, because the garbage collector calls it."""
        self._is_closed = True

    def shutdown(self, *, wait: bool, cancel_futures: bool = False) -> None:
        if self._is_forked():
            return
        with self._lock:
            self._is_closed = True
            self._cancels_queued |= cancel_futures
            cancelled = list(self._queue) if cancel_futures else []
            self._wake_all()
        for call in cancelled:
            call.future.cancel()
        self._discard_cancelled()
        try:
            if wait and threading.current_thread() not in self._threads:
                self._finished.wait()
        except KeyboardInterrupt:
            self.abort()
            raise

    def abort(self) -> None:
        """Cancel the queued calls, kill the running ones, and stop the run."""
        if self._is_forked():
            return
        self.shutdown(wait=False, cancel_futures=True)
        self._fail(WorkerLost("The pool was interrupted."))
        self._finished.wait(_ABORT_SECONDS)

    def _is_forked(self) -> bool:
        """A forked child lacks the threads, shares the parent's sockets, and may have inherited a held lock."""
        return os.getpid() != self._pid

    def _at_exit(self) -> None:
        if _exits_by_interrupt():
            self.abort()
        elif not isinstance(self._failure, WorkerLost):  # `abort` has already waited.
            self.shutdown(wait=True)

    def _discard_cancelled(self) -> None:
        """Tell `wait` and `as_completed` about cancelled calls that no worker has reached yet."""
        with self._lock:
            self._queue = deque(c for c in self._queue if not c.future.cancelled() or c.start())

    def _is_over(self) -> bool:
        return self._failure is not None or (self._is_closed and self._unresolved == 0)

    def _wake_all(self) -> None:
        self._has_calls.notify_all()
        self._has_tasks.notify_all()
        self._needs_check.set()

    def _on_resolved(self, _: Future[Any]) -> None:
        with self._lock:
            self._unresolved -= 1
            if self._is_over():
                self._wake_all()

    def _fail(self, error: BaseException) -> None:
        with self._lock:
            self._failure = self._failure or error
            calls, self._queue = self._queue, deque()
            for session in self._sessions:
                session.interrupt()
            self._wake_all()
        for call in filter(Call.start, calls):
            call.future.set_exception(self._failure)

    def _guard(self, target: Callable[[], None]) -> None:
        try:
            target()
        except BaseException as error:
            self._fail(error)

    def _warn(self, message: str) -> None:
        with self._lock:
            if message in self._warnings or self._is_over():
                return
            self._warnings.append(message)
        _logger.warning("mesoctl pool: %s", message)

    def _watch(self) -> None:
        """Follow the run until the pool is over, and then stop it."""
        try:
            self._guard(self._follow_run)
            self._discard_cancelled()
            with self._lock:
                self._wake_all()
                self._has_tasks.wait_for(lambda: not self._sessions, _ABORT_SECONDS)
            with suppress(ConflictError, NotFoundError):  # The run has already ended.
                self._api.perform_action({"kind": "run", "name": self._run.current.id, "action": "stop"})
                self._api.get_run(self._run.current.id, limit=1, wait="30s")
        except MesoctlError as error:
            _logger.warning("mesoctl pool: Cannot stop run %s: %s", self._run.current.id, error)
        finally:
            self._run.close()
            atexit.unregister(self._at_exit)
            self._finished.set()

    def _follow_run(self) -> None:
        pause = 0.05
        while not self._is_over():
            # A request fails if this process is suspended meanwhile, and the workers may be gone by then.
            was_connected = bool(self._sessions)
            try:
                self._on_report(self._api.get_run(self._run.current.id, limit=self._workers))
            except MesoctlError:
                if not (was_connected or self._sessions):  # Connected workers need no master.
                    raise
            pause = min(pause * 1.5, 10 if len(self._sessions) == self._workers else 1)
            if self._needs_check.wait(pause):
                self._needs_check.clear()

    def _on_report(self, report: types.Run) -> None:
        verdict, tasks = report["verdict"], report["tasks"]
        if report.get("lease_expired"):
            self._replace_run()
            return
        if verdict["state"] == "failed":
            raise VerdictError(verdict)
        if verdict["state"] == "ok":
            cause = self._warnings[-1] if self._warnings else ""
            raise BrokenExecutor(f"All tasks exited after 60 seconds without a client. {cause}")
        with self._lock:
            self._tasks = {task["index"]: task for task in tasks if "container_id" in task}
            self._has_tasks.notify_all()
        for task in tasks:
            if task["state"] == "succeeded":
                self._warn(f"Continuing without worker {task['index']}, which was out of reach.")
            elif task["state"] == "waiting" and "message" in task:
                self._failed_indexes.add(task["index"])
                if not (self._was_ready or self._tasks) and len(self._failed_indexes) == len(tasks):
                    logs = f"mesoctl job logs {report['job']} --index {task['index']}"
                    raise BrokenExecutor(f"Cannot start a worker: {task['message']}. Try: {logs}")
                self._warn(f"Replacing a worker's task: {task['message']}")
        self._explain_waiting(report)

    def _replace_run(self) -> None:
        """Start a new run as soon as a call needs one. Until then, the pool holds no resources."""
        self._warn(
            f"Run {self._run.current.id} has stopped because its lease expired: this program was suspended, held the "
            "interpreter lock or could not reach the masters. The next call starts new workers."
        )
        with self._lock:
            self._tasks = {}
            while not self._is_over() and all(call.future.cancelled() for call in self._queue):
                self._has_calls.wait(1)
            if self._is_over():
                return
        self._run.replace()
        with self._lock:
            self._was_ready, self._failing_since = False, None
            self._failed_indexes.clear()
            self._started_at = self._placeable_at = time.monotonic()

    def _explain_waiting(self, report: types.Run) -> None:
        verdict, now = report["verdict"], time.monotonic()
        advice = f"{verdict.get('advice', '')} Try: mesoctl why job {report['job']}"
        is_unplaced = verdict["code"] == "unplaced"
        if not is_unplaced or "wait" in report.get("definition", {}):
            self._placeable_at = now
        elif now - self._placeable_at > _UNPLACED_SECONDS:
            raise BrokenExecutor(f"Cannot place a worker: {verdict['message']}")
        if not is_unplaced and now - self._started_at < _EXPLAIN_AFTER_SECONDS:
            return
        if report["state"] == "waiting":
            self._warn(f"{verdict['message']} {advice}")
        elif waiting := report["counts"]["waiting"]:
            self._warn(f"{waiting} of {self._workers} workers are waiting for a task. {advice}")

    def _drive(self, index: int) -> None:
        """Keep a worker running in the current task of an index."""
        failures = 0
        while True:
            with self._lock:
                self._has_tasks.wait_for(self._is_over, min(failures / 2, 5))
                self._has_tasks.wait_for(lambda: self._is_over() or index in self._tasks)
                if self._is_over():
                    return
                task = self._tasks[index]
            with closing(Session(self._connection, task)) as session:
                problem = self._start_worker(session)
                failures = failures + 1 if problem else 0
                if not problem:
                    self._serve(session)
                elif failures > 2:  # The first attempts may have used an outdated report.
                    self._warn(f"{problem} Retrying.")
            self._needs_check.set()

    def _start_worker(self, session: Session) -> str | None:
        """Return the cause of a failure that may be temporary or limited to this worker, and raise any other."""
        try:
            session.start(self._command)
            session.write(self._setup)
            while not session.stdout.endswith(READY):
                session.receive()
        except SESSION_ERRORS as error:
            # 401 is retried, because a restarting agent rejects valid tickets.
            if isinstance(error, DeniedError) and error.code == "NOT_ALLOWED":
                raise
            code, cause = session.explain(error)
            output = session.stderr.decode(errors="replace")
            problem = f"Cannot start a worker. {cause} {output}".strip()
            # Docker Engine reports a signal as an exit code above 128.
            is_permanent = code is not None and 0 < code < 128
            self._failing_since = self._failing_since or time.monotonic()
            is_overdue = time.monotonic() - self._failing_since > _UNREACHED_SECONDS
            if (is_permanent or is_overdue) and not self._was_ready:
                raise BrokenExecutor(problem) from None
            return problem
        session.stdout.clear()
        session.forward_stderr()
        return None

    def _serve(self, session: Session) -> None:
        with self._lock:
            self._was_ready = True
            self._sessions.add(session)
        try:
            with suppress(OSError):
                writer, function, fast = CallWriter(session.write), None, 0
                while not self._is_over():
                    self._await_call(session)
                    batch = self._take_batch(writer, function, 2 * fast)
                    if session.has_old_token():
                        self._return_unstarted(batch, len(batch))
                        break
                    if batch:
                        function = batch[0].function
                        fast = self._run_batch(session, batch, writer)
                session.finish()
        finally:
            with self._lock:
                self._sessions.remove(session)
                self._has_tasks.notify_all()
                self._has_calls.notify()

    def _await_call(self, session: Session) -> None:
        with self._lock:
            if self._is_over():
                return
            if not self._queue:
                self._has_calls.wait(1)
        session.poll()  # A worker that was lost since its last reply must not fail a call.

    def _take_batch(self, writer: CallWriter, function: object, limit: int) -> deque[Call]:
        """Take one call, or up to `limit` calls of `function`. A round trip costs far more than a fast call."""
        batch = deque[Call]()
        while len(batch) < max(1, min(limit, _MAX_BATCH_CALLS)) and writer.size < _MAX_BATCH_BYTES:
            with self._lock:
                if not self._queue or (batch and not (self._queue[0].function is batch[0].function is function)):
                    break
                call = self._queue.popleft()
            if call.start():
                try:
                    writer.add((call.function, call.args, call.kwargs))
                    batch.append(call)
                except BaseException as error:
                    call.future.set_exception(error)
        return batch

    def _run_batch(self, session: Session, batch: deque[Call], writer: CallWriter) -> int:
        """Return the number of calls that were fast. Raises OSError if the worker is lost."""
        fast = 0
        try:
            writer.send()
            while batch:
                kind, (size,) = session.read(1), LENGTH.unpack(session.read(LENGTH.size))
                if kind == RETURNED:
                    self._return_unstarted(batch, size)
                else:
                    reply = session.read(size)
                    batch.popleft().complete(reply)
                    fast += kind == FAST
        except BaseException as error:
            code, cause = session.explain(error)
            if code not in _CODES_OF_KILL:
                self._return_unstarted(batch, len(batch) - 1)
            for call in reversed(batch):
                call.retries -= 1
                if call.retries >= 0:
                    self._requeue(call)
                else:
                    call.future.set_exception(self._failure or WorkerLost(cause))
            raise
        return fast

    def _return_unstarted(self, batch: deque[Call], count: int) -> None:
        for _ in range(count):
            batch[-1].reset()
            self._requeue(batch.pop())
        if self._cancels_queued:
            self.shutdown(wait=False, cancel_futures=True)

    def _requeue(self, call: Call) -> None:
        with self._lock:
            self._queue.appendleft(call)
            self._has_calls.notify()
        if self._failure:
            self._fail(self._failure)
