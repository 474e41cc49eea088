"""The exceptions of this library."""

from collections.abc import Mapping, Sequence
from typing import Any

from .types import FieldError, Verdict


class MesoctlError(Exception):
    """The base of all errors. Decide by the class or by `code`, never by `message`."""

    code = "PROTOCOL"
    """A stable name of the cause, such as `NOT_FOUND`. Each class has a default."""

    def __init__(
        self,
        message: str,
        *,
        code: str | None = None,
        details: Mapping[str, Any] | None = None,
        suggestions: Sequence[str] = (),
    ) -> None:
        super().__init__(message)
        self.message = message
        """A description for people, whose wording can change."""
        self.code = code or self.code
        self.details = dict(details or {})
        """Further data, depending on `code`."""
        self.suggestions = list(suggestions)
        """Possible remedies, usually commands."""
        for suggestion in suggestions:
            self.add_note(f"Try: {suggestion}")

    @property
    def fields(self) -> list[FieldError]:
        """The invalid values of the request, each with its path."""
        return list(self.details.get("fields", ()))


class NotFoundError(MesoctlError):
    """The object does not exist, or the account may not see it."""

    code = "NOT_FOUND"


class ConflictError(MesoctlError):
    """The request is not possible in the current state."""

    code = "REFUSED"


class DeniedError(MesoctlError):
    """The credentials are missing or invalid, or do not permit the request."""

    code = "NOT_ALLOWED"


class InvalidError(MesoctlError, ValueError):
    """The request or the configuration is invalid."""

    code = "BAD_INPUT"


class UnavailableError(MesoctlError):
    """The cluster could not serve the request in time. Nothing was changed."""

    code = "NO_LEADER"


class OutcomeUnknownError(MesoctlError):
    """The change may or may not have taken effect. Check the state before repeating it."""

    code = "OUTCOME_UNKNOWN"


class WaitTimeoutError(MesoctlError, TimeoutError):
    """A wait has timed out. The change or run continues."""

    code = "TIMEOUT"


class VerdictError(MesoctlError):
    """A change or a run has failed. `verdict` gives the cause."""

    code = "TASK_FAILED"

    def __init__(self, verdict: Verdict) -> None:
        super().__init__(verdict["message"], suggestions=verdict["try"])
        self.verdict = verdict
        """The state, code and message of the failure."""

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.verdict,)


class WorkerLost(MesoctlError):
    """A pool's worker crashed or was disconnected during the call, which may have taken effect."""

    code = "CONNECTION_LOST"


class RemoteError(MesoctlError):
    """The traceback of an exception in a pool's worker. It is that exception's cause, or replaces an unpicklable one."""

    code = "TASK_FAILED"
