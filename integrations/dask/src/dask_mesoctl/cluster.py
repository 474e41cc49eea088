"""The cluster manager that Dask sees."""

import asyncio
import getpass
import itertools
import pickle
from collections.abc import Mapping, Set
from contextlib import suppress
from ipaddress import ip_address
from typing import Any, Unpack

from dask.utils import parse_timedelta
from distributed.comm.addressing import unparse_host_port
from distributed.core import Status
from distributed.deploy.cluster import Cluster
from distributed.deploy.spec import ProcessInterface, SpecCluster
from distributed.exceptions import WorkerStartTimeoutError
from distributed.scheduler import Scheduler
from distributed.utils import Deadline, format_dashboard_link, get_ip
from tornado.ioloop import PeriodicCallback

import mesoctl

from .certificate import create_security
from .definition import define_job, with_defaults, worker_limits
from .session import Session

_EVICTION_SECONDS = 10


class MesoctlCluster(SpecCluster):
    """A Dask scheduler in this process, whose workers are the runs of a mesoctl job.

    Args:
        n_workers: The initial number of workers. Change it with `scale` or `adapt`.
        client: The mesoctl cluster. The default is `mesoctl.connect()`.
        python: The workers' interpreter. The default is the image's `python3`, or else `sys.executable`.
        scheduler_options: Arguments of `distributed.Scheduler`, such as `host` and `port`.
        worker_options: Arguments of `distributed.Worker`, such as `resources`. They must be JSON values.
        asynchronous: Whether the cluster runs in the caller's event loop.
        keys: The keys of a job, such as `image`, `role`, `cpus` (1) and `mem` (1G).
    """

    def __init__(
        self,
        n_workers: int = 0,
        *,
        client: mesoctl.Client | None = None,
        python: str | None = None,
        scheduler_options: Mapping[str, Any] | None = None,
        worker_options: Mapping[str, Any] | None = None,
        asynchronous: bool = False,
        **keys: Unpack[mesoctl.types.RunDocument],
    ) -> None:
        keys = with_defaults(keys)
        worker_options = {**worker_limits(keys), **(worker_options or {})}
        client = client or mesoctl.connect()
        master = client.call({"type": "GET_MASTER"})["get_master"]["master_info"]["address"]["ip"]
        if ip_address(master).is_loopback and "image" not in keys:
            keys.setdefault("user", getpass.getuser())  # The default user may not be able to read sys.prefix.
        security, pem = create_security()
        # The dashboard has no authentication.
        options = {"port": 0, "dashboard_address": "127.0.0.1:8787", **(scheduler_options or {}), "security": security}
        if not options["dashboard_address"]:
            # Without a dashboard, Dask still serves logs and call stacks, by default on the scheduler's address.
            options = {"dashboard": False, **options, "dashboard_address": "127.0.0.1:0"}
        if not options.get("host") and not options.get("interface"):
            options["host"] = unparse_host_port(get_ip(master))
        self._numbers = itertools.count()
        workers = {"cls": _Placeholder, "options": worker_options}
        initial = {self._new_worker_name(number): workers for number in range(n_workers)}
        self._session = Session(client, define_job(keys, python, worker_options), pem)
        try:
            scheduler = {"cls": MesoctlScheduler, "options": options}
            super().__init__(initial, scheduler, workers, asynchronous, security=security, name=self._session.job.name)
        except BaseException:
            self._session.close()
            raise

    @property
    def dashboard_link(self) -> str:
        # Dask assumes that the dashboard listens on the scheduler's address.
        link: str = super().dashboard_link
        server = link and self.scheduler and self.scheduler.http_server
        if not server or ip_address(server.address).is_unspecified:
            return link
        return str(format_dashboard_link(unparse_host_port(server.address), server.port))

    async def _start(self) -> None:
        self.periodic_callbacks.setdefault("mesoctl", PeriodicCallback(self._report_failure, 500))
        self.periodic_callbacks.setdefault("mesoctl-evict", PeriodicCallback(self._evict_abandoned_workers, 500))
        await super()._start()

    async def _close(self) -> None:
        self._session.close()
        await super()._close()
        # Each of the thread's requests has a timeout. `asyncio.to_thread` is unavailable while the interpreter exits.
        while self._session.thread.is_alive():
            await asyncio.sleep(0.05)

    def _new_worker_name(self, worker_number: int) -> str:
        # SpecCluster would reuse the name of a worker that is still retiring.
        return f"worker-{next(self._numbers)}"

    async def _correct_state_internal(self) -> None:
        await super()._correct_state_internal()
        address = self.scheduler and (self.scheduler.contact_address or self.scheduler_address)
        self._session.set_wanted(address or "", self.workers)

    def _update_worker_status(self, op: str, msg: Any) -> None:
        # SpecCluster would give up a preempted worker, and with it the run's place in the queue.
        Cluster._update_worker_status(self, op, msg)
        self._session.set_connected(self.observed)

    async def _wait_for_workers(self, n_workers: int = 0, timeout: float | str | None = None) -> None:
        seconds = parse_timedelta(timeout or 0)
        deadline = Deadline.after(seconds or None)
        while len(self.observed) < n_workers:
            if self._session.error:
                raise self._session.error
            if deadline.expired:
                raise WorkerStartTimeoutError(len(self.observed), n_workers, seconds)
            await asyncio.sleep(0.1)

    def _report_failure(self) -> None:
        if self._session.error and self.scheduler:
            self.scheduler.fail_waiting_tasks(self._session.error)

    async def _evict_abandoned_workers(self) -> None:
        if self.scheduler:
            await self.scheduler.evict_workers(self._session.abandoned)


class MesoctlScheduler(Scheduler):
    async def remove_worker(self, address: str, *, expected: bool = False, **options: Any) -> Any:
        """Do not blame the tasks of a worker whose grace period ends while it moves its results."""
        is_retiring = address in self.workers and self.workers[address].status == Status.closing_gracefully
        return await super().remove_worker(address, expected=expected or is_retiring, **options)

    async def evict_workers(self, names: Set[str]) -> None:
        """Remove workers that may be dead, without blaming their tasks. Those that respond first move their results."""
        addresses = [address for address, worker in self.workers.items() if worker.name in names]
        if addresses:
            with suppress(OSError):  # This includes the timeout.
                await asyncio.wait_for(self.retire_workers(addresses, remove=False), _EVICTION_SECONDS)
        for address in addresses:
            await self.remove_worker(address, expected=True, stimulus_id="mesoctl-evict")

    def fail_waiting_tasks(self, error: Exception) -> None:
        """Make the futures raise `error`. Closing the scheduler would cancel them without a cause."""
        for task in [*self.unrunnable, *self.queued]:
            if task.state in ("no-worker", "queued"):
                following = self.transition(task.key, "erred", "mesoctl", exception=pickle.dumps(error), cause=task.key)
                self.transitions(following, "mesoctl")


class _Placeholder(ProcessInterface):
    """SpecCluster's handle of a worker. The session starts and stops its runs."""

    def __init__(self, scheduler: str, **options: Any) -> None:
        super().__init__()
