"""Runs Python functions on the cluster, in the tasks of an array job."""

import math
import weakref
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Executor, Future
from itertools import islice
from types import ModuleType
from typing import Any, SupportsIndex

from .. import types
from ..connection import Connection, unsupported
from ..errors import InvalidError
from ..generated.api import Api
from ..handles import Run
from .dispatcher import Call, Dispatcher
from .launch import define_job, pack_worker
from .run import PoolRun

_MAX_WORKERS = 256


class Pool(Executor):
    """An executor whose workers are tasks of the cluster. Create it with `Client.pool`."""

    def __init__(
        self,
        connection: Connection,
        *,
        workers: int,
        modules: Iterable[str | ModuleType],
        python: str | None,
        keys: types.RunDocument,
    ) -> None:
        retries = keys.get("retries", 0)
        self._retries = math.inf if retries == "unlimited" else retries
        if self._retries < 0:
            raise InvalidError(f"Cannot start a pool with {retries} retries. Pass 0 or more.")
        if not isinstance(workers, SupportsIndex) or not 1 <= workers <= _MAX_WORKERS:
            raise InvalidError(f"Cannot start {workers!r} workers. Pass an integer from 1 to {_MAX_WORKERS}.")
        setup = pack_worker(modules, None if "image" in keys else keys.get("workdir"))
        info = Api(connection.request).get_info()
        if "pools" not in info["features"]:
            raise unsupported("pools", info["release"])
        has_lease = "leases" in info["features"]
        job, command = define_job(connection, workers, python, keys, has_lease=has_lease)
        self.workers = workers
        """The requested number of workers."""
        self._run = PoolRun(connection, job, has_lease=has_lease)
        self._dispatcher = Dispatcher(connection, self._run, workers, command, setup)
        weakref.finalize(self, self._dispatcher.close).atexit = False

    @property
    def run(self) -> Run:
        """The run whose tasks hold the workers. If its lease expires, the next call starts another."""
        return self._run.current

    def __repr__(self) -> str:
        return f"<mesoctl.Pool {self.run.id}>"

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        """Wait for all calls. After Ctrl-C or an asyncio cancellation, kill them instead."""
        if error is None or isinstance(error, Exception | SystemExit | GeneratorExit):
            self.shutdown()
        else:
            self._dispatcher.abort()

    def submit[**P, T](self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        """Queue a call. It is pickled when a worker takes it, and can be cancelled until then."""
        future: Future[T] = Future()
        self._dispatcher.submit(Call(future, fn, args, kwargs, self._retries))
        return future

    def map[T](
        self,
        fn: Callable[..., T],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int | None = None,
    ) -> Iterator[T]:
        """Queue a call for each item, and yield the results in order.

        A worker takes `chunksize` items at a time, which fail and are retried together.
        `buffersize` limits the number of queued chunks whose results have not been yielded.
        """
        if chunksize < 1:
            raise ValueError("chunksize must be >= 1.")
        if chunksize == 1:
            return super().map(fn, *iterables, timeout=timeout, buffersize=buffersize)
        items = zip(*iterables, strict=False)
        chunks = iter(lambda: list(islice(items, chunksize)), [])
        # A lambda is pickled by value, so workers do not need this package.
        results = super().map(
            lambda chunk: [fn(*args) for args in chunk], chunks, timeout=timeout, buffersize=buffersize
        )
        return (result for chunk in results for result in chunk)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Refuse further calls, and stop the run once the submitted ones have finished."""
        self._dispatcher.shutdown(wait=wait, cancel_futures=cancel_futures)

    def joblib_backend(self) -> Any:
        """Return a backend for `joblib.parallel_config`, and so for scikit-learn."""
        from .backend import PoolBackend  # joblib is optional.

        return PoolBackend(self, self.workers)
