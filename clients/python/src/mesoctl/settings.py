"""Decides which cluster to use, and with which credentials."""

import json
import os
import shutil
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from .errors import InvalidError

StrPath = str | os.PathLike[str]


@dataclass(frozen=True)
class Settings:
    """The effective configuration. Connections use TLS if there is a `ca_file`."""

    masters: Sequence[str]
    ca_file: Path | None = None
    token_file: Path | None = None
    token: str | None = field(default=None, repr=False)
    readonly: bool = False
    timeout: float = 60


def parse_address(text: str) -> str:
    """Return HOST:PORT for a host, an address or a URL."""
    try:
        url = urlsplit(text.strip() if "//" in text else f"//{text.strip()}")
        host, port = url.hostname, url.port or 5050
    except ValueError:
        host = None
    if not host or " " in host or url.scheme not in ("", "http", "https"):
        raise InvalidError(f"Invalid address {text!r}. Write HOST:PORT or [IPV6]:PORT.")
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def resolve_settings(
    masters: str | Sequence[str] | None,
    *,
    ca_file: StrPath | None,
    token: str | None,
    token_file: StrPath | None,
    context: str | None,
    timeout: float,
) -> Settings:
    """Complete the arguments of `connect` from the environment, and then from the context."""
    if token and token_file:
        raise InvalidError("Cannot connect with both token and token_file. Pass only one.")
    given = {"masters": masters, "ca_file": ca_file, "token": token, "token_file": token_file, "context": context}
    for name, value in given.items():
        if value is not None and _is_empty(value):
            raise InvalidError(f"Cannot connect: {name} is empty. Pass a value, or None for the default.")
    if not masters and not context:
        masters = os.environ.get("MESOCTL_MASTER")
    addresses = masters.replace(",", " ").split() if isinstance(masters, str) else masters or []
    ca_file = ca_file or os.environ.get("MESOCTL_CA_FILE")
    token_file = None if token else token_file or os.environ.get("MESOCTL_TOKEN_FILE")
    is_complete = addresses and ca_file and (token or token_file)
    saved = _show_context(context, addresses) if context or not is_complete else {}
    ca_file = ca_file or saved.get("ca_file")
    if not token:
        token_file = token_file or saved.get("token_file")
    if not ca_file and (token or token_file or any(a.startswith("https:") for a in addresses)):
        raise InvalidError(
            "Cannot connect: a token or an https address needs the cluster's CA certificate. "
            "Pass ca_file, set MESOCTL_CA_FILE or run mesoctl login.",
            code="TLS_REQUIRED",
        )
    if not (context and addresses):
        addresses = saved.get("masters") or addresses or ["127.0.0.1"]
    return Settings(
        masters=[parse_address(address) for address in addresses],
        ca_file=Path(ca_file).expanduser().absolute() if ca_file else None,
        token_file=Path(token_file).expanduser().absolute() if token_file else None,
        token=token,
        readonly=saved.get("readonly", False),
        timeout=timeout,
    )


def _is_empty(value: object) -> bool:
    return isinstance(value, Sequence) and not "".join(value).replace(",", "").strip()


def _show_context(context: str | None, masters: Sequence[str]) -> dict[str, Any]:
    env = dict(os.environ)
    env.pop("MESOCTL_MASTER", None)
    if context:
        env["MESOCTL_CONTEXT"] = context
    elif masters:
        env["MESOCTL_MASTER"] = ",".join(masters)
        env.pop("MESOCTL_CONTEXT", None)
    program = shutil.which("mesoctl")
    if program is None:
        if name := env.get("MESOCTL_CONTEXT"):
            raise InvalidError(f"Cannot read context {name!r}: add the mesoctl command to PATH.")
        return {}
    command = [program, "context", "show", "--json"]
    suggestions: list[str] = []
    try:
        done = subprocess.run(command, env=env, input="", capture_output=True, text=True, timeout=60)
        if done.returncode == 0:
            return dict(json.loads(done.stdout)["connection"])
        cause = (done.stderr or done.stdout).strip()
        with suppress(KeyError, TypeError, ValueError):
            error = json.loads(cause)["error"]
            cause, suggestions = error["message"], error.get("try", [])
    except (OSError, subprocess.TimeoutExpired) as error:
        cause = str(error)
    except KeyError, ValueError:
        cause = "it reports no connection. Upgrade the command to 0.3.0 or later."
    raise InvalidError(f"Cannot find the cluster with `mesoctl context show`: {cause}", suggestions=suggestions)
