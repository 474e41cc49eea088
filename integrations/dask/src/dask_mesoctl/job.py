"""The leased job whose runs are the workers, and its secret."""

import base64
import logging
import secrets
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress

import mesoctl
from mesoctl.types import JobDocument, RunOptions

from .definition import secret_name

_LEASE = "60s"
_ORDINARY_PRIORITY = 50
# After a lease has expired, another session can take the job's name.
_SESSION_LABEL = "dask-mesoctl.session"
_log = logging.getLogger("dask_mesoctl")

TRANSIENT_ERRORS = (mesoctl.UnavailableError, mesoctl.OutcomeUnknownError)


class LeasedJob:
    """A job that exists from its construction until `delete`, unless a user deletes it. It is not thread-safe."""

    def __init__(
        self, client: mesoctl.Client, document: JobDocument, pem: str, on_error: Callable[[Exception], None]
    ) -> None:
        """Create the job. Another thread calls `on_error` if the account may no longer renew the lease."""
        self._client, self._pem, self._on_error = client, pem, on_error
        self._session_id = secrets.token_hex(8)
        self._document = document.copy()
        self._document["labels"] = {**document.get("labels", {}), _SESSION_LABEL: self._session_id}
        self._lease: mesoctl.Lease | None = None
        self._default_priority = _ORDINARY_PRIORITY
        self._has_priority = "priority" in document
        client.require("leases")
        self.name = self._create()
        try:
            self._attach()
        except BaseException:
            self.delete()
            raise

    def restore(self) -> bool:
        """Create the job again if its lease has expired, and return whether it had. Raise if it is lost for good."""
        try:
            # `mesoctl job priority` can add the key.
            self._has_priority = "priority" in self._read().get("definition", {})
        except mesoctl.NotFoundError as error:
            if not error.details.get("lease_expired"):
                raise mesoctl.NotFoundError(self._describe_deletion()) from error
            _log.warning(
                "The lease of job %s expired, because this program was suspended, held the interpreter lock or could "
                "not reach the masters. Its workers are lost, and new ones are starting.",
                self.name,
            )
            self._stop_renewing()
            self._recreate(has_job=False)
            return True
        if not self._lease:  # An outage has interrupted the previous attempt.
            self._recreate(has_job=True)
        return False

    def exists(self) -> bool:
        """Return whether the name still belongs to this session's job."""
        try:
            self._read()
        except mesoctl.NotFoundError:
            return False
        return True

    def can_avoid_hosts(self) -> bool:
        return "avoid-hosts" in self._client.api.get_info()["features"]

    def submit(self, env: Mapping[str, str], avoided_hosts: Collection[str]) -> mesoctl.Run:
        """Start a run. Unless the job has a priority, the run has that of an ordinary run in its role."""
        options: RunOptions = {"env": env}
        if avoided_hosts:
            options["avoid_hosts"] = sorted(avoided_hosts)
        if self._has_priority:
            return self._client.run(self.name, **options)
        # The default of a preemptible run is lower, and an explicit priority above the role's maximum is rejected.
        # An account cannot read the maximums of parent roles, so this finds the highest one that is accepted.
        options["priority"] = self._default_priority
        while True:
            try:
                return self._client.run(self.name, **options)
            except mesoctl.InvalidError:
                if options["priority"] == 1:
                    raise
                options["priority"] = self._default_priority = options["priority"] - 1

    def delete(self) -> None:
        self._stop_renewing()
        try:
            with suppress(mesoctl.NotFoundError):
                self._client.api.delete_job(self.name, if_version=self._read()["version"])
        except mesoctl.MesoctlError as error:
            _log.warning("Cannot delete job %s, which remains until its lease expires: %s", self.name, error)

    def _create(self) -> str:
        # The job comes first, because its lease also covers the secret.
        return self._client.apply(self._document, lease=_LEASE, allow_missing_secrets=True).changes[0]["name"]

    def _attach(self) -> None:
        """Store the key as a private secret of the job, and start renewing the lease."""
        secret = {"name": secret_name(self._document["name"]), "value": base64.b64encode(self._pem.encode()).decode()}
        owner = {"job": self.name, "roles": [self._read()["role"]]}
        self._client.call({"type": "SET_SECRET", "set_secret": secret | owner})
        self._lease = self._client.keep_alive("job", self.name, on_lost=self._on_lease_lost)

    def _recreate(self, *, has_job: bool) -> None:
        try:
            if not has_job:
                self._create()
            self._attach()
        except TRANSIENT_ERRORS:
            raise
        except mesoctl.MesoctlError as error:
            message = f"Cannot create job {self.name} again after its lease expired: {error}"
            raise type(error)(message, code=error.code, details=error.details) from error

    def _read(self) -> mesoctl.types.Job:
        job = self._client.api.get_job(self.name)
        if job["labels"].get(_SESSION_LABEL) != self._session_id:
            self._stop_renewing()
            raise mesoctl.NotFoundError(f"Another job has the name {self.name}.")
        return job

    def _describe_deletion(self) -> str:
        return (
            f"Job {self.name} was deleted, so its Dask workers are gone. Either a user deleted it, or its lease expired "
            "and the cluster has no record of that. Create a new MesoctlCluster."
        )

    def _stop_renewing(self) -> None:
        lease, self._lease = self._lease, None
        if lease:
            lease.close()

    def _on_lease_lost(self, error: mesoctl.MesoctlError) -> None:
        if isinstance(error, mesoctl.DeniedError):  # Otherwise, `restore` finds out what has become of the job.
            self._on_error(error)
