"""Remembers a framework's kills, because the master drops a KILL while it does not know the task to be live."""

from . import events, mesos

# A kill of a task that has long ended is also answered with TASK_LOST, so these entries need a limit.
_MAX_LOST = 10_000


class PendingKills:
    """The kills whose tasks may still run. That includes lost tasks, whose agents can return."""

    def __init__(self) -> None:
        self._policies: dict[str, mesos.KillPolicy | None] = {}
        self.lost: dict[str, None] = {}
        """The ids of the tasks that were last reported as lost or unknown, oldest first."""

    def add(self, task_id: str, policy: mesos.KillPolicy | None) -> None:
        self.lost.pop(task_id, None)
        self._policies[task_id] = policy

    def forget(self, task_id: str) -> None:
        self.lost.pop(task_id, None)
        self._policies.pop(task_id, None)

    def policy_of(self, task_id: str) -> mesos.KillPolicy | None:
        return self._policies[task_id]

    def on_update(self, update: events.Update, *, was_unconfirmed: bool) -> bool:
        """Return whether to repeat the task's KILL.

        The master reports a task that it has found again with an update of its own, which has no uuid. The executor's
        updates are no reason to repeat a kill, because an executor may answer each KILL with one.
        """
        if update.task_id not in self._policies:
            return False
        self.lost.pop(update.task_id, None)
        if update.state in ("TASK_LOST", "TASK_UNKNOWN"):
            self.lost[update.task_id] = None
            if len(self.lost) > _MAX_LOST:
                self.forget(next(iter(self.lost)))
        elif update.is_terminal:
            self.forget(update.task_id)
        is_live = not update.is_terminal and update.state != "TASK_UNREACHABLE"
        return is_live and (was_unconfirmed or "uuid" not in update.status)
