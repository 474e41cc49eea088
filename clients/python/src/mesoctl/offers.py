"""Divides the resources of an offer among tasks. Scalars are counted in thousandths."""

import base64
import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, TypedDict, Unpack, cast

from . import mesos
from .errors import InvalidError

Labels = Mapping[str, str]


class Needs(TypedDict, total=False):
    """The keyword arguments with which `Offer.take` and `Offer.reserve` request resources."""

    cpus: float
    """The number of CPUs, which may be fractional."""
    mem: float
    """Memory, in MB."""
    disk: float
    """Disk space, in MB."""
    gpus: float
    """The number of GPUs."""
    ports: Sequence[int]
    """Port numbers, with 0 for the lowest free one."""
    custom: Mapping[str, float]
    """The amounts of other scalar resources, by name."""


@dataclass(frozen=True)
class Allocation:
    """The resources for one task, which were taken from an offer."""

    resources: list[mesos.Resource]
    """The value for the task's `resources`."""
    ports: list[int]
    """The port numbers, in the order of the request."""
    executor: mesos.ExecutorInfo | None = None
    """The executor that was passed to `Offer.take`, with its resources on this agent."""


class RemainingResources:
    """What is left of an offer, apart from shared or revocable resources."""

    def __init__(self, resources: Iterable[mesos.Resource]) -> None:
        # Changes replace this list, so restoring an earlier one undoes them.
        self._left: list[mesos.Resource] = []
        self._add(one for one in resources if not one.keys() & {"shared", "revocable"})

    def take(
        self, *, reservation: Labels | None = None, volume: str | None = None, **needs: Unpack[Needs]
    ) -> Allocation | None:
        """Take all of these resources, reserved ones first, or take nothing and return None.

        `reservation` selects the resources with exactly these labels. `volume` adds a persistent volume by its id.
        """
        return self._take(needs, lambda one: reservation in (None, labels_of(one)), volume)

    def _add(self, resources: Iterable[mesos.Resource]) -> None:
        self._left = sorted([*self._left, *resources], key=lambda one: not is_reserved(one))

    def _take(
        self, needs: Needs, accepts: Callable[[mesos.Resource], bool], volume: str | None = None
    ) -> Allocation | None:
        if unknown := needs.keys() - Needs.__optional_keys__:
            raise TypeError(f"Cannot take {min(unknown)!r}. Pass other resources as custom={{NAME: AMOUNT}}.")
        left = [one.copy() for one in self._left]
        usable = [one for one in left if "disk" not in one and accepts(one)]
        resources: list[mesos.Resource] = []
        amounts = [(name, cast(float, needs.get(name, 0))) for name in ("cpus", "mem", "disk", "gpus")]
        for name, amount in [*amounts, *needs.get("custom", {}).items()]:
            if not 0 <= amount < math.inf:
                raise InvalidError(f"Cannot take {amount} {name}: use a finite amount, 0 or more.")
            missing = math.floor(amount * 1000 + 0.5)
            for source in [one for one in usable if one["name"] == name and "scalar" in one]:
                free = math.floor(source["scalar"]["value"] * 1000 + 1e-6)
                if (part := min(missing, free)) > 0:
                    resources.append({**source, "scalar": {"value": part / 1000}})
                    source["scalar"] = {"value": (free - part) / 1000}
                    missing -= part
            if missing:
                return None
        ports = needs.get("ports", ())
        unused = (port for one in usable for span in _ports_of(one) for port in span if port not in ports)
        numbers = [port or next(unused, -1) for port in ports]
        for port in sorted(set(numbers)):
            owner = next((one for one in usable for span in _ports_of(one) if port in span), None)
            if owner is None:
                return None
            resources.append({**owner, "ranges": {"range": [{"begin": port, "end": port}]}})
            _remove_port(owner, port)
        if volume is not None:
            if not (found := [one for one in left if volume_of(one) == volume and accepts(one)]):
                return None
            resources.append(left.pop(left.index(found[0])))
        self._left = [one for one in left if one.get("scalar") != {"value": 0} and one.get("ranges") != {"range": []}]
        return Allocation(resources, numbers)


def _ports_of(resource: mesos.Resource) -> list[range]:
    spans = resource.get("ranges", {}).get("range", []) if resource["name"] == "ports" else []
    return [range(int(span["begin"]), int(span["end"]) + 1) for span in spans]


def _remove_port(resource: mesos.Resource, port: int) -> None:
    parts: list[range] = []
    for span in _ports_of(resource):
        parts += [range(span.start, port), range(port + 1, span.stop)] if port in span else [span]
    resource["ranges"] = {"range": [{"begin": part[0], "end": part[-1]} for part in parts if part]}


def is_reserved(resource: mesos.Resource) -> bool:
    return bool(resource.get("reservations")) or resource.get("role", "*") != "*"


def labels_of(resource: mesos.Resource) -> Labels:
    reservation = (resource.get("reservations") or [resource.get("reservation", {})])[-1]
    return {label["key"]: label.get("value", "") for label in reservation.get("labels", {}).get("labels", [])}


def volume_of(resource: mesos.Resource) -> str | None:
    return resource["disk"]["persistence"]["id"] if "persistence" in resource.get("disk", {}) else None


def with_reservations(resource: mesos.Resource, stack: list[mesos.ResourceReservationInfo]) -> mesos.Resource:
    """The master accepts `reservations` from every framework, but not together with the older fields."""
    fields = {key: value for key, value in resource.items() if key not in ("role", "reservation")}
    return cast(mesos.Resource, {**fields, "reservations": stack})


def scalars(amounts: Mapping[str, float]) -> list[mesos.Resource]:
    return [{"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in amounts.items()]


def command_task(
    task_id: str, command: str | Sequence[str], allocation: Allocation, /, **fields: Unpack[mesos.TaskOptions]
) -> mesos.TaskOptions:
    """Describe a task that runs a shell command, or a program with its arguments.

    `fields` are further fields of `TaskInfo`. Those in `command=` are added to the command.
    """
    fields["command"] = _to_command(command) | fields.get("command", {})
    return {"name": task_id, "task_id": {"value": task_id}, "resources": allocation.resources, **fields}


def executor_info(
    executor_id: str, command: str | Sequence[str], /, *, cpus: float = 0.1, mem: float = 128, **fields: Any
) -> mesos.ExecutorInfo:
    """Describe a custom executor for `Offer.take`. `fields` extend the `ExecutorInfo` as in `command_task`.

    The executor reads the bytes in `data=` from `Executor.subscription`. A string must be in base64.
    """
    if isinstance(fields.get("data"), bytes):
        fields["data"] = base64.b64encode(fields["data"]).decode()
    fields["command"] = _to_command(command) | fields.get("command", {})
    resources = scalars({"cpus": cpus, "mem": mem})
    return cast(mesos.ExecutorInfo, {"executor_id": {"value": executor_id}, "resources": resources, **fields})


def executor_task(
    task_id: str, data: bytes, allocation: Allocation, /, **fields: Unpack[mesos.TaskOptions]
) -> mesos.TaskOptions:
    """Describe a task for the executor of `allocation`, which receives `data`."""
    if allocation.executor is None:
        raise InvalidError(f"Cannot describe task {task_id}: its allocation has no executor. Use take(executor=...).")
    fields["executor"], fields["data"] = allocation.executor, base64.b64encode(data).decode()
    return {"name": task_id, "task_id": {"value": task_id}, "resources": allocation.resources, **fields}


def _to_command(command: str | Sequence[str]) -> mesos.CommandInfo:
    if isinstance(command, str):
        return {"value": command}
    return {"shell": False, "value": command[0], "arguments": list(command)}
