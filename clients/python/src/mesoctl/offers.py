"""Divides the resources of an offer among tasks. Scalars are counted in thousandths."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Unpack

from . import mesos
from .errors import InvalidError


@dataclass(frozen=True)
class Allocation:
    """The resources for one task, and its port numbers in the order of the request."""

    resources: list[mesos.Resource]
    ports: list[int]


class RemainingResources:
    """What is left of an offer, apart from volumes and shared or revocable resources."""

    def __init__(self, resources: Iterable[mesos.Resource]) -> None:
        usable = [one for one in resources if not one.keys() & {"disk", "shared", "revocable"}]
        usable.sort(key=lambda one: not one.get("reservations") and one.get("role", "*") == "*")
        self._scalars = [one for one in usable if one["type"] == "SCALAR" and "scalar" in one]
        self._free = [math.floor(one["scalar"]["value"] * 1000 + 1e-6) for one in self._scalars]
        self._ranges = [
            (range(int(span["begin"]), int(span["end"]) + 1), one)
            for one in usable
            if one["name"] == "ports" and one["type"] == "RANGES"
            for span in one.get("ranges", {}).get("range", [])
        ]
        self._taken_ports: set[int] = set()

    def take(
        self, *, cpus: float = 0, mem: float = 0, disk: float = 0, gpus: float = 0, ports: Sequence[int] = ()
    ) -> Allocation | None:
        """Take all of these resources, reserved ones first, or take nothing and return None.

        `mem` and `disk` are in MB. In `ports`, 0 stands for the lowest free port.
        """
        free = list(self._free)
        resources: list[mesos.Resource] = []
        for name, amount in {"cpus": cpus, "mem": mem, "disk": disk, "gpus": gpus}.items():
            if not 0 <= amount < math.inf:
                raise InvalidError(f"Cannot take {amount} {name}: use a finite amount, 0 or more.")
            missing = math.floor(amount * 1000 + 0.5)
            for index, source in enumerate(self._scalars):
                if source["name"] == name and (part := min(missing, free[index])) > 0:
                    resources.append({**source, "scalar": {"value": part / 1000}})
                    free[index] -= part
                    missing -= part
            if missing:
                return None
        excluded = self._taken_ports.union(ports)
        unused = (port for span, _ in self._ranges for port in span if port not in excluded)
        numbers = [port or next(unused, -1) for port in ports]
        for port in sorted(set(numbers)):
            owner = next((one for span, one in self._ranges if port in span), None)
            if owner is None or port in self._taken_ports:
                return None
            resources.append({**owner, "ranges": {"range": [{"begin": port, "end": port}]}})
        self._free = free
        self._taken_ports.update(numbers)
        return Allocation(resources, numbers)


def command_task(
    task_id: str, command: str | Sequence[str], allocation: Allocation, /, **fields: Unpack[mesos.TaskOptions]
) -> mesos.TaskOptions:
    """Describe a task that runs a shell command, or a program with its arguments.

    `fields` are further fields of `TaskInfo`. Those in `command=` are added to the command.
    """
    info: mesos.CommandInfo = (
        {"value": command}
        if isinstance(command, str)
        else {"shell": False, "value": command[0], "arguments": list(command)}
    )
    fields["command"] = info | fields.get("command", {})
    return {"name": task_id, "task_id": {"value": task_id}, "resources": allocation.resources, **fields}
