"""Finds the leading master and the services scheduler, and retries requests across failovers."""

import re
import time
import uuid
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode

from .errors import ConflictError, DeniedError, InvalidError, MesoctlError, OutcomeUnknownError, UnavailableError
from .settings import Settings, parse_address
from .transport import Response, Transport, TransportError

_RETRY_SECONDS = 0.25
_FIRST_ATTEMPT_SECONDS = 5.0
_TAKEOVER_CHECK_SECONDS = 2
_LEASE_GET = {"type": "LEASE_GET", "lease_get": {"namespace": "services", "name": "scheduler"}}

# The operator API of Mesos does not grow, so every other call belongs to the extension API.
_MESOS_CALLS = re.compile(
    r"GET_(HEALTH|FLAGS|VERSION|METRICS|STATE|AGENTS|FRAMEWORKS|EXECUTORS|OPERATIONS|TASKS|ROLES)"
    r"|GET_MASTER|[GS]ET_LOGGING_LEVEL|LIST_FILES|READ_FILE|(GET|UPDATE)_WEIGHTS|TEARDOWN"
    r"|(UN)?RESERVE_RESOURCES|(CREATE|DESTROY)_VOLUMES|(GROW|SHRINK)_VOLUME|MARK_AGENT_GONE"
    r"|GET_MAINTENANCE_STATUS|(GET|UPDATE)_MAINTENANCE_SCHEDULE|(START|STOP)_MAINTENANCE"
    r"|(DRAIN|DEACTIVATE|REACTIVATE)_AGENT|(GET|UPDATE|SET|REMOVE)_QUOTA"
)
_READ_CALLS = re.compile(
    r"(GET|LIST|READ)_\w+|LIST|FIND|WHY|WHOAMI|MEMBERS|CHECK|FRAMEWORK_CALLS|STORE_READ|LEASE_GET"
    r"|RESOLVE_IMAGE"
)


class Route(NamedTuple):
    """A route of the native API. `path` has its parameters in braces."""

    name: str
    method: str
    path: str
    is_change: bool = False


class Connection:
    """The route to one cluster. Thread-safe: a stale cached address costs only one attempt."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.transport = Transport(settings)
        self._masters = list(settings.masters)
        self._services: str | None = None
        self.was_reached = False

    def require_writable(self, operation: str) -> None:
        """Raise DeniedError in a read-only context."""
        if self.settings.readonly:
            raise DeniedError(f"Cannot send {operation}: the context is read-only. Use another.")

    def call(self, call: Mapping[str, Any], timeout: float | None = None) -> dict[str, Any]:
        """Send a call of the operator or extension API to the leader."""
        kind = str(call.get("type"))
        if kind in ("SUBSCRIBE", "STORE_WATCH"):
            raise InvalidError(f"Cannot send {kind} with call(): its response is a stream.")
        is_read = bool(_READ_CALLS.fullmatch(kind))
        if not is_read:
            self.require_writable(kind)
        path = "/api/v1" if _MESOS_CALLS.fullmatch(kind) else "/api/mesoctl/v1"
        return dict(self.send_to_leader(path, call, repeatable=is_read, timeout=timeout).json())

    def send_to_leader(
        self,
        path: str,
        call: Mapping[str, Any],
        *,
        repeatable: bool,
        timeout: float | None = None,
        headers: Mapping[str, str] | None = None,
        check: Callable[[], None] | None = None,
        stream: bool = False,
    ) -> Response:
        """Post a call. One that a master may have acted on is resent only if `repeatable`."""
        kind = str(call.get("type"))
        deadline = time.monotonic() + (timeout or self.settings.timeout)
        attempt_seconds = _FIRST_ATTEMPT_SECONDS if repeatable else self.settings.timeout
        failures: dict[str, MesoctlError] = {}
        while True:
            candidates, tried = list(self._masters), set()
            while candidates and (left := deadline - time.monotonic()) > 0:
                if (address := candidates.pop(0)) in tried:
                    continue
                tried.add(address)
                if check:
                    check()
                seconds = min(left, attempt_seconds)
                try:
                    response = self.transport.send(
                        address, "POST", path, call, timeout=seconds, headers=headers, check=check, stream=stream
                    )
                except TransportError as error:
                    self.try_last(address)
                    self.was_reached |= error.was_sent
                    if error.was_sent and not repeatable:
                        raise outcome_unknown(kind, error) from error
                    failures[address] = error
                    continue
                self.was_reached = True
                if response.status < 300:
                    self._masters = list(dict.fromkeys([address, *self._masters]))
                    return response
                failures[address] = response.error(kind)
                if response.status == 307:
                    candidates.insert(0, parse_address(response.headers.get("Location", "")))
                elif not isinstance(failures[address], UnavailableError):
                    raise failures[address]
            is_slow = any(isinstance(error.__cause__, TimeoutError) for error in failures.values())
            # If no master has ever responded, the configuration is probably wrong.
            if time.monotonic() + _RETRY_SECONDS >= deadline or not (self.was_reached or is_slow):
                raise _no_leader(list(failures.values()))
            attempt_seconds *= 2 if is_slow else 1
            time.sleep(_RETRY_SECONDS)

    def try_last(self, address: str) -> None:
        """Make later requests try the other masters first."""
        self._masters = sorted(self._masters, key=lambda master: master == address)

    def has_new_leader(self, address: str, master_id: str) -> bool:
        """Ask the other masters whether the leader at `address` has been replaced."""
        leaders = set()
        for other in set(self._masters) - {address}:
            with suppress(MesoctlError, KeyError, TypeError):
                report = self.transport.send(other, "GET", "/leader", timeout=1.5).json()
                leaders.add(report["leader"]["id"])
        return bool(leaders) and master_id not in leaders

    def request(
        self,
        route: Route,
        names: Mapping[str, Any],
        query: Mapping[str, Any],
        body: object,
        *,
        timeout: float | None = None,
        message: str | None = None,
    ) -> Response:
        """Send a request of the native API. `timeout` starts when its `wait` has passed."""
        headers = {}
        if route.is_change:
            self.require_writable(route.name)
            headers["Idempotency-Key"] = str(uuid.uuid4())
        if message:
            headers["Mesoctl-Message"] = " ".join(message.split()).encode().decode("latin-1")
        wait = _parse_wait(query.get("wait"))
        wait_until = time.monotonic() + wait
        deadline = wait_until + (timeout or self.settings.timeout)
        unknown: MesoctlError | None = None
        while True:
            target = _format_target(route, names, query)
            try:
                response = self._send_to_services(route.method, target, body, headers, deadline)
            except MesoctlError as failure:
                error, is_unknown = (failure, isinstance(failure, TransportError) and failure.was_sent)
            else:
                if response.status < 300:
                    return _require_body(route, response)
                error = self._missing_route(route, response) or response.error(route.name)
                is_unknown = response.status in (500, 504)
                # The scheduler has looked up the key, so no earlier attempt took effect.
                if response.status < 500 and "Mesoctl-Idempotency" in response.headers:
                    unknown = None
            if is_unknown and route.is_change:
                unknown = outcome_unknown(route.name, error)
            if not isinstance(error, UnavailableError | OutcomeUnknownError):
                raise unknown or error
            self._services = None
            if not self.was_reached or time.monotonic() + 2 * _RETRY_SECONDS >= deadline:
                raise unknown or error
            time.sleep(_RETRY_SECONDS)
            if wait:
                query = {**query, "wait": format_wait(wait_until - time.monotonic())}

    def _find_services(self, timeout: float) -> str:
        try:
            value = self.call(_LEASE_GET, timeout).get("lease", {}).get("value")
        except MesoctlError as error:
            # This call is always valid, so these statuses indicate wrong settings.
            status = error.details.get("status")
            if status == 404:
                raise InvalidError(f"{error}. Use the master's port, not the services port.") from error
            if status == 400 and not self.settings.ca_file:
                raise InvalidError(error.message, details=error.details, suggestions=["mesoctl login"]) from error
            raise
        if not value:
            raise UnavailableError(
                "Cannot manage apps and jobs: no services scheduler is running in this cluster.",
                suggestions=["mesoctl master start --services", "mesoctl dev --services"],
            )
        return parse_address(value.split(",")[0])

    def _send_to_services(
        self, method: str, target: str, body: object, headers: Mapping[str, str], deadline: float
    ) -> Response:
        address = self._services = self._services or self._find_services(_time_left(deadline))
        checked_at = time.monotonic()

        def check_takeover() -> None:
            """A frozen or partitioned scheduler does not close its connections."""
            nonlocal checked_at
            if time.monotonic() - checked_at >= _TAKEOVER_CHECK_SECONDS:
                with suppress(MesoctlError):
                    if self._find_services(_TAKEOVER_CHECK_SECONDS) != address:
                        raise ConnectionError("another services scheduler has taken over")
                checked_at = time.monotonic()

        return self.transport.send(
            address, method, target, body, headers=headers, timeout=_time_left(deadline), check=check_takeover
        )

    def _missing_route(self, route: Route, response: Response) -> MesoctlError | None:
        """Return an error if the cluster lacks the route itself, and not only the object."""
        if response.status not in (404, 405) or response.error(route.name).suggestions:
            return None

        def get(name: str) -> Response:
            return self.transport.send(response.address, "GET", f"/mesoctl/v2/{name}", timeout=10)

        with suppress(MesoctlError, KeyError):
            description = get("openapi.json")
            if description.status == 404:
                return unsupported(route.name, "before 0.3.0")
            if route.method.lower() not in description.json()["paths"].get(route.path, {}):
                return unsupported(route.name, get("info").json()["release"])
        return None


def unsupported(feature: str, release: str) -> ConflictError:
    """Return the error for a feature or route that the cluster lacks."""
    return ConflictError(
        f"The cluster (release {release}) does not support {feature}. Upgrade its daemons.",
        details={"feature": feature, "release": release},
    )


def outcome_unknown(operation: str, cause: Exception) -> OutcomeUnknownError:
    """Return the error for a change that got no response."""
    return OutcomeUnknownError(f"{operation} may or may not have taken effect: {cause}")


def format_wait(seconds: float) -> str:
    """Return a `wait` parameter, within the limit of the API."""
    return f"{round(min(max(seconds, 0), 60) * 1000)}ms"


def _parse_wait(wait: object) -> float:
    match = re.fullmatch(r"(\d+)(ms|s|m)", str(wait))
    return min(int(match[1]) * {"ms": 0.001, "s": 1, "m": 60}[match[2]], 60) if match else 0


def _time_left(deadline: float) -> float:
    return max(deadline - time.monotonic(), _RETRY_SECONDS)


def _format_target(route: Route, names: Mapping[str, Any], query: Mapping[str, Any]) -> str:
    if "" in names.values():
        raise InvalidError(f"Cannot send {route.name} with an empty name.")
    path = route.path.format_map({key: quote(str(name), safe="") for key, name in names.items()})
    values = {
        key: str(value).lower() if isinstance(value, bool) else value
        for key, value in query.items()
        if value is not None
    }
    return f"{path}?{urlencode(values)}" if values else path


def _require_body(route: Route, response: Response) -> Response:
    """A response that was too large to store is replayed without its body."""
    if not response.body and response.headers["Mesoctl-Idempotency"] == "replayed":
        raise OutcomeUnknownError(f"{route.name} took effect, but a failover lost its response.")
    return response


def _no_leader(failures: list[MesoctlError]) -> UnavailableError:
    codes = {failure.code for failure in failures}
    remedies = {
        "OVERLOADED": "send fewer requests",
        "NO_LEADER": "mesoctl master list",
        "TLS_UNKNOWN_CA": "mesoctl login",
    }
    code = next((code for code in remedies if code in codes), "NO_MASTER")
    return UnavailableError(
        f"Cannot reach a leading master: {'; '.join(map(str, failures))}",
        code=code,
        suggestions=[remedies.get(code, "set MESOCTL_MASTER, or start a cluster: mesoctl dev")],
    )
