"""HTTP and TLS to one address, directly or through a master. It follows no redirect and repeats no request."""

import io
import json
import os
import selectors
import socket
import ssl
import threading
import time
import weakref
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from email.message import Message
from functools import partial
from http.client import HTTPConnection, HTTPException, HTTPResponse
from pathlib import Path
from typing import Any, cast

from . import errors
from .generated import VERSION
from .settings import Settings

MASTER_NAME = "master.mesoctl.internal"
_AGENT_NAME = "agent.mesoctl.internal"
_CONNECT_SECONDS = 4
_DIRECT_SECONDS = 1  # After this time without a connection, a master is asked to relay.
_CHECK_SECONDS = 0.25
_MAX_IDLE_CONNECTIONS = 8
_MAX_IDLE_SECONDS = 30  # Masters close an idle connection after 120 s, and most load balancers after 60 s.
_MAX_RECORD_BYTES = 256 * 2**20

_ERROR_OF_STATUS: dict[int, type[errors.MesoctlError]] = {
    **dict.fromkeys((400, 405, 413, 422), errors.InvalidError),
    **dict.fromkeys((401, 403), errors.DeniedError),
    **dict.fromkeys((307, 429, 502, 503), errors.UnavailableError),
    404: errors.NotFoundError,
    409: errors.ConflictError,
    504: errors.OutcomeUnknownError,
}
_CODE_OF_STATUS = {401: "NOT_AUTHENTICATED", 429: "OVERLOADED", 500: "INTERNAL"}


class TransportError(errors.UnavailableError):
    """A request got no response. If `was_sent` is true, the server may have acted on it."""

    code = "CONNECTION_LOST"
    was_sent = False


class SocketReader(io.RawIOBase):
    """Reads a socket, and calls `check` while it is silent. `check` raises OSError to give up."""

    def __init__(self, sock: socket.socket, timeout: float, check: Callable[[], None] | None):
        self.socket, self.timeout, self.check = sock, timeout, check
        self.waiting_since = time.monotonic()
        sock.settimeout(_CHECK_SECONDS)

    def makefile(self, _mode: str) -> io.BufferedReader:
        """Stand in for the socket of an `HTTPResponse`, whose own file breaks at a timeout."""
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        self.waiting_since = time.monotonic()
        while True:
            try:
                return self.socket.recv_into(buffer)
            except TimeoutError:
                if time.monotonic() - self.waiting_since >= self.timeout:
                    raise
            if self.check:
                self.check()


@dataclass(frozen=True)
class Stream:
    """An open response body in the RecordIO format."""

    body: HTTPResponse
    reader: SocketReader

    def __iter__(self) -> Iterator[Any]:
        """Yield each JSON record. Raises OSError, HTTPException or ValueError if it breaks."""
        while line := self.body.readline(32):
            if not 0 <= int(line) <= _MAX_RECORD_BYTES:
                raise ValueError(f"invalid record length {int(line)}")
            yield json.loads(self.body.read(int(line)))

    def interrupt(self) -> None:
        """End the iteration from another thread."""
        with suppress(OSError):
            # The override in SSLSocket would remove the TLS layer under the reading thread.
            socket.socket.shutdown(self.reader.socket, socket.SHUT_RDWR)

    def close(self) -> None:
        self.body.close()
        self.reader.socket.close()


@dataclass(frozen=True)
class Response:
    """An HTTP response. The names in `headers` are case-insensitive."""

    address: str
    status: int
    headers: Message
    body: bytes = field(repr=False)
    stream: Stream | None = None

    def json(self) -> Any:
        """Parse the body. An empty one gives an empty dictionary."""
        try:
            return json.loads(self.body or b"{}")
        except ValueError as cause:
            raise errors.MesoctlError(f"{self.address} sent invalid JSON: {cause}") from cause

    def error(self, operation: str) -> errors.MesoctlError:
        """Convert an error response, which is JSON in the native API and otherwise text."""
        kind = _ERROR_OF_STATUS.get(self.status, errors.MesoctlError)
        details = {"status": self.status, "address": self.address}
        login = ["mesoctl login"] if self.status == 401 else []
        try:
            error = json.loads(self.body)["error"]
            details |= error["details"]
            return kind(error["message"], code=error["code"], details=details, suggestions=error["try"] or login)
        except ValueError, KeyError, TypeError:
            reason = self.body[:1000].decode(errors="replace").strip() or f"HTTP {self.status}"
            return kind(
                f"{operation} failed at {self.address}: {reason}",
                code=_CODE_OF_STATUS.get(self.status),
                details=details,
                suggestions=login,
            )


class Transport:
    """Sends authenticated requests to masters, and reuses their connections. Thread-safe.

    A configured master relays the requests to an address that has never been reached directly.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._tls: tuple[str, ssl.SSLContext] | None = None
        self._files: dict[Path, str] = {}
        self._lock = threading.RLock()
        self._idle: dict[HTTPConnection, tuple[object, float]] = {}
        self._gateway: str | None = None
        self._is_relayed: dict[str, bool] = {}
        weakref.finalize(self, _close_all, self._idle)

    def close(self) -> None:
        """Close the idle connections."""
        with self._lock:
            _close_all(self._idle)

    def open(self, address: str, timeout: float, server_name: str = MASTER_NAME) -> HTTPConnection:
        """Connect without credentials. In a secured cluster, verify `server_name`."""
        context = self._tls_context()
        http = HTTPConnection(address, timeout=timeout)
        http.auto_open = 0  # An automatic reconnection would be in plaintext.
        http.connect()
        if context:
            http.sock = context.wrap_socket(http.sock, server_hostname=server_name)
        return http

    def send(
        self,
        address: str,
        method: str,
        path: str,
        body: object = None,
        *,
        timeout: float,
        headers: Mapping[str, str] | None = None,
        check: Callable[[], None] | None = None,
        stream: bool = False,
    ) -> Response:
        """Send one request. With `stream`, the body of a 200 response stays open."""
        send = partial(self._send, method=method, body=body, timeout=timeout, check=check, stream=stream)
        direct = partial(send, address, path, headers or {})
        gateway = self._gateway
        if gateway is None or self._is_relayed.get(address) is False:
            return direct()
        if address not in self._is_relayed:
            try:
                return direct(connect_seconds=_DIRECT_SECONDS)
            except TransportError as error:
                if error.was_sent:
                    raise
        return self._relay(address, path, headers or {}, partial(send, gateway)) or direct()

    def post_to_agent(
        self, address: str, body: str | None, headers: Mapping[str, str], timeout: float
    ) -> HTTPConnection:
        """Start a call on a connection of its own. `Authorization` in `headers` is for the agent."""
        http, path, gateway = None, "/api/v1", self._gateway
        if gateway and address not in self._is_relayed:
            with suppress(OSError):
                http = self.open(address, _DIRECT_SECONDS, _AGENT_NAME)
                self._is_relayed[address] = False
        probe = partial(self._send, gateway or address, method="GET", timeout=timeout)
        if gateway and self._is_relayed.get(address, True) and self._relay(address, "/health", {}, probe):
            renamed = {"Authorization": "Mesoctl-Agent-Authorization"}
            headers = {renamed.get(name, name): value for name, value in headers.items()}
            headers = {**self._headers(), **headers, "Mesoctl-Relay-To": address + path}
            http, path = self.open(gateway, timeout), "/relay"
        http = http or self.open(address, timeout, _AGENT_NAME)
        with ExitStack() as cleanup:
            cleanup.callback(http.close)
            http.request("POST", path, body, headers)
            cleanup.pop_all()
        return http

    def _relay(
        self, address: str, path: str, headers: Mapping[str, str], send: Callable[..., Response]
    ) -> Response | None:
        """Use `send` to reach the gateway. Returns None if that is too old or does not relay to the address."""
        try:
            response = send("/relay", {**headers, "Mesoctl-Relay-To": address + path})
            outcome = response.headers["Mesoctl-Relay"]
            if outcome == "forwarded" or response.status in (401, 429):
                self._is_relayed[address] = True
                return replace(response, address=address)
            if response.status in (403, 404):
                self._is_relayed.pop(address, None)
                return None
            error = TransportError(f"{address}: {response.error('the relay')}")
            error.was_sent = outcome is None  # A proxy in front of the master may have passed the request on.
            raise error
        except TransportError:
            self._is_relayed.pop(address, None)
            raise

    def _send(
        self,
        address: str,
        path: str,
        headers: Mapping[str, str],
        *,
        method: str,
        timeout: float,
        body: object = None,
        check: Callable[[], None] | None = None,
        stream: bool = False,
        connect_seconds: float = _CONNECT_SECONDS,
    ) -> Response:
        data = None if body is None else json.dumps(body, default=_to_json).encode()
        headers = {**self._headers(), **headers}
        # A forked process must not share connections, and a changed CA must verify them again.
        key = (address, os.getpid(), self._tls_context())
        http = self._take_idle(key)
        try:
            with ExitStack() as cleanup:
                http = http or self.open(address, min(timeout, connect_seconds))
                self._is_relayed[address] = False
                cleanup.callback(http.close)
                sock = http.sock
                sock.settimeout(timeout)
                http.request(method, path, data, headers)
                reader = SocketReader(sock, timeout, check)
                raw = cleanup.enter_context(HTTPResponse(cast(socket.socket, reader)))
                raw.begin()
                if address in self._settings.masters and raw.status != 503:
                    self._gateway = address
                if stream and raw.status == 200:
                    cleanup.pop_all()
                    return Response(address, raw.status, raw.headers, b"", Stream(raw, reader))
                response = Response(address, raw.status, raw.headers, raw.read())
                if not raw.will_close:
                    # Closing without the socket only resets the state for the next request.
                    http.sock = None
                    cleanup.close()
                    http.sock = sock
                    self._put_idle(http, key)
                return response
        except (OSError, HTTPException) as cause:
            if address == self._gateway:
                self._gateway = None
            code = "TLS_UNKNOWN_CA" if isinstance(cause, ssl.SSLCertVerificationError) else None
            error = TransportError(f"{address}: {cause}", code=code)
            error.was_sent = http is not None
            raise error from cause

    def _take_idle(self, key: object) -> HTTPConnection | None:
        with self._lock:
            for http in [http for http, (other, _) in self._idle.items() if other == key]:
                _, idle_since = self._idle.pop(http)
                with selectors.DefaultSelector() as selector:
                    selector.register(http.sock, selectors.EVENT_READ)
                    if time.time() - idle_since <= _MAX_IDLE_SECONDS and not selector.select(0):
                        return http
                http.close()  # An idle connection is readable if the server has closed it.
        return None

    def _put_idle(self, http: HTTPConnection, key: object) -> None:
        with self._lock:
            self._idle[http] = (key, time.time())
            if len(self._idle) > _MAX_IDLE_CONNECTIONS:
                oldest = next(iter(self._idle))
                del self._idle[oldest]
                oldest.close()

    def read_token(self) -> str:
        """Return the current token, or an empty string."""
        path = self._settings.token_file
        return (self._read_file(path, "token") if path else self._settings.token or "").strip()

    def _headers(self) -> dict[str, str]:
        headers = dict.fromkeys(("Accept", "Content-Type"), "application/json")
        headers["User-Agent"] = f"mesoctl-python/{VERSION}"
        token = self.read_token()
        # The error of http.client for an invalid header would contain the token.
        if not (token.isascii() and token.isprintable()):
            raise errors.InvalidError("Cannot send the token: it must be one line of ASCII text.")
        if token and self._settings.ca_file:
            headers["Authorization"] = f"Bearer {token}"
        return headers

    def _read_file(self, path: Path, kind: str) -> str:
        """Return the file's text. While it is being rewritten, return the previous text."""
        try:
            self._files[path] = path.read_text("latin-1") or self._files.get(path, "")
        except OSError as cause:
            if path not in self._files:
                raise errors.InvalidError(f"Cannot read the {kind} file: {cause}") from cause
        return self._files[path]

    def _tls_context(self) -> ssl.SSLContext | None:
        path = self._settings.ca_file
        if path is None:
            return None
        pem = self._read_file(path, "CA")
        if self._tls is None or self._tls[0] != pem:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.hostname_checks_common_name = False
            try:
                context.load_verify_locations(path)
            except OSError as cause:
                raise errors.InvalidError(f"Cannot load the CA file {path}: {cause}") from cause
            self._tls = pem, context
        return self._tls[1]


def _to_json(value: object) -> object:
    if isinstance(value, Mapping):
        return dict(value)
    raise TypeError(f"Cannot send a value of type {type(value).__name__} as JSON")


def _close_all(connections: dict[HTTPConnection, tuple[object, float]]) -> None:
    while connections:
        connections.popitem()[0].close()
