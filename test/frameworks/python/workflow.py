"""A Toil workflow that squares numbers in parallel jobs. toil.ts describes its settings."""

import os
import time
import uuid
from pathlib import Path

from toil import realtimeLogger
from toil.common import Toil
from toil.job import Job


def square(number, directory, seconds):
    (directory / f"started-{number}-{uuid.uuid4()}").touch()
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline and not any((directory / f"finish{end}").exists() for end in ("", f"-{number}")):
        time.sleep(0.2)
    return number * number


def scatter(job, count, cpus, directory, seconds):
    return [job.addChildFn(square, number, directory, seconds, cores=cpus).rv() for number in range(count)]


if __name__ == "__main__":
    # Toil has no setting for its log server's address, and would find one by connecting a socket to an outside address.
    assert callable(realtimeLogger.get_public_ip)
    realtimeLogger.get_public_ip = lambda: "127.0.0.1"
    options = Job.Runner.getDefaultArgumentParser().parse_args()
    options.defaultMemory = options.defaultDisk = 256 << 20
    options.retry_backoff_factor = 1
    count, cpus, seconds = int(os.environ["JOBS"]), float(os.environ["JOB_CPUS"]), float(os.environ["JOB_SECONDS"])
    root = Job.wrapJobFn(scatter, count, cpus, Path.cwd(), seconds, cores=0.1)
    with Toil(options) as toil:
        squares = toil.restart() if options.restart else toil.start(root)
    assert squares == [number * number for number in range(count)], squares
    print("squares:", squares)
