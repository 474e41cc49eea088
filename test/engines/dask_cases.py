"""The programs of dask.test.ts. The arguments are a function's name, and SETTINGS and HOSTS as JSON."""

import asyncio
import ctypes
import json
import locale
import os
import select
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count, pairwise, product
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Any
from unittest import TestCase
from unittest.mock import patch
from urllib.parse import urlsplit
from urllib.request import urlopen

import dask.config
from dask.bag.core import from_sequence
from dask_mesoctl import MesoctlCluster
from distributed import Client, Event, Queue
from distributed.comm.core import connect, listen
from distributed.security import Security

import mesoctl

SETTINGS: dict[str, Any] = json.loads(sys.argv[2])
HOSTS: dict[str, Any] = json.loads(sys.argv[3])
"""The addresses of the `client` and the `agents`, and the `shared` directory."""
TIMEOUT = 240
check = TestCase()


def request(action: str) -> None:
    """Have the test carry out an action, and wait until it has."""
    print(action, flush=True)
    input()


def request_holding_gil(action: str) -> None:
    """Like `request`, but no other thread runs meanwhile, as during a long call into C."""
    libc = ctypes.PyDLL(None)
    print(action, flush=True)
    libc.read(0, ctypes.create_string_buffer(1), 1)


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.2)


def runs(cluster: MesoctlCluster, *states: str) -> set[str]:
    with mesoctl.connect() as client:
        return {run["id"] for run in client.runs(cluster.name) if run["state"] in states}


def occupy(host: str, cpus: int) -> mesoctl.Run:
    """Keep the workers off that many CPUs of an agent. Delete the job `other` to free them."""
    run = mesoctl.connect().run({"name": "other", "cmd": "sleep 600", "cpus": cpus, "where": {"hostname": host}})
    until(lambda: run.report()["state"] == "running")
    return run


def worker_hosts(client: Client) -> list[str]:
    return [worker["host"] for worker in client.scheduler_info()["workers"].values()]


def hold(value: int) -> int:
    Queue("started").put(value)
    Event("release").wait()
    return value


def encodings() -> tuple[str, ...]:
    child = subprocess.check_output(["locale", "charmap"], text=True).strip()
    return sys.getfilesystemencoding(), locale.getencoding(), child


def shuffle() -> None:
    with MesoctlCluster(cpus=2, mem="1.5G", **SETTINGS) as cluster, Client(cluster) as client:
        cluster.adapt(maximum=2, target_duration="100ms")
        held = client.map(hold, range(8))
        client.wait_for_workers(2, TIMEOUT)
        workers = client.scheduler_info()["workers"].values()
        check.assertEqual(len({worker["host"] for worker in workers}), 2)
        check.assertEqual({(worker["nthreads"], worker["memory_limit"]) for worker in workers}, {(2, 1536 << 20)})
        check.assertEqual(set(client.run(lambda: os.getenv("ENGINE_IMAGE")).values()), {SETTINGS.get("image")})
        check.assertEqual(len(set(client.run(lambda: hash("key")).values())), 1)
        # Tasks have no LANG. Python then chooses a UTF-8 locale, also for its child processes.
        check.assertEqual(set(client.run(encodings).values()), {("utf-8", "UTF-8", "UTF-8")})
        check.assertEqual(len(cluster.get_logs(cluster=False, scheduler=False)), 2)
        cluster.adapt(minimum=2)
        Event("release").set()
        check.assertEqual(client.gather(held), list(range(8)))
        groups = from_sequence(range(10_000), npartitions=8).groupby(lambda n: str(n % 7), shuffle="tasks")
        sums = dict(groups.starmap(lambda key, values: (key, sum(values))).compute())
        check.assertEqual(sums, {str(key): sum(range(key, 10_000, 7)) for key in range(7)})
        assert all(client.run(lambda dask_worker: dask_worker.state.transfer_incoming_count_total).values())
        client.cancel(held)
        cluster.adapt(minimum=0)
        until(lambda: not runs(cluster, "waiting", "starting", "running"))


def preemptions() -> None:
    dask.config.set({"distributed.scheduler.allowed-failures": 0, "distributed.deploy.lost-worker-timeout": "0s"})
    with MesoctlCluster(1, **SETTINGS) as cluster, Client(cluster) as client:
        started = Queue("started")
        # No other worker can take the argument, so Dask refuses to retire this one.
        result = client.submit(hold, client.submit(abs, -7))
        for _ in range(5):
            started.get(TIMEOUT)
            request("preempt")
            check.assertEqual(result.status, "pending")
        Event("release").set()
        check.assertEqual(result.result(TIMEOUT), 7)
        [run] = runs(cluster, "running")
        causes = [task.get("cause") for task in mesoctl.connect().get_run(run).tasks()]
        check.assertEqual(causes, [*["preempted"] * 5, None])

        # A worker dies while it retires, as at the end of its grace period.
        client.cancel(result)
        Event("release").clear()
        result = client.submit(hold, 8)
        until(lambda: started.get(TIMEOUT) == 8)
        until(lambda: client.retire_workers(list(client.nthreads()), close_workers=False, remove=False))
        client.run(lambda: os._exit(137), on_error="ignore")
        Event("release").set()
        check.assertEqual(result.result(TIMEOUT), 8)


def scaling() -> None:
    with MesoctlCluster(3, cpus=2, **SETTINGS) as cluster, Client(cluster) as client:
        client.wait_for_workers(2, TIMEOUT)
        request("await warning")
        check.assertRaises(TimeoutError, cluster.wait_for_workers, 3, 0.1)
        running = runs(cluster, "running")
        cluster.scale(2)
        until(lambda: runs(cluster, "waiting", "running") == running)
        data = {worker: client.scatter(worker, workers=[worker]) for worker in client.nthreads()}
        cluster.scale(1)
        until(lambda: len(runs(cluster, "running")) == 1)
        check.assertEqual(client.gather(list(data.values())), list(data))
        client.run(lambda: os._exit(3), on_error="ignore")
        check.assertEqual(client.submit(abs, -1).result(TIMEOUT), 1)
        mesoctl.connect().api.delete_job(cluster.name)
        check.assertRaises(mesoctl.MesoctlError, client.submit(hold, 0).result, TIMEOUT)


async def errors_after_dead_peer(security: Security, role: str) -> list[str]:
    """Use a connection whose peer has closed it, and then read from an idle one. Return the errors of those reads."""
    accepted = asyncio.Queue[Any]()
    async with listen("tls://127.0.0.1:0", accepted.put, **security.get_listen_args(role)) as listener:

        async def open_pair() -> list[Any]:
            return [await connect(listener.contact_address, **security.get_connection_args(role)), await accepted.get()]

        errors = []
        for end, (method, argument) in product((0, 1), [("send", b"x"), ("recv", 1)]):
            idle, broken = await open_pair(), await open_pair()
            # Nothing below yields to the event loop, which would notice the EOF or use another connection first.
            survivor = broken[end].stream.socket
            broken[1 - end].abort()
            wait_for_event(survivor, select.POLLRDHUP)
            survivor.send(b"x")  # This succeeds, and the peer's kernel answers with a reset.
            wait_for_event(survivor, select.POLLHUP)
            with suppress(OSError):
                getattr(survivor, method)(argument)
            try:
                idle[end].stream.socket.recv(1)
            except OSError as error:
                errors.append(type(error).__name__)
            for comm in (*idle, *broken):
                comm.abort()
        return errors


def wait_for_event(connection: socket.socket, event: int) -> None:
    poller = select.poll()
    poller.register(connection, event)
    assert poller.poll(TIMEOUT * 1000), "timed out"


def dead_peer() -> None:
    async def on_scheduler(dask_scheduler: Any) -> list[str]:
        return await errors_after_dead_peer(dask_scheduler.security, "scheduler")

    async def on_worker(dask_worker: Any) -> list[str]:
        return await errors_after_dead_peer(dask_worker.security, "worker")

    with MesoctlCluster(1, **SETTINGS) as cluster, Client(cluster) as client:
        client.wait_for_workers(1, TIMEOUT)
        errors = [client.run_on_scheduler(on_scheduler), *client.run(on_worker).values()]
        # This error only means that no data has arrived. Any other makes Dask close the connection.
        check.assertEqual(errors, [["SSLWantReadError"] * 4] * 2)


def bounds() -> None:
    with MesoctlCluster(60, cpus=64, scheduler_options={"dashboard_address": None}, **SETTINGS) as cluster:
        scheduler: Any = cluster.scheduler
        check.assertEqual(scheduler.http_server.address, "127.0.0.1")
        request("await warning")
        check.assertEqual(len(runs(cluster, "waiting")), 50)


def settings() -> None:
    check.assertRaisesRegex(mesoctl.InvalidError, "cores=.* Use cpus=", MesoctlCluster, cores=1)
    with MesoctlCluster(**SETTINGS) as cluster, NamedTemporaryFile("w") as file:
        with urlopen(urlsplit(cluster.dashboard_link)._replace(path="/health").geturl(), timeout=TIMEOUT) as response:
            check.assertEqual(response.read(), b"ok")
        # An agent whose clock is an hour behind accepts the certificate.
        print(cluster.security.tls_worker_cert, file=file, flush=True)
        verify = ["openssl", "verify", "-attime", str(int(time.time()) - 3600), "-CAfile", file.name, file.name]
        subprocess.run(verify, check=True, stdout=sys.stderr)


def priority() -> None:
    api = mesoctl.connect().api

    def priorities(cluster: MesoctlCluster, state: str) -> set[object]:
        until(lambda: runs(cluster, state))
        return {api.get_run(run)["definition"].get("priority") for run in runs(cluster, state)}

    with MesoctlCluster(2, cpus=2, **SETTINGS) as cluster, Client(cluster) as client:
        client.wait_for_workers(2, TIMEOUT)
        data = client.scatter(-7)
        array = mesoctl.connect().run({"name": "other", "cmd": "true", "array": "1-4", "cpus": 1, "wait": "10s"})
        check.assertRaises(mesoctl.VerdictError, array.wait, TIMEOUT)
        check.assertEqual(array.report()["state"], "missed")
        api.delete_job("other")
        check.assertEqual(client.submit(abs, data).result(TIMEOUT), 7)
        check.assertEqual(priorities(cluster, "running"), {50})
        request("lower the maximum")
        cluster.scale(3)
        check.assertEqual(priorities(cluster, "waiting"), {30})
    with MesoctlCluster(1, cpus=64, priority=5, **SETTINGS) as cluster:
        check.assertEqual(priorities(cluster, "waiting"), {5})


def client_with_short_leases() -> mesoctl.Client:
    client = mesoctl.connect()
    apply: Any = client.apply
    patch.object(client, "apply", lambda job, **options: apply(job, **options | {"lease": "8s"})).start()
    return client


def expired_lease() -> None:
    with MesoctlCluster(1, client=client_with_short_leases(), **SETTINGS) as cluster, Client(cluster) as client:
        finished = client.submit(abs, -1)
        finished.result(TIMEOUT)
        request_holding_gil("await expiry")
        check.assertEqual(client.submit(abs, -2).result(TIMEOUT), 2)
        check.assertEqual(client.submit(str, finished).result(TIMEOUT), "1")
        # The record of that expiry does not excuse a later deletion.
        request("delete")
        check.assertRaisesRegex(mesoctl.NotFoundError, "was deleted", cluster.wait_for_workers, 2, TIMEOUT)
        check.assertRaises(mesoctl.NotFoundError, mesoctl.connect().api.get_job, cluster.name)


def taken_name() -> None:
    with MesoctlCluster(name="session", client=client_with_short_leases(), **SETTINGS) as cluster:
        request_holding_gil("await expiry, and take the name")
        check.assertRaisesRegex(mesoctl.NotFoundError, "lease expired", cluster.wait_for_workers, 1, TIMEOUT)


def stopped() -> None:
    with MesoctlCluster(3, cpus=2, name="session", **SETTINGS) as cluster, Client(cluster) as client:
        cluster.wait_for_workers(2, TIMEOUT)
        [waiting] = runs(cluster, "waiting")
        mesoctl.connect().get_run(waiting).stop()
        until(lambda: runs(cluster, "waiting"))
        earlier = set(client.scheduler_info()["workers"])
        request("stop")
        until(lambda: len(runs(cluster, "stopped")) == 4)
        until(lambda: len(client.scheduler_info()["workers"].keys() - earlier) == 2)
        until(lambda: runs(cluster, "waiting"))
        check.assertEqual(client.submit(abs, -7).result(TIMEOUT), 7)


def serve_all_but_second_request(host: str) -> str:
    """Return a URL whose second download never ends."""
    numbers = count(1)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            if next(numbers) == 2:
                threading.Event().wait()
            self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

    server = ThreadingHTTPServer((host, 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://{host}:{server.server_port}/file"


def unreachable() -> None:
    healthy = HOSTS["agents"][1]
    occupy(healthy, 2)
    url = serve_all_but_second_request(HOSTS["client"])
    with MesoctlCluster(1, fetch=[url], **SETTINGS) as cluster, Client(cluster) as client:
        result = client.submit(abs, -7)
        result.result(TIMEOUT)
        cluster.scale(2)
        until(lambda: runs(cluster, "starting"))
        request("cut")
        mesoctl.connect().api.delete_job("other")
        until(lambda: worker_hosts(client) == [healthy] * 2)
        check.assertEqual(client.submit(str, result).result(TIMEOUT), "7")


def bad_agent() -> None:
    bad, good = HOSTS["agents"]
    python = Path(HOSTS["shared"], "python")
    refuse = f"! ip -brief address | grep -q ' {bad}/' || {{ echo no Dask here >&2; exit 1; }}"
    python.write_text(f'#!/bin/sh\n{refuse}\nexec {SETTINGS["python"]} "$@"\n')
    python.chmod(0o755)
    occupy(good, 2)
    with MesoctlCluster(3, cpus=0.5, python=str(python)) as cluster, Client(cluster) as client:
        until(lambda: len(runs(cluster, "failed")) >= 3 and len(runs(cluster, "waiting")) == 3)
        request("await warning")
        mesoctl.connect().api.delete_job("other")
        cluster.wait_for_workers(3, TIMEOUT)
        check.assertEqual(worker_hosts(client), [good] * 3)

        # No agent can start another worker now.
        data, earlier = client.scatter(-7), runs(cluster, "failed")
        Path(f"{python}.new").write_text("#!/bin/sh\nexit 1\n")
        Path(f"{python}.new").chmod(0o755)
        Path(f"{python}.new").replace(python)
        cluster.scale(4)
        until(lambda: len(runs(cluster, "failed") - earlier) >= 4)
        check.assertEqual(client.submit(abs, data).result(TIMEOUT), 7)
        failed = [
            run for run in mesoctl.connect().runs(cluster.name) if run["id"] not in earlier and run["state"] == "failed"
        ]
        times = sorted(datetime.fromisoformat(run["created_at"]) for run in failed)
        check.assertGreaterEqual(max(later - time for time, later in pairwise(times)).total_seconds(), 4)


def cannot_start() -> None:
    invalid: list[dict[str, Any]] = [{"cmd": "true"}, {"memory": "1G"}, {"mem": "much"}, {"cpus": "two"}]
    for keys in invalid:
        check.assertRaisesRegex(mesoctl.InvalidError, next(iter(keys)), MesoctlCluster, **keys)
    check.assertRaisesRegex(RuntimeError, "colour", MesoctlCluster, scheduler_options={"colour": 1})
    with MesoctlCluster(image="missing:1") as cluster, Client(cluster) as client:
        cluster.adapt(maximum=1)
        with check.assertRaisesRegex(mesoctl.MesoctlError, "missing:1") as raised:
            client.submit(sum, client.map(abs, range(20))).result(TIMEOUT)
        check.assertEqual(raised.exception.details["verdict"]["code"], "image-unavailable")
        check.assertEqual(len(runs(cluster, "failed")), 3)

    async def without_dask() -> None:
        cluster: Any = MesoctlCluster(3, python="/usr/bin/python3", asynchronous=True)
        async with cluster:
            await cluster.wait_for_workers(1, TIMEOUT)

    check.assertRaisesRegex(mesoctl.MesoctlError, "No module named 'distributed'", asyncio.run, without_dask())


def outage() -> None:
    with MesoctlCluster(1, cpus=2, name="session", **SETTINGS) as cluster, Client(cluster) as client:
        data = client.scatter(-7, timeout=TIMEOUT)
        assert cluster.scheduler_address.startswith("tls://")
        request("read key")
        request("outage")
        cluster.scale(3)
        client.wait_for_workers(2, TIMEOUT)
        check.assertEqual(client.submit(abs, data).result(TIMEOUT), 7)
        check.assertEqual(runs(cluster, "stopped", "failed", "succeeded"), set())
        until(lambda: runs(cluster, "waiting"))
        request("kill")


globals()[sys.argv[1]]()
