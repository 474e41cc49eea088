"""Measures two workers for python-pool.ts. Usage: python-pool.py mesoctl|dask SEQUENTIAL BURST"""

import json
import os
import sys
import time
from contextlib import suppress
from functools import partial

import distributed
import psutil

import mesoctl

# Dask finds its own address through the route to this host, by default a public one.
distributed.utils.get_ip.__defaults__ = ("127.0.0.1", 80)


def increment(number):
    return number + 1


def cpu_seconds():
    """Return the CPU time of the processes in this network namespace: the client, the daemons and the workers."""
    own, total = os.readlink("/proc/self/ns/net"), 0
    for process in psutil.process_iter():
        with suppress(OSError, psutil.Error):
            if os.readlink(f"/proc/{process.pid}/ns/net") == own:
                total += sum(process.cpu_times()[:2])
    return total


def measure(submit, submit_all):
    def sequentially(numbers):
        return [submit(increment, number).result() for number in numbers]

    def identify():
        time.sleep(0.1)
        return os.environ.get("MESOS_TASK_ID", os.getpid())

    deadline = time.monotonic() + 120
    while len({future.result(120) for future in [submit(identify) for _ in range(4)]}) < 2:
        assert time.monotonic() < deadline, "the second worker did not start"
    figures = {}
    for label, run, count in [("one at a time", sequentially, sys.argv[2]), ("all at once", submit_all, sys.argv[3])]:
        numbers = range(int(count))
        run(numbers[::5])
        cpu, started = cpu_seconds(), time.perf_counter()
        results = run(numbers)
        figures[f"Calls per second, {label}"] = len(numbers) / (time.perf_counter() - started)
        figures[f"CPU time for each call, {label}, µs"] = (cpu_seconds() - cpu) / len(numbers) * 1e6
        assert results == [number + 1 for number in numbers]
    print(json.dumps(figures))


def measure_pool():
    with mesoctl.connect().pool(2, cpus=0.5, limits={"cpus": "unlimited"}) as pool:
        measure(pool.submit, lambda numbers: [f.result() for f in [pool.submit(increment, n) for n in numbers]])


def measure_dask():
    cluster = distributed.LocalCluster(
        n_workers=2,
        threads_per_worker=1,
        host="127.0.0.1",
        dashboard_address=None,
        worker_dashboard_address=None,
        scheduler_kwargs={"dashboard": False, "dashboard_address": "127.0.0.1:0"},
    )
    with cluster, distributed.Client(cluster) as client:
        measure(
            partial(client.submit, pure=False),
            lambda numbers: client.gather(client.map(increment, numbers, pure=False)),
        )


if __name__ == "__main__":
    {"mesoctl": measure_pool, "dask": measure_dask}[sys.argv[1]]()
