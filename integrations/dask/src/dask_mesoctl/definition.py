"""Translates the user's keys into the job whose runs are the workers."""

import json
import math
import secrets
import sys
from collections.abc import Mapping
from importlib.resources import files
from typing import Any, cast

import dask.config
from dask.utils import parse_bytes

import mesoctl
from mesoctl.types import JobDocument, RunDocument

_RESERVED_KEYS = {"cmd", "args", "array", "nodes", "schedule", "after"}
# The arguments of dask-jobqueue's cluster managers, and what replaces them.
_JOBQUEUE_ADVICE = {
    "cores": "Use cpus=.",
    "memory": "Use mem=.",
    "processes": "Each worker is one process, so use cpus= and n_workers=.",
    "walltime": "Use timeout=.",
    "queue": "Use role=.",
    "account": "Use role=.",
    "interface": "Pass it in scheduler_options= and worker_options=.",
    "local_directory": "Pass it in worker_options=.",
}
_BOOTSTRAP = "import os, runpy; runpy.run_path(os.environ['MESOS_SANDBOX'] + '/dask-worker.py', run_name='__main__')"


def with_defaults(keys: RunDocument) -> RunDocument:
    """Complete the user's keys, and reject those that a worker cannot have."""
    if reserved := sorted(keys.keys() & _RESERVED_KEYS):
        raise mesoctl.InvalidError(f"Cannot start Dask workers with {reserved[0]}=, which only other jobs take.")
    for key, advice in _JOBQUEUE_ADVICE.items():
        if key in keys:
            raise mesoctl.InvalidError(f"Cannot start Dask workers with {key}=, which is dask-jobqueue's. {advice}")
    name = f"dask-{secrets.token_hex(4)}"
    return {"name": name, "cpus": 1, "mem": "1G", "network": "host", "preemptible": True, "grace": "10s", **keys}


def worker_limits(keys: RunDocument) -> dict[str, int]:
    """Return the options that keep a worker within its task's resources."""
    try:
        # Unlike in Dask, all units are powers of 1024, and a bare number means megabytes.
        size = str(keys["mem"]).upper().rstrip("IB")
        memory = parse_bytes(size + ("iB" if size[-1:].isalpha() else "MiB"))
        return {"nthreads": max(1, math.ceil(keys["cpus"])), "memory_limit": memory}
    except (TypeError, ValueError) as error:
        given = f"cpus={keys['cpus']!r} and mem={keys['mem']!r}"
        raise mesoctl.InvalidError(f"Cannot start Dask workers with {given}. Write cpus=2, mem='4G'.") from error


def secret_name(job: str) -> str:
    return f"{job}/dask.pem"


def define_job(keys: RunDocument, python: str | None, worker_options: Mapping[str, Any]) -> JobDocument:
    job = cast(JobDocument, {"kind": "job", **keys})
    if "image" in job:
        job.setdefault("init", True)  # Process 1 would ignore SIGTERM while it imports Dask.
    job["args"] = [python or ("python3" if "image" in job else sys.executable), "-u", "-c", _BOOTSTRAP]
    # The agent takes the place of Dask's nanny, which would set these variables. Shuffles need equal hashes everywhere.
    nanny = {"PYTHONHASHSEED": 6640, **dask.config.get("distributed.nanny.pre-spawn-environ")}
    job["env"] = {
        **{name: str(value) for name, value in nanny.items() if value is not None},
        **job.get("env", {}),
        "MESOCTL_DASK_OPTIONS": json.dumps(worker_options),
    }
    job["files"] = {
        **job.get("files", {}),
        "dask-worker.py": {"content": (files(__package__) / "worker.py").read_text()},
        "dask.pem": {"secret": secret_name(job["name"])},
    }
    return job
