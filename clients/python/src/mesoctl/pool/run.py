"""The run whose tasks hold a pool's workers."""

from .. import types
from ..connection import Connection
from ..generated.api import Api
from ..handles import submit_run
from ..lease import Lease

_LEASE = "60s"


class PoolRun:
    """Starts a run and renews its lease. `current` is the handle of the latest run."""

    def __init__(self, connection: Connection, job: types.RunDocument, *, has_lease: bool) -> None:
        self._connection, self._job = connection, job
        self.current = submit_run(connection, job, lease=_LEASE) if has_lease else submit_run(connection, job)
        self._lease = self._keep_alive() if has_lease else None

    def replace(self) -> None:
        """Start another run of the same job. Raises NotFoundError or ConflictError rather than undo its deletion."""
        self.close()
        name = self.current.report()["job"]
        version = Api(self._connection.request).get_job(name)["version"]
        # Another pool of the same name may have redefined the job, so the run brings its own definition.
        job: types.RunDocument = {**self._job, "name": name}
        self.current = submit_run(self._connection, job, keep_job=True, if_version=version, lease=_LEASE)
        self._lease = self._keep_alive()

    def close(self) -> None:
        """Stop renewing the lease."""
        if self._lease:
            self._lease.close()

    def _keep_alive(self) -> Lease:
        # The dispatcher learns of a lost lease from the run's report.
        return Lease(self._connection, "run", self.current.id, on_lost=lambda _: None)
