"""The drivers of the sharing experiment: engines.py ENGINE TASKS SECONDS. Each task sleeps, and squares its number."""

import base64
import shlex
import sys
import time
from collections.abc import Callable
from pathlib import Path

ENGINE, COUNT, SECONDS = sys.argv[1], int(sys.argv[2]), float(sys.argv[3])


def work(number: int) -> int:
    time.sleep(SECONDS)
    return number * number


def submit_when_due(compute: Callable[[range], list[int]]) -> None:
    """Files are the signals, because spark-submit does not pass its input on."""
    Path(f"{ENGINE}.ready").touch()
    while not Path(f"{ENGINE}.due").exists():
        time.sleep(0.1)
    assert sorted(compute(range(COUNT))) == [number * number for number in range(COUNT)]
    Path(f"{ENGINE}.done").touch()


# The engines have separate environments, so each imports its own packages.
def run_spark() -> None:
    from pyspark import SparkContext  # type: ignore[import-not-found]

    with SparkContext() as context:
        submit_when_due(lambda numbers: context.parallelize(numbers, COUNT).map(work).collect())


def run_dask() -> None:
    from dask_mesoctl import MesoctlCluster

    with MesoctlCluster(role="dask", user="root", cpus=2) as cluster, cluster.get_client() as client:
        cluster.adapt(maximum=5)
        submit_when_due(lambda numbers: client.gather(client.map(work, numbers)))


def run_short_tasks(numbers: range) -> list[int]:
    import mesoctl

    command = shlex.join([sys.executable, __file__, "executor", *sys.argv[2:]])
    # An idle executor with CPUs would keep the other engines from using its whole agent.
    executor = mesoctl.executor_info("short", command, cpus=0)
    waiting, results = list(numbers), dict[str, int]()
    with mesoctl.connect().scheduler({"name": "short", "roles": ["short"]}) as scheduler:
        for event in scheduler:
            match event:
                case mesoctl.Offer() if waiting and (resources := event.take(cpus=2, mem=32, executor=executor)):
                    event.launch(mesoctl.executor_task(str(waiting.pop()), b"", resources))
                case mesoctl.Update(task_id, state, status) if event.is_terminal:
                    assert state == "TASK_FINISHED", status
                    results[task_id] = int(base64.b64decode(status["data"]))
                    if len(results) == COUNT:
                        scheduler.teardown()
    return list(results.values())


def run_executor() -> None:
    import mesoctl

    with mesoctl.executor() as executor:
        for event in executor:
            if isinstance(event, mesoctl.Launch):
                event.task.running()
                event.task.finish(b"%d" % work(int(event.task.id)))


if ENGINE == "short":
    submit_when_due(run_short_tasks)
else:
    {"spark": run_spark, "dask": run_dask, "executor": run_executor}[ENGINE]()
