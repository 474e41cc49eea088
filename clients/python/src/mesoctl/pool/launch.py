"""The job of a pool, and the command and input that start a worker in one of its tasks."""

import getpass
import importlib.util
import inspect
import math
import pickle
import shlex
import sys
from collections.abc import Iterable
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from types import ModuleType

from .. import types
from ..connection import Connection
from ..errors import ConflictError, InvalidError, NotFoundError
from ..generated.api import Api
from . import worker

_VERSION = f"{sys.version_info.major}.{sys.version_info.minor}"
_LABEL = "python-pool"
_RESERVED_KEYS = {"cmd", "args", "entrypoint", "array", "nodes", "schedule", "after"}

# These programs must run in any Python, so that a wrong version gets a clear error.
_PREAMBLE = """
import fcntl, os, signal, sys, time
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
"""
_LEASED_TASK = f"{_PREAMBLE}while True: signal.pause()"
# Release 0.3.0 has no leases, so each task must guess whether the client is alive.
_UNLEASED_TASK = f"""{_PREAMBLE}
lock = open(os.path.join(os.environ["MESOS_SANDBOX"], "{worker.LOCK_FILE}"), "a")
idle = 0
while idle < 60:
    time.sleep(1)
    try:
        fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        fcntl.lockf(lock, fcntl.LOCK_UN)
        idle += 1
    except IOError:
        idle = 0
print("Exiting after 60 seconds without a client.")
"""
_BOOTSTRAP = f"""
import sys
version = "%d.%d" % sys.version_info[:2]
if version != "{_VERSION}":
    sys.exit("%s is Python %s, but the client runs Python {_VERSION}. "
             "Pass a matching image= or python=." % (sys.executable, version))
read = sys.stdin.buffer.read
exec(compile(read(int.from_bytes(read({worker.LENGTH.size}))), "<mesoctl worker>", "exec"))
main()
"""


def define_job(
    connection: Connection, workers: int, python: str | None, keys: types.RunDocument, *, has_lease: bool
) -> tuple[types.RunDocument, list[str]]:
    """Return the array job with the user's `keys`, and the command of a worker."""
    if reserved := sorted(keys.keys() & _RESERVED_KEYS):
        raise InvalidError(f"Cannot start a pool with {reserved[0]}=, which only other jobs take.")
    with suppress(NotFoundError):
        if (name := keys.get("name")) and _LABEL not in Api(connection.request).get_job(name)["labels"]:
            raise ConflictError(f"Cannot start a pool: it would replace job {name!r}. Pass another name.")
    job: types.RunDocument = {"cpus": 1, "mem": "512M", **keys}
    job["labels"] = {**job.get("labels", {}), _LABEL: "true"}
    job["array"], job["retries"] = f"0-{workers - 1}", "unlimited"
    # Numerical libraries would start a thread for each CPU of the machine.
    job["env"] = {"OMP_NUM_THREADS": str(math.ceil(job["cpus"])), **job.get("env", {})}
    program = _LEASED_TASK if has_lease else _UNLEASED_TASK
    if "image" in job:
        job["entrypoint"], job["args"] = python or "python3", ["-c", program]
        return job, [job["entrypoint"], "-c", _BOOTSTRAP]
    if "user" not in job and _is_local(connection):
        job["user"] = getpass.getuser()  # The default user may not be able to read sys.prefix.
    preferred = shlex.join([sys.executable, f"python{_VERSION}", "python3"])
    search = f'for p in {preferred}; do [ -x "$(command -v "$p")" ] && break; done; exec "$p" "$@"'
    interpreter = [python] if python else ["/bin/sh", "-c", search, "sh"]
    job["args"] = [*interpreter, "-c", program]
    return job, [*interpreter, "-c", _BOOTSTRAP]


def _is_local(connection: Connection) -> bool:
    """Whether the cluster is unsecured and confined to this machine, as that of `mesoctl dev`."""
    if connection.settings.ca_file:
        return False
    master = connection.call({"type": "GET_MASTER"})["get_master"]["master_info"]
    return ip_address(master["address"]["ip"]).is_loopback


def pack_worker(modules: Iterable[str | ModuleType], workdir: str | None) -> bytes:
    """Return a worker's first input: its source, the top-level packages of the modules, and its directory."""
    if isinstance(modules, str | ModuleType):
        modules = [modules]
    files: dict[str, bytes] = {}
    for module in ["cloudpickle", *modules]:
        name = (module if isinstance(module, str) else module.__name__).partition(".")[0]
        spec = importlib.util.find_spec(name)
        if spec and spec.submodule_search_locations:
            for root in map(Path, spec.submodule_search_locations):
                for path in filter(Path.is_file, root.rglob("*")):
                    parts = path.relative_to(root).parts
                    if not any(part == "__pycache__" or part.startswith(".") for part in parts):
                        files.setdefault("/".join([name, *parts]), path.read_bytes())
        elif spec and spec.origin and spec.has_location:
            files[Path(spec.origin).name] = Path(spec.origin).read_bytes()
        else:
            raise ModuleNotFoundError(f"Cannot send module {name}: it is not on sys.path.")
    source = worker.frame(inspect.getsource(worker).encode())
    return source + worker.frame(pickle.dumps((files, workdir)))
