import os
import shutil

import pytest
from scripted import Server

import mesoctl


@pytest.fixture
def unconfigured(monkeypatch, tmp_path):
    """Hides the developer's own cluster: its variables, and the mesoctl command."""
    (tmp_path / "openssl").symlink_to(shutil.which("openssl"))
    monkeypatch.setenv("PATH", str(tmp_path))
    for name in [name for name in os.environ if name.startswith("MESOCTL_")]:
        monkeypatch.delenv(name)


@pytest.fixture
def start_server(unconfigured):
    servers = []

    def start(tls=None):
        servers.append(Server(tls))
        return servers[-1]

    yield start
    for server in servers:
        server.truncate()
        server.shutdown()
        server.server_close()


@pytest.fixture
def server(start_server):
    return start_server()


@pytest.fixture
def client(server):
    with mesoctl.connect(server.address) as client:
        yield client
