"""A Spark application that evaluates the expressions in the files 1.in, 2.in, ... and writes 1.out, 2.out, ..."""

import itertools
import json
import operator
import os
import signal
import time
from pathlib import Path

from pyspark import SparkConf, SparkContext

sc = SparkContext()
directory = Path.cwd()


def restart(settings: dict[str, str]) -> None:
    """Starts another session in the same JVM, without an image and with further settings."""
    global sc
    sc.stop()
    sc = SparkContext(conf=SparkConf().set("spark.mesoctl.image", "null").setAll(list(settings.items())))


def wait_for(path: Path) -> None:
    while not path.exists():
        time.sleep(0.1)


def hold(gate: str) -> None:
    """Records where the task runs, and blocks it until the test opens the gate."""
    place = [os.environ.get(name, "") for name in ("SPARK_EXECUTOR_ID", "SPARK_LOCAL_IP", "ENGINE_IMAGE")]
    (directory / ",".join([gate, *place])).touch()
    wait_for(directory / gate)


def shuffle(map_gate: str, reduce_gate: str) -> list[tuple[int, int]]:
    """Sums the numbers below 10,000 by their remainder of 3."""
    numbers = sc.range(10_000, numSlices=2).mapPartitions(lambda rows: hold(map_gate) or rows)
    sums = numbers.keyBy(lambda n: n % 3).reduceByKey(operator.add, 2)
    return sorted(sums.mapPartitions(lambda rows: hold(reduce_gate) or rows).collect())


def crash() -> None:
    """Kills the executor, which is the parent of the daemon that has forked the Python worker."""

    def kill(_: int) -> None:
        os.kill(int(Path(f"/proc/{os.getppid()}/stat").read_text().split()[3]), signal.SIGKILL)

    sc.range(1, numSlices=1).foreach(kill)


def fail_on(ip: str, gate: str) -> int:
    """Runs two tasks, which fail on one host once the gate opens."""

    def check(number: int) -> int:
        hold(gate)
        if os.environ["SPARK_LOCAL_IP"] == ip:
            raise OSError("this host is faulty")
        return number

    return sc.range(2, numSlices=2).map(check).count()


def log_urls() -> list[str]:
    """Returns the links to executor logs that Spark's UI shows."""
    executors = sc._jsc.sc().statusStore().executorList(True)
    logs = (executors.apply(i).executorLogs() for i in range(executors.size()))
    return [links.apply("log") for links in logs if not links.isEmpty()]


for number in itertools.count(1):
    request = directory / f"{number}.in"
    wait_for(request)
    try:
        reply = {"result": eval(request.read_text())}
    except Exception as error:
        reply = {"error": str(error)}
    request.write_text(json.dumps(reply))
    request.rename(request.with_suffix(".out"))
