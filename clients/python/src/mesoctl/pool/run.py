"""The run whose tasks hold a pool's workers."""

from typing import TYPE_CHECKING

from .. import types
from ..lease import Lease

if TYPE_CHECKING:
    from ..client import Client

_LEASE = "60s"


class PoolRun:
    """Starts a run and renews its lease. `current` is the handle of the latest run."""

    def __init__(self, client: Client, job: types.RunDocument, *, has_lease: bool) -> None:
        self._client, self._job = client, job
        self.current = client.run(job, lease=_LEASE) if has_lease else client.run(job)
        self._lease = self._keep_alive() if has_lease else None

    def replace(self) -> None:
        """Start another run of the same job. Raises NotFoundError or ConflictError rather than undo its deletion."""
        self.close()
        name = self.current.report()["job"]
        version = self._client.api.get_job(name)["version"]
        # Another pool of the same name may have redefined the job, so the run brings its own definition.
        self.current = self._client.run({**self._job, "name": name}, keep_job=True, if_version=version, lease=_LEASE)
        self._lease = self._keep_alive()

    def close(self) -> None:
        """Stop renewing the lease."""
        if self._lease:
            self._lease.close()

    def _keep_alive(self) -> Lease:
        # The dispatcher learns of a lost lease from the run's report.
        return self._client.keep_alive("run", self.current.id, on_lost=lambda _: None)
