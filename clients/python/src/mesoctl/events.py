"""The events that a scheduler yields."""

import base64
import threading
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Unpack, cast

from . import mesos
from .errors import ConflictError, InvalidError
from .offers import Allocation, Labels, Needs, RemainingResources, is_reserved, labels_of, volume_of, with_reservations
from .running_executors import RunningExecutors

_TERMINAL_STATES = {
    f"TASK_{name}"
    for name in ("FINISHED", "FAILED", "KILLED", "ERROR", "LOST", "DROPPED", "GONE", "GONE_BY_OPERATOR", "UNKNOWN")
}


@dataclass(frozen=True)
class Subscribed:
    """The framework has subscribed. A later process takes it over with `framework_id`."""

    framework_id: str
    """The id to store for a restart."""


@dataclass(frozen=True)
class Disconnected:
    """The subscription is lost, and all offers with it. The scheduler resubscribes by itself."""

    reason: str
    """A description for logs."""


class Offer(RemainingResources):
    """Resources of one agent. Requesting the next event answers it, unless it is held and has no launches.

    Only one thread at a time may divide an offer. The methods for reservations and volumes add an
    operation to the answer and its product to the offer, or return False if the resources are missing.
    """

    def __init__(
        self,
        info: mesos.Offer,
        send: Callable[[mesos.Call], object],
        launching: list[Offer],
        executors: RunningExecutors,
        owner: Callable[[], Any],
    ) -> None:
        super().__init__(info.get("resources", []))
        self.info = info
        """The master's message, with the agent's attributes and resources."""
        self.id = info["id"]["value"]
        """The offer's id, which a `Rescind` names."""
        self.agent_id = info["agent_id"]["value"]
        """The id of the agent that has the resources."""
        self.hostname = info["hostname"]
        """The agent's host name."""
        self._send, self._launching, self._executors, self._owner = send, launching, executors, owner
        self._executor_resources: dict[str, list[mesos.Resource] | None] = {}
        self._operations: list[mesos.OfferOperation] = []
        self._lock = threading.RLock()
        self._tasks: list[mesos.TaskInfo] = []
        self._is_held = self._is_answered = False

    def __repr__(self) -> str:
        return f"<mesoctl.Offer {self.id} of {self.hostname}>"

    def take(
        self,
        *,
        reservation: Labels | None = None,
        volume: str | None = None,
        executor: mesos.ExecutorInfo | None = None,
        **needs: Unpack[Needs],
    ) -> Allocation | None:
        """Like `RemainingResources.take`. It also takes the resources of `executor`, unless the agent runs it."""
        if executor is None:
            return super().take(reservation=reservation, volume=volume, **needs)
        name, wanted = executor["executor_id"]["value"], executor.get("resources", [])
        if any("scalar" not in one for one in wanted):
            raise InvalidError(f"Cannot take the resources of executor {name}: use only scalars. Give ports to tasks.")
        chosen, before = self._executor_resources, self._left
        if name not in chosen and executor["executor_id"] in self.info.get("executor_ids", []):
            chosen[name] = self._executors.find(self.info, name)
        amounts = {} if name in chosen else {one["name"]: one["scalar"]["value"] for one in wanted}
        own = super().take(reservation=reservation, custom=amounts)
        if own and (taken := super().take(reservation=reservation, volume=volume, **needs)):
            if name not in chosen:
                chosen[name] = own.resources if self._executors.add(self.agent_id, name, own.resources) else None
            if (resources := chosen[name]) is not None:
                return replace(taken, executor={**executor, "resources": resources})
        self._left = before
        return None

    def reserve(self, labels: Labels, **needs: Unpack[Needs]) -> bool:
        """Reserve unreserved resources for the offer's role. They outlast the framework until `unreserve`."""
        role = self.info.get("allocation_info", {}).get("role", "*")
        if role == "*" or not labels:
            raise InvalidError("Cannot reserve resources: pass at least one label, and use a role other than '*'.")
        reservation: mesos.ResourceReservationInfo = self._owner() | {"type": "DYNAMIC", "role": role}
        reservation["labels"] = {"labels": [{"key": key, "value": value} for key, value in labels.items()]}
        if not (taken := self._take(needs, lambda one: not is_reserved(one))):
            return False
        reserved = [with_reservations(one, [reservation]) for one in taken.resources]
        return self._convert({"type": "RESERVE", "reserve": {"resources": reserved}}, reserved)

    def unreserve(self, labels: Labels) -> bool:
        """Unreserve all remaining resources with these labels, except volumes."""
        if not labels:
            raise InvalidError("Cannot unreserve resources without labels. Pass the labels of the reservation.")
        reserved = [one for one in self._left if labels_of(one) == labels and volume_of(one) is None]
        self._left = [one for one in self._left if one not in reserved]
        freed = [with_reservations(one, one.get("reservations", [])[:-1]) for one in reserved]
        return self._convert({"type": "UNRESERVE", "unreserve": {"resources": reserved}}, freed)

    def create_volume(self, volume_id: str, path: str, size: float, *, reservation: Labels) -> bool:
        """Create a volume from `size` MB of reserved disk, unless the offer has it. `path` is in the sandbox."""
        if volume_id in map(volume_of, [*self.info.get("resources", []), *self._left]):
            return False

        def fits(one: mesos.Resource) -> bool:
            is_large = "scalar" in one and one["scalar"]["value"] >= size
            return is_large and is_reserved(one) and labels_of(one) == reservation

        disk: mesos.ResourceDiskInfo = {"persistence": self._owner() | {"id": volume_id}}
        disk["volume"] = {"container_path": path, "mode": "RW"}
        if not (taken := self._take({"disk": size}, fits)):
            return False
        taken.resources[:] = [{**one, "disk": disk} for one in taken.resources]
        return self._convert({"type": "CREATE", "create": {"volumes": taken.resources}}, taken.resources)

    def destroy_volume(self, volume_id: str) -> bool:
        """Delete a volume and its data. Its disk stays reserved."""
        if not (taken := self.take(volume=volume_id)):
            return False
        freed = taken.resources[0].copy()
        if source := freed.pop("disk").get("source"):
            freed["disk"] = {"source": source}
        return self._convert({"type": "DESTROY", "destroy": {"volumes": taken.resources}}, [freed])

    def launch(self, *tasks: mesos.TaskOptions | mesos.TaskInfo) -> None:
        """Add tasks to the answer, and fill in their agent id."""
        agent = {"agent_id": self.info["agent_id"]}
        with self._lock:
            self._make_due()
            self._tasks += [cast(mesos.TaskInfo, {**task, **agent}) for task in tasks]

    def hold(self) -> None:
        """Keep the offer until `launch`, `accept` or `decline`. No other framework can use it meanwhile."""
        self._is_held = True

    def accept(self, *operations: mesos.OfferOperation, refuse_seconds: float | None = None) -> None:
        """Send the queued operations, these, and the launches now. By default, the rest is offered again at once."""
        with self._lock:
            self._require_open()
            self._is_answered = True
        operations = (*self._operations, *operations)
        if self._tasks:
            operations += ({"type": "LAUNCH", "launch": {"task_infos": self._tasks}},)
        if refuse_seconds is None:
            refuse_seconds = 0 if operations else 5
        answer: mesos.CallDecline = {"offer_ids": [self.info["id"]], "filters": {"refuse_seconds": refuse_seconds}}
        if operations:
            self._send({"type": "ACCEPT", "accept": {**answer, "operations": list(operations)}})
        else:
            self._send({"type": "DECLINE", "decline": answer})

    def decline(self, seconds: float = 5) -> None:
        """Refuse the unused resources for this long, or until `revive`. Launches are still sent."""
        self.accept(refuse_seconds=seconds)

    def _convert(self, operation: mesos.OfferOperation, product: list[mesos.Resource]) -> bool:
        if product:
            with self._lock:
                self._make_due()
                self._operations.append(operation)
            self._add(product)
        return bool(product)

    def _make_due(self) -> None:
        self._require_open()
        if not (self._tasks or self._operations):
            self._launching.append(self)

    def _require_open(self) -> None:
        if self._is_answered:
            raise ConflictError(
                f"Cannot use offer {self.id}: it has been answered. Call hold() to keep an offer beyond the next event."
            )

    def _launches(self, task_id: str) -> bool:
        return any(task.get("task_id") == {"value": task_id} for task in self._tasks)

    def _answer_if_due(self) -> None:
        with self._lock:
            if not self._is_answered and (self._tasks or self._operations or not self._is_held):
                self.accept()


@dataclass(frozen=True)
class Update:
    """A task's status, which may arrive twice. Requesting the next event acknowledges it."""

    task_id: str
    """The id with which the task was launched."""
    state: mesos.TaskState
    """The new state, such as `"TASK_RUNNING"`."""
    status: mesos.TaskStatus
    """The whole status, with `message`, `reason`, and `agent_id` as `{"value": ...}`."""

    @property
    def data(self) -> bytes:
        """The data that a custom executor has attached, such as the task's result."""
        return base64.b64decode(self.status.get("data", ""))

    @property
    def is_terminal(self) -> bool:
        """Whether the task has terminated or is unknown to the cluster. An unreachable task may still return."""
        return self.state in _TERMINAL_STATES


@dataclass(frozen=True)
class Rescind:
    """An offer or an inverse offer is no longer valid."""

    offer_id: str
    """The `Offer.id`, or the id of the inverse offer."""
    is_inverse: bool = False
    """Whether `offer_id` names an inverse offer."""


@dataclass(frozen=True)
class InverseOffer:
    """A request to vacate an agent for maintenance. Answer it with `Scheduler.call`."""

    info: mesos.InverseOffer
    """The master's message, with the agent and the time of its unavailability."""


@dataclass(frozen=True)
class OperationUpdate:
    """The status of an operation that has an id. Requesting the next event acknowledges it."""

    status: mesos.OperationStatus
    """The operation's id, state and resulting resources."""


@dataclass(frozen=True)
class Message:
    """Data from an executor."""

    agent_id: str
    """The sender's agent. Pass it to `Scheduler.message` to reply."""
    executor_id: str
    """The sender's id."""
    data: bytes
    """The bytes that the executor passed to `Executor.message`."""


@dataclass(frozen=True)
class Failure:
    """An agent is lost or, with `executor_id`, an executor has exited with a wait `status`."""

    agent_id: str | None
    """The lost agent, or that of the executor."""
    executor_id: str | None
    """The executor that has exited, or None if the agent is lost."""
    status: int | None
    """The executor's status as `waitpid` reports it, if it is known."""


# A `type` statement would not work with isinstance.
SchedulerEvent = (
    Subscribed | Disconnected | Offer | Update | Rescind | InverseOffer | OperationUpdate | Message | Failure
)
"""An event of a `Scheduler`."""
