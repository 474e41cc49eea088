#!/usr/bin/env python3
"""Runs an Open MPI program on all members of a mesoctl gang, without ssh.

Every member connects to member 0, which runs mpirun with this script as its remote shell. The remote shell borrows a
member's connection, sends the command of Open MPI's daemon, and exits with the daemon's status.

Open MPI kills a program within two seconds of a SIGTERM, or of the first process that fails. So that the program gets
the run's grace period instead, mpirun and the daemons block SIGTERM, and see no exit after it until all processes have
exited. The members agree on that moment over a second connection to member 0.

Machines are upgraded one by one, so any member may run the launcher of 0.4.0, which has only the first connection.
"""

import contextlib
import fcntl
import ipaddress
import os
import re
import selectors
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple, NoReturn

USAGE = "usage: mesoctl job run --nodes N -- gang-mpirun [MPIRUN OPTION...] PROGRAM [ARG...]"
FAILURE_NOTE = "mesoctl reports this as a failure of rank 0, the member that runs mpirun, whichever MPI rank failed"
THIS_SCRIPT = [sys.executable, os.path.abspath(__file__)]
# Another member may still be downloading its image.
JOIN_SECONDS = 600
# The agent signals a task's processes one by one, and the agents of a gang do not act at the same instant.
AGENT_SIGNAL_SECONDS = 1
RELAYED_SIGNALS = {signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2}
IGNORED_BY_PYTHON = {signal.SIGPIPE, signal.SIGXFSZ}
SIOCGIFADDR, SIOCGIFNETMASK = 0x8915, 0x891B
# A member with a second connection appends this to its host name. Version 0.4.0 ignores it as a part of the domain.
HAS_STOP_LINK = ".has-stop-link"

INTERFACE_PARAMETER = r"(?:btl_tcp|oob_tcp|prte)_if_(?:in|ex)clude"
# mpirun and its child both call setpgid. The call of mpirun fails if the child has already called exec.
HARMLESS_WARNING = re.compile(rb"(?m)^\[\S+\] plm:[rs]sh: Warning: setpgid\(.*\(13\)\n")

# The parent of each MPI process. It delays the exit that the daemon sees during a stop, and otherwise changes nothing.
# The FIFO `running` has a writer while the process or one of its descendants is alive.
PROCESS_WRAPPER = r"""
trap gang_stopping=1 TERM
trap : ABRT ALRM TSTP USR1 USR2
exec 9>"${0%/*}/running" 8>&2 2>/dev/null
[ ! -e "${0%/*}/stopping" ] || exit 143
gang_program=$(PATH=${OMPI_exec_path:+$OMPI_exec_path:}$PATH:. && command -v -- "$1") || gang_program=$1
shift
(exec "$gang_program" "$@" 2>&8 8>&-)
gang_status=$?
# A second signal would interrupt the wait.
trap "" ABRT ALRM TERM TSTP USR1 USR2
exec 9>&-
[ -z "$gang_stopping" ] || read -r _ <"${0%/*}/release"
# Die of the same signal, which mpirun reports, but keep the program's core dump.
case $gang_status in 129 | 13[0-9] | 14[0-3])
  trap - ABRT ALRM TERM USR1 USR2
  ulimit -c 0
  kill -$((gang_status - 128)) $$
esac
exit $gang_status
"""


class Links(NamedTuple):
    """A member's connections to member 0."""

    daemon: socket.socket
    stop: socket.socket


class Member(NamedTuple):
    daemon: socket.socket
    #: None if the member runs version 0.4.0.
    stop: socket.socket | None
    machine: str


def start_thread[*Args](function: Callable[[*Args], object], *args: *Args) -> None:
    threading.Thread(target=function, args=args, daemon=True).start()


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


def list_parameter_files(mpirun: str, args: list[str]) -> list[Path]:
    """Returns the files that may set Open MPI's parameters. A later file overrides an earlier one."""
    command = [f"{os.path.dirname(mpirun)}/ompi_info", "--parsable", "--level", "9", "--param", "mca", "base"]
    report = subprocess.run(command, check=False, capture_output=True, text=True, errors="replace").stdout
    values = dict(re.findall(r'(?m):mca_base_(\w+):value:"?(.*?)"?$', report))
    usual = [Path(name) for name in re.split("[,:]", values.get("param_files", "")) if name][::-1]
    named = [value for flag, value in pairwise(args) if flag.lstrip("-") in ("tune", "am")]
    named += [values.get("param_file_prefix", ""), values.get("envar_file_prefix", "")]
    folders = values.get("param_file_path", ".").split(":")
    return usual + [Path(folder, name) for names in named for name in re.split("[,:]", names) for folder in folders]


def read_interface_lists(files: list[Path], prefix: str, args: list[str]) -> dict[str, str]:
    """Returns the parameters that select interfaces in the files, in the variables with `prefix` and in the arguments."""
    texts = []
    for file in files:
        with contextlib.suppress(OSError):
            texts.append(re.sub("#.*", "", file.read_text(errors="replace")))
    texts += [f"{name}={value}" for name, value in os.environ.items() if name.startswith(prefix)]
    texts.append(" ".join(args))
    return dict(re.findall(rf"""({INTERFACE_PARAMETER})[ \t=]+["']?([^\s"']+)""", "\n".join(texts)))


class Interfaces:
    """Keeps Open MPI off container bridges, where it hangs because they have the same address on every agent.

    The default is the agent's interface. Open MPI refuses a list to include together with a list to exclude, so a list
    of the user replaces that default.
    """

    def __init__(self, mpirun: str, args: list[str], ip: str) -> None:
        interface = find_interface(ip)
        files = list_parameter_files(mpirun, args)
        of_mpi = read_interface_lists(files, "OMPI_MCA_", args)
        # The runtime of version 5 has its own files next to Open MPI's.
        files = [Path(re.sub(r"openmpi(?=[-/]mca-params.conf$)", "prte", str(file))) for file in files]
        of_runtime = read_interface_lists([file for file in files if "prte" in str(file)], "PRTE_MCA_", args)
        self.args = args
        #: Variables for mpirun and the daemons.
        self.common: dict[str, str] = {}
        #: Variables for this member's daemon. mpirun would send them to all members.
        self.own: dict[str, str] = {}
        if excluded := of_mpi.get("btl_tcp_if_exclude"):
            bridges = {"mesoctl0", *(name for _, name in socket.if_nameindex() if re.fullmatch(r"mesoctl\d+", name))}
            excluded = ",".join([excluded, *sorted(bridges)])
            self.args = [excluded if name == "btl_tcp_if_exclude" else arg for name, arg in pairwise(["", *args])]
            self.common["OMPI_MCA_btl_tcp_if_exclude"] = excluded
        elif "btl_tcp_if_include" not in of_mpi:
            self.own["OMPI_MCA_btl_tcp_if_include"] = interface
        if not any(name.startswith("oob") for name in of_mpi):
            self.common["OMPI_MCA_oob_tcp_if_include"] = interface
        self.has_runtime_list = any(not name.startswith("btl") for name in of_runtime)
        # The daemons of version 5 refuse to use the loopback interface.
        if not self.has_runtime_list and not ipaddress.ip_address(ip).is_loopback:
            self.common["PRTE_MCA_prte_if_include"] = interface


class Daemon:
    """Runs Open MPI's daemon in this member, and passes signals to the MPI processes that it starts."""

    def __init__(self, links: Links, scratch: Path, env: dict[str, str], interfaces: Interfaces) -> None:
        self._links, self._scratch, self._interfaces = links, scratch, interfaces
        self._pid: int | None = None
        (scratch / "wrapper").write_text(PROCESS_WRAPPER)
        os.mkfifo(scratch / "running")
        os.mkfifo(scratch / "release")
        self._running = os.open(scratch / "running", os.O_RDONLY | os.O_NONBLOCK)
        self._release = os.open(scratch / "release", os.O_RDWR)
        self._env = dict(env)
        for name in ("OMPI_MCA_orte_fork_agent", "PRTE_MCA_odls_base_exec_agent"):
            self._env[name] = f"/bin/sh {scratch}/wrapper {env.get(name, '')}".rstrip()

    @property
    def is_stopping(self) -> bool:
        return (self._scratch / "stopping").exists()

    def run(self) -> None:
        """Reports a failure only to mpirun. A failed member would stop the gang before member 0 has the exit status."""
        start_thread(self._relay_signals)
        start_thread(self._follow_member_0)
        command = self._links.daemon.makefile("rb").read()
        if not self._interfaces.has_runtime_list:
            # Open MPI 5 always adds the interface of member 0, which would override this member's.
            command = re.sub(rb" --prtemca prte_if_include \S+", b"", command)
        # The daemon must replace the shell, but Open MPI puts it into a subshell if the user's login shell is sh.
        command = re.sub(rb"(?s)^\s*\((.*)\)\s*$", rb"\1", command)
        script = os.fsencode(f'gang_exec() {{ exec {shlex.join(THIS_SCRIPT)} --exec-daemon "$@"; }}; ') + command
        with subprocess.Popen(["sh", "-c", script], env=self._env, stdin=subprocess.DEVNULL) as daemon:
            self._pid = daemon.pid
        with contextlib.suppress(OSError):
            self._links.daemon.sendall(bytes([daemon.returncode % 256]))

    def _follow_member_0(self) -> None:
        """Member 0 sends a byte when any member is stopped, and closes the connection when all processes have exited."""
        with contextlib.suppress(OSError):
            while self._links.stop.recv(1):
                os.kill(os.getpid(), signal.SIGTERM)
        # Each wrapper reads one line.
        os.write(self._release, b"\n" * 4096)

    def _relay_signals(self) -> None:
        while True:
            number = signal.sigwait(RELAYED_SIGNALS)
            if number != signal.SIGTERM:
                self._signal_processes(number)
            elif not self.is_stopping:
                self._stop()

    def _stop(self) -> None:
        (self._scratch / "stopping").touch()
        with contextlib.suppress(OSError):
            self._links.stop.sendall(b".")
        self._signal_processes(signal.SIGTERM)
        os.set_blocking(self._running, True)
        while os.read(self._running, 4096):
            pass
        with contextlib.suppress(OSError):
            self._links.stop.shutdown(socket.SHUT_WR)

    def _signal_processes(self, number: int) -> None:
        """Sends the signal unless the agent has sent it to all processes, in which case it is pending in the daemon.

        With an image, the agent signals only the first process. A preemption or a drain may stop only one member.
        """
        time.sleep(AGENT_SIGNAL_SECONDS)
        if self._pid is None or int(read_process_status(self._pid).get("ShdPnd", "0"), 16) >> (number - 1) & 1:
            return
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            if read_process_status(pid).get("PPid") == str(self._pid):
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(pid, number)


def read_process_status(pid: int) -> dict[str, str]:
    """Returns the fields of /proc/PID/status, or none if the process has exited."""
    try:
        return dict(re.findall(r"(\w+):\t(.*)", Path(f"/proc/{pid}/status").read_text(errors="replace")))
    except OSError:
        return {}


def coordinate_stop(links: list[socket.socket]) -> None:
    """Passes the stop of one member on to all, and closes the connections once no member has a running process."""
    with selectors.DefaultSelector() as selector:
        for link in links:
            selector.register(link, selectors.EVENT_READ)
        is_announced = False
        while selector.get_map():
            for key, _ in selector.select():
                data = b""
                with contextlib.suppress(OSError):
                    data = os.read(key.fd, 1)
                if not data:
                    selector.unregister(key.fd)
                elif not is_announced:
                    is_announced = True
                    for link in links:
                        with contextlib.suppress(OSError):
                            link.sendall(data)
    for link in links:
        link.close()


def connect(leader: tuple[str, int]) -> socket.socket:
    deadline = time.monotonic() + JOIN_SECONDS
    while True:
        try:
            return socket.create_connection(leader, timeout=10)
        except OSError as error:
            if time.monotonic() > deadline or error.errno == socket.EAI_NONAME:
                sys.exit(f"gang-mpirun: cannot connect to member 0 at {leader}: {error}. Check DNS and firewalls")
            time.sleep(0.2)


def join(leader: tuple[str, int]) -> Links:
    def open_link(greeting: str) -> socket.socket:
        link = connect(leader)
        link.settimeout(None)
        link.sendall(f"{greeting}\n".encode())
        return link

    name = f"member-{os.environ['MESOCTL_RANK']}"
    # Version 0.4.0 closes a connection that sends only a name, and stops listening once it has the other connections.
    stop = open_link(name)
    return Links(open_link(f"{name} {socket.gethostname()}{HAS_STOP_LINK}"), stop)


def accept_members(server: socket.socket, names: list[str]) -> dict[str, Member]:
    deadline = time.monotonic() + JOIN_SECONDS
    daemons: dict[str, tuple[socket.socket, str]] = {}
    stops: dict[str, socket.socket | None] = {}
    server.settimeout(1)
    while missing := [name for name in names if name not in daemons or name not in stops]:
        if time.monotonic() > deadline:
            sys.exit(f"gang-mpirun: {missing[0]} did not connect in {JOIN_SECONDS} s. See mesoctl job logs --rank N")
        with contextlib.suppress(OSError, ValueError):
            link, _ = server.accept()
            link.settimeout(10)
            # A buffer would swallow the byte that announces a stop.
            greeting = link.makefile("rb", buffering=0).readline(512).decode().split()
            link.settimeout(None)
            match greeting:
                case [name] if name in missing:
                    stops[name] = link
                case [name, machine] if name in missing:
                    if not machine.endswith(HAS_STOP_LINK):
                        # Version 0.4.0 does not define the function that the daemon's command calls.
                        link.sendall(b'gang_exec() { "$@"; }; ')
                        stops[name] = None
                    daemons[name] = link, machine.partition(".")[0]
    server.close()
    return {name: Member(link, stops[name], machine) for name, (link, machine) in daemons.items()}


def lend_links(broker: socket.socket, members: dict[str, Member]) -> None:
    while True:
        with broker.accept()[0] as shell:
            if member := members.get(shell.recv(256).decode()):
                socket.send_fds(shell, [b"."], [member.daemon.fileno()])


def remote_shell(broker_path: str, host: str, *command: str) -> int:
    # mpirun unblocks the signals of its children, and would take this process's exit for the loss of a daemon.
    signal.pthread_sigmask(signal.SIG_BLOCK, RELAYED_SIGNALS)
    with socket.socket(socket.AF_UNIX) as broker:
        broker.connect(broker_path)
        broker.sendall(host.encode())
        fds = socket.recv_fds(broker, 1, 1)[1] or sys.exit(f"gang-mpirun: {host} is not a member. Omit --host")
    # Member 0 reads the stderr of mpirun until all writers have closed it.
    os.close(sys.stderr.fileno())
    with socket.socket(fileno=fds[0]) as link:
        link.sendall(os.fsencode(" ".join(command)))
        link.shutdown(socket.SHUT_WR)
        return ord(link.recv(1) or b"\xff")


def exec_daemon(command: list[str]) -> NoReturn:
    """Blocks the signals again, because a shell may clear the mask. The daemon clears it for the MPI processes."""
    signal.pthread_sigmask(signal.SIG_BLOCK, RELAYED_SIGNALS)
    for number in IGNORED_BY_PYTHON:
        signal.signal(number, signal.SIG_DFL)
    os.execvp(command[0], command)


def run_mpirun(mpirun: str, args: list[str], members: dict[str, Member], scratch: str, env: dict[str, str]) -> int:
    broker = socket.create_server(f"{scratch}/broker", family=socket.AF_UNIX)
    start_thread(lend_links, broker, members)
    start_thread(coordinate_stop, [member.stop for member in members.values() if member.stop])
    if len({member.machine for member in members.values()}) < len(members):
        # Open MPI 5 confuses machines that have the same name, and hangs in components that rely on locality.
        env = {"OMPI_MCA_btl": "self,tcp", "OMPI_MCA_coll": "^han,sm"} | env
    launcher = {
        "agent": f"{' '.join(THIS_SCRIPT)} --remote-shell {scratch}/broker",
        "no_tree_spawn": "1",
        "num_concurrent": str(len(members) + 1),
        "pass_environ_mca_params": "0",
    }
    for prefix in ("OMPI_MCA_plm_rsh", "PRTE_MCA_plm_ssh"):
        env = env | {f"{prefix}_{key}": value for key, value in launcher.items()}
    slots = max(1, int(float(os.environ["MARATHON_APP_RESOURCE_CPUS"])))
    hosts = ",".join(f"member-{rank}:{slots}" for rank in range(len(members)))
    command = [mpirun, "--leave-session-attached", "--host", hosts, *args]
    errors, write_end = os.pipe()
    # mpirun must keep forwarding signals other than SIGTERM.
    pid = os.posix_spawn(
        mpirun,
        command,
        env,
        file_actions=[(os.POSIX_SPAWN_DUP2, write_end, sys.stderr.fileno())],
        setsigmask=[signal.SIGTERM],
        setsigdef=IGNORED_BY_PYTHON,
    )
    os.close(write_end)
    while chunk := os.read(errors, 1 << 16):
        sys.stderr.buffer.write(HARMLESS_WARNING.sub(b"", chunk))
        sys.stderr.buffer.flush()
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    return status if status >= 0 else 128 - status


def main() -> int:
    if sys.argv[1:2] == ["--remote-shell"]:
        return remote_shell(*sys.argv[2:])
    if sys.argv[1:2] == ["--exec-daemon"]:
        exec_daemon(sys.argv[2:])
    if len(sys.argv) < 2 or "MESOCTL_LEADER" not in os.environ:
        sys.exit(USAGE)
    # Until the members have joined, there is no program to wait for. Process 1 of an image needs a handler to exit.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    ip = os.environ.get("LIBPROCESS_IP") or os.environ["MESOS_AGENT_ENDPOINT"].rpartition(":")[0]
    mpirun = find_mpirun()
    interfaces = Interfaces(mpirun, sys.argv[1:], ip)
    host, _, port = os.environ["MESOCTL_LEADER"].rpartition(":")
    # The agents of `mesoctl dev` share the loopback interface, and their host names do not resolve.
    local = ("127.0.0.1", int(port))
    is_local = ipaddress.ip_address(ip).is_loopback
    members = None
    if os.environ["MESOCTL_RANK"] == "0":
        server = socket.create_server(local if is_local else ("", int(port)), backlog=socket.SOMAXCONN)
        links = join(local)
        members = accept_members(server, [f"member-{rank}" for rank in range(int(os.environ["MESOCTL_SIZE"]))])
    else:
        links = join(local if is_local else (host, int(port)))
    # All threads inherit the mask, and one of them waits for the signals.
    signal.pthread_sigmask(signal.SIG_BLOCK, RELAYED_SIGNALS)
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch,
        tempfile.TemporaryDirectory(dir="/dev/shm", ignore_cleanup_errors=True) as memory,
    ):
        # Open MPI 4 reads OMPI_MCA_ variables, and the runtime of version 5 reads PRTE_MCA_ variables.
        defaults = {
            "SHELL": "/bin/sh",
            "OMPI_ALLOW_RUN_AS_ROOT": "1",
            "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM": "1",
            "OMPI_MCA_if_base_do_not_resolve": "1",
            "PRTE_MCA_prte_do_not_resolve": "1",
            # Gangs that share an agent would all bind to its first cores.
            "OMPI_MCA_hwloc_base_binding_policy": "none",
            "PRTE_MCA_hwloc_default_binding_policy": "none",
            # Each member defines this shell function.
            "OMPI_MCA_orte_launch_agent": "gang_exec orted",
            "PRTE_MCA_prte_launch_agent": "gang_exec prted",
        }
        env = defaults | os.environ | interfaces.common
        # mpirun would send these to all members, so only daemons get them. That is why member 0 has a daemon too.
        own = interfaces.own | {
            # Open MPI names files after the machine, so two members on one machine would corrupt each other's.
            "OMPI_MCA_orte_tmpdir_base": scratch,
            "PRTE_MCA_prte_tmpdir_base": scratch,
            "OMPI_MCA_btl_vader_backing_directory": memory,
        }
        daemon = Daemon(links, Path(scratch), own | env, interfaces)
        if members is None:
            daemon.run()
            return 0
        start_thread(daemon.run)
        status = run_mpirun(mpirun, interfaces.args, members, scratch, env)
        if status != 0 and not daemon.is_stopping:
            print(f"gang-mpirun: mpirun exited with status {status}. {FAILURE_NOTE}", file=sys.stderr)
        return status


if __name__ == "__main__":
    sys.exit(main())
