"""Remembers the resources of a framework's executors, because every launch must repeat them exactly."""

from contextlib import suppress

from . import mesos
from .connection import Connection
from .errors import UnavailableError
from .offers import with_reservations


class RunningExecutors:
    """The resources of each executor, by agent id and executor id."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._agents: dict[str, dict[str, list[mesos.Resource]]] = {}

    def find(self, offer: mesos.Offer, executor_id: str) -> list[mesos.Resource] | None:
        """Return the resources of an executor that the offer lists. Ask the master if another process launched it."""
        known = self._agents.setdefault(offer["agent_id"]["value"], {})
        if executor_id not in known:
            with suppress(UnavailableError):
                for one in self._connection.call({"type": "GET_EXECUTORS"})["get_executors"].get("executors", []):
                    if (info := one["executor_info"]).get("framework_id") == offer["framework_id"]:
                        resources = [*map(_in_one_format, info.get("resources", []))]
                        self._agents.setdefault(one["agent_id"]["value"], {})[info["executor_id"]["value"]] = resources
        return known.get(executor_id)

    def add(self, agent_id: str, executor_id: str, resources: list[mesos.Resource]) -> bool:
        """Return False if an earlier offer chose other resources. The next offer shows whether that launch happened."""
        is_same = self._agents.setdefault(agent_id, {}).setdefault(executor_id, resources) == resources
        if not is_same:
            self.forget(agent_id, executor_id)
        return is_same

    def forget(self, agent_id: str, executor_id: str | None) -> None:
        """Forget one executor, or all of an agent."""
        if executor_id is None:
            self._agents.pop(agent_id, None)
        else:
            self._agents.get(agent_id, {}).pop(executor_id, None)


def _in_one_format(resource: mesos.Resource) -> mesos.Resource:
    return with_reservations(resource, resource["reservations"]) if resource.get("reservations") else resource
