"""Lets joblib 1.5 or later run its batches in a pool."""

from collections.abc import Callable
from concurrent.futures import Executor, Future
from typing import Any

from joblib.parallel import AutoBatchingMixin, ParallelBackendBase


class PoolBackend(AutoBatchingMixin, ParallelBackendBase):  # type: ignore[misc]
    """Implements joblib's backend interface."""

    default_n_jobs = -1
    supports_retrieve_callback = True

    def __init__(self, pool: Executor, workers: int) -> None:
        super().__init__()
        self._pool, self._workers = pool, workers
        self._futures: set[Future[Any]] = set()

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        # With one job, joblib would run the calls in this process.
        return n_jobs if n_jobs and n_jobs > 0 else max(self._workers, 2)

    def submit(self, func: Callable[[], Any], callback: Callable[..., None]) -> Future[Any]:
        try:
            future = self._pool.submit(func)
        except RuntimeError as error:
            # joblib also submits from callbacks, where an exception would leave it waiting.
            future = Future()
            future.set_exception(error)
        self._futures.add(future)
        future.add_done_callback(self._futures.discard)
        future.add_done_callback(callback)
        return future

    def retrieve_result_callback(self, future: Future[Any]) -> Any:
        return future.result()

    def abort_everything(self, **_: object) -> None:
        for future in self._futures.copy():
            future.cancel()

    def terminate(self) -> None:
        self.reset_batch_stats()
