#!/usr/bin/env python3
"""Runs an Open MPI program on all members of a mesoctl gang, without ssh.

Every member connects to member 0, which runs mpirun with this script as its remote shell. The remote shell borrows a
member's connection, sends the command of Open MPI's daemon, and exits with the daemon's status.
"""

import contextlib
import fcntl
import ipaddress
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from typing import NamedTuple

USAGE = "usage: mesoctl job run --nodes N -- gang-mpirun [MPIRUN OPTION...] PROGRAM [ARG...]"
# Another member may still be downloading its image.
JOIN_SECONDS = 600
SIOCGIFADDR, SIOCGIFNETMASK = 0x8915, 0x891B


class Member(NamedTuple):
    link: socket.socket
    machine: str


def find_interface(ip: str) -> str:
    """Returns the interface whose IPv4 subnet is the narrowest that contains `ip`, which may be a secondary address."""
    matches = []
    with socket.socket() as probe:
        for _, name in socket.if_nameindex():
            with contextlib.suppress(OSError, ValueError):
                request = name.encode().ljust(40, b"\0")
                own, mask = (fcntl.ioctl(probe, call, request)[20:24] for call in (SIOCGIFADDR, SIOCGIFNETMASK))
                if ipaddress.ip_address(ip) in ipaddress.IPv4Interface((own, socket.inet_ntoa(mask))).network:
                    matches.append((socket.inet_ntoa(own) == ip, mask, name))
    if not matches:
        sys.exit("gang-mpirun: no interface of this task has the agent's IPv4 address. Run it with --network host")
    return max(matches)[-1]


def find_mpirun() -> str:
    """The first mpirun on the PATH may be MPICH's, so this looks next to a program that only Open MPI has."""
    folder = os.path.dirname(shutil.which("ompi_info") or "")
    found = shutil.which("mpirun.openmpi", path=folder) or shutil.which("mpirun", path=folder)
    return found or sys.exit("gang-mpirun: cannot find Open MPI. Install it on every agent, or pass --env PATH")


def interface_settings(interface: str, prefix: str) -> dict[str, str]:
    """Open MPI otherwise also uses container bridges, and hangs because they have the same address on every agent."""
    return {} if f"{prefix}_if_exclude" in os.environ else {f"{prefix}_if_include": interface}


def connect(leader: tuple[str, int]) -> socket.socket:
    deadline = time.monotonic() + JOIN_SECONDS
    while True:
        try:
            return socket.create_connection(leader, timeout=10)
        except OSError as error:
            if time.monotonic() > deadline or error.errno == socket.EAI_NONAME:
                sys.exit(f"gang-mpirun: cannot connect to member 0 at {leader}: {error}. Check DNS and firewalls")
            time.sleep(0.2)


def run_daemon(link: socket.socket, defaults: dict[str, str]) -> None:
    """Reports a failure only to mpirun. A failed member would stop the gang before member 0 has the exit status."""
    link.settimeout(None)
    link.sendall(f"member-{os.environ['MESOCTL_RANK']} {socket.gethostname()}\n".encode())
    # Open MPI 5 always adds the interface of member 0, which would override this member's.
    command = re.sub(rb" --prtemca prte_if_include \S+", b"", link.makefile("rb").read())
    status = subprocess.call(["sh", "-c", command], env=defaults | os.environ, stdin=subprocess.DEVNULL)
    with contextlib.suppress(OSError):
        link.sendall(bytes([status % 256]))


def accept_members(server: socket.socket, names: list[str]) -> dict[str, Member]:
    deadline = time.monotonic() + JOIN_SECONDS
    members: dict[str, Member] = {}
    server.settimeout(1)
    while missing := [name for name in names if name not in members]:
        if time.monotonic() > deadline:
            sys.exit(f"gang-mpirun: {missing[0]} did not connect in {JOIN_SECONDS} s. See mesoctl job logs --rank N")
        with contextlib.suppress(OSError, ValueError):
            link, _ = server.accept()
            link.settimeout(10)
            name, machine = link.makefile().readline(512).split()
            if name in missing:
                link.settimeout(None)
                members[name] = Member(link, machine.partition(".")[0])
    server.close()
    return members


def lend_links(broker: socket.socket, members: dict[str, Member]) -> None:
    while True:
        with broker.accept()[0] as shell:
            if member := members.get(shell.recv(256).decode()):
                socket.send_fds(shell, [b"."], [member.link.fileno()])


def remote_shell(broker_path: str, host: str, *command: str) -> int:
    with socket.socket(socket.AF_UNIX) as broker:
        broker.connect(broker_path)
        broker.sendall(host.encode())
        fds = socket.recv_fds(broker, 1, 1)[1] or sys.exit(f"gang-mpirun: {host} is not a member. Omit --host")
    with socket.socket(fileno=fds[0]) as link:
        link.sendall(os.fsencode(" ".join(command)))
        link.shutdown(socket.SHUT_WR)
        return ord(link.recv(1) or b"\xff")


def run_mpirun(mpirun: str, server: socket.socket, scratch: str, defaults: dict[str, str]) -> int:
    names = [f"member-{rank}" for rank in range(int(os.environ["MESOCTL_SIZE"]))]
    broker = socket.create_server(f"{scratch}/broker", family=socket.AF_UNIX)
    members = accept_members(server, names)
    threading.Thread(target=lend_links, args=(broker, members), daemon=True).start()
    if len({member.machine for member in members.values()}) < len(names):
        # Open MPI 5 confuses machines that have the same name, and hangs in components that rely on locality.
        defaults = defaults | {"OMPI_MCA_btl": "self,tcp", "OMPI_MCA_coll": "^han,sm"}
    launcher = {
        "agent": f"{sys.executable} {os.path.abspath(__file__)} --remote-shell {scratch}/broker",
        "no_tree_spawn": "1",
        "num_concurrent": str(len(names) + 1),
        "pass_environ_mca_params": "0",
    }
    env = defaults | os.environ
    for prefix in ("OMPI_MCA_plm_rsh", "PRTE_MCA_plm_ssh"):
        env |= {f"{prefix}_{key}": value for key, value in launcher.items()}
    slots = max(1, int(float(os.environ["MARATHON_APP_RESOURCE_CPUS"])))
    hosts = ",".join(f"{name}:{slots}" for name in names)
    status = subprocess.call([mpirun, "--leave-session-attached", "--host", hosts, *sys.argv[1:]], env=env)
    return status if status >= 0 else 128 - status


def main() -> int:
    if sys.argv[1:2] == ["--remote-shell"]:
        return remote_shell(*sys.argv[2:])
    if len(sys.argv) < 2 or "MESOCTL_LEADER" not in os.environ:
        sys.exit(USAGE)
    ip = os.environ.get("LIBPROCESS_IP") or os.environ["MESOS_AGENT_ENDPOINT"].rpartition(":")[0]
    mpirun, interface = find_mpirun(), find_interface(ip)
    host, _, port = os.environ["MESOCTL_LEADER"].rpartition(":")
    # The agents of `mesoctl dev` share the loopback interface, and their host names do not resolve.
    local = ("127.0.0.1", int(port))
    is_local = ipaddress.ip_address(ip).is_loopback
    # Open MPI gets the stop signal too, and the task must last until it has stopped the program.
    signal.signal(signal.SIGTERM, lambda *_: None)
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch,
        tempfile.TemporaryDirectory(dir="/dev/shm", ignore_cleanup_errors=True) as memory,
    ):
        # Open MPI 4 reads OMPI_MCA_ variables, and the runtime of version 5 reads PRTE_MCA_ variables.
        defaults = {
            **interface_settings(interface, "OMPI_MCA_oob_tcp"),
            # The daemons of version 5 refuse to use the loopback interface.
            **({} if is_local else interface_settings(interface, "PRTE_MCA_prte")),
            "SHELL": "/bin/sh",
            "OMPI_ALLOW_RUN_AS_ROOT": "1",
            "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM": "1",
            "OMPI_MCA_if_base_do_not_resolve": "1",
            "PRTE_MCA_prte_do_not_resolve": "1",
            # Gangs that share an agent would all bind to its first cores.
            "OMPI_MCA_hwloc_base_binding_policy": "none",
            "PRTE_MCA_hwloc_default_binding_policy": "none",
        }
        # mpirun would send these to all members, so only daemons get them. That is why member 0 has a daemon too.
        own = defaults | {
            **interface_settings(interface, "OMPI_MCA_btl_tcp"),
            # Open MPI names files after the machine, so two members on one machine would corrupt each other's.
            "OMPI_MCA_orte_tmpdir_base": scratch,
            "PRTE_MCA_prte_tmpdir_base": scratch,
            "OMPI_MCA_btl_vader_backing_directory": memory,
        }
        if os.environ["MESOCTL_RANK"] != "0":
            run_daemon(connect(local if is_local else (host, int(port))), own)
            return 0
        server = socket.create_server(local if is_local else ("", int(port)))
        threading.Thread(target=run_daemon, args=(connect(local), own), daemon=True).start()
        return run_mpirun(mpirun, server, scratch, defaults)


if __name__ == "__main__":
    sys.exit(main())
