"""Decides when and where to try again after workers have failed to start."""

import math
import time
from dataclasses import dataclass

_FIRST_AVOIDANCE_SECONDS = 60
_MAX_AVOIDED_HOSTS = 100  # The limit of the API.
_MAX_DELAY_SECONDS = 60


@dataclass
class _Avoidance:
    seconds: float
    until: float


class FailedStarts:
    """The failures since a worker last connected, and the hosts on which workers have failed."""

    def __init__(self) -> None:
        self.count = 0
        """The number of consecutive attempts that have failed. Workers that were submitted together are one attempt."""
        self._failed_at = -math.inf
        self._hosts: dict[str, _Avoidance] = {}

    def record(self, *, is_new_attempt: bool, host: str | None) -> None:
        """Record a failure, and avoid `host` if it is given. Each time that a host fails again doubles its period."""
        now = time.monotonic()
        known = self._hosts.get(host) if host else None
        if not known and len(self._hosts) == _MAX_AVOIDED_HOSTS:
            host = None
        # A second failure on a host says nothing about the other hosts.
        if is_new_attempt and not known:
            self.count += 1
            self._failed_at = now
        if host and (not known or known.until <= now):
            seconds = 2 * known.seconds if known else _FIRST_AVOIDANCE_SECONDS
            self._hosts[host] = _Avoidance(seconds, now + seconds)

    def forget_hosts(self) -> None:
        self._hosts.clear()

    def avoided_hosts(self) -> frozenset[str]:
        now = time.monotonic()
        return frozenset(host for host, one in self._hosts.items() if one.until > now)

    def is_delaying(self) -> bool:
        """Return whether new workers must wait. The delay starts at one second, and doubles with each attempt."""
        return time.monotonic() < self._failed_at + min(2**self.count // 2, _MAX_DELAY_SECONDS)
