"""The program of a worker. It is sent with the job, so agents and images need Dask but not this package."""

import asyncio
import json
import os
import signal
import ssl
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from distributed.comm.addressing import get_address_host, unparse_host_port
from distributed.security import Security
from distributed.utils import get_ip
from distributed.worker import Worker


def _clearing_errors(operation: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a TLS operation so that it empties OpenSSL's error queue if a system call fails."""

    def wrapper(*args: Any, **options: Any) -> Any:
        try:
            return operation(*args, **options)
        except ssl.SSLError:
            raise  # Python has emptied the queue.
        except OSError:
            # Python does not expose ERR_clear_error, but calls it when it rejects a cipher list.
            with suppress(ssl.SSLError):
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("")
            raise

    return wrapper


class _IsolatedSocket(ssl.SSLSocket):
    send = _clearing_errors(ssl.SSLSocket.send)
    # These also write: OpenSSL sends an alert after an unexpected EOF. `recv` and `recv_into` call `read`.
    read = _clearing_errors(ssl.SSLSocket.read)
    do_handshake = _clearing_errors(ssl.SSLSocket.do_handshake)


class IsolatedSecurity(Security):
    """TLS settings with which a dead peer affects only its own connection. The scheduler and clients use them too.

    Python leaves the error of a write to a dead peer in OpenSSL's error queue, which belongs to the thread. The next
    read that has to wait then raises that error on a healthy connection. See CPython issue 148594.
    """

    def get_connection_args(self, role: str) -> dict[str, Any]:
        return _with_isolated_sockets(super().get_connection_args(role))

    def get_listen_args(self, role: str) -> dict[str, Any]:
        return _with_isolated_sockets(super().get_listen_args(role))


def _with_isolated_sockets(args: dict[str, Any]) -> dict[str, Any]:
    if context := args["ssl_context"]:  # A role without a certificate has no context.
        context.sslsocket_class = _IsolatedSocket
    return args


class RunWorker(Worker):
    async def close(self, **options: Any) -> Any:  # type: ignore[override]
        """Close without waiting for running tasks, whose results would be discarded."""
        return await super().close(**{**options, "executor_wait": False})

    async def retire(self) -> None:
        """Move the results to other workers, and close."""
        with suppress(OSError):
            await self.scheduler.retire_workers(workers=[self.address], remove=False)
            # `close_gracefully` would count as a crash if no other worker can take the results.
            await self.scheduler.unregister(address=self.address, expected=True, close=False, stimulus_id="sigterm")
        await self.close(reason="sigterm")


async def main() -> None:
    sandbox, scheduler = os.environ["MESOS_SANDBOX"], os.environ["MESOCTL_DASK_SCHEDULER"]
    pem = os.path.join(sandbox, "dask.pem")
    defaults: dict[str, Any] = {"local_directory": sandbox, "dashboard_address": "127.0.0.1:0", "death_timeout": 60}
    options = defaults | json.loads(os.environ["MESOCTL_DASK_OPTIONS"])
    if "interface" not in options:
        options.setdefault("host", unparse_host_port(get_ip(get_address_host(scheduler))))
    security = IsolatedSecurity(require_encryption=True, tls_ca_file=pem, tls_worker_cert=pem)
    worker = RunWorker(scheduler, name=os.environ["MESOCTL_DASK_NAME"], security=security, **options)
    terminated = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, terminated.set)
    await worker

    async def retire_when_terminated() -> None:
        await terminated.wait()
        await worker.retire()

    ends = [asyncio.create_task(end) for end in (worker.finished(), retire_when_terminated())]
    await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
    os._exit(0)  # A normal exit would wait for the threads that tasks have started.


if __name__ == "__main__":
    asyncio.run(main())
