import json
import socket
import ssl
import subprocess
import time

import pytest

import mesoctl

pytestmark = pytest.mark.usefixtures("unconfigured")
READ = {"type": "GET_AGENTS"}


@pytest.fixture
def command(tmp_path):
    def install(script):
        (tmp_path / "mesoctl").write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / "mesoctl").chmod(0o755)

    return install


@pytest.fixture
def start_secured(start_server, tmp_path):
    def start(name="master.mesoctl.internal"):
        pem, key = tmp_path / "ca.pem", tmp_path / "key.pem"
        options = f"-x509 -newkey ed25519 -nodes -subj /CN=test -addext subjectAltName=DNS:{name}"
        subprocess.run(["openssl", "req", *options.split(), "-out", pem, "-keyout", key], check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(pem, key)
        return start_server(tls), pem

    return start


def test_arguments_override_the_environment_which_overrides_the_default(monkeypatch):
    assert repr(mesoctl.connect()) == "<mesoctl.Client 127.0.0.1:5050>"
    monkeypatch.setenv("MESOCTL_MASTER", "m1, [::1]:7,http://m3:8/")
    assert repr(mesoctl.connect()) == "<mesoctl.Client m1:5050,[::1]:7,m3:8>"
    assert repr(mesoctl.connect(["m4:1"])) == "<mesoctl.Client m4:1>"


@pytest.mark.parametrize(
    "arguments",
    [{"masters": "m:port"}, {"masters": "zk://m/mesos"}, {"masters": "https://m"}, {"token": "t"}, {"context": "prod"}],
)
def test_rejects_settings_that_cannot_work(arguments):
    with pytest.raises(mesoctl.InvalidError):
        mesoctl.connect(**arguments)


def test_a_read_only_context_sends_only_reads(server, command):
    shown = json.dumps({"connection": {"masters": [server.address], "readonly": True}})
    command(f"[ $MESOCTL_CONTEXT = prod ] && echo '{shown}'")
    client = mesoctl.connect(context="prod")
    client.api.plan({"documents": []})
    for change in (lambda: client.run("j"), lambda: client.call({"type": "TEARDOWN"}), lambda: client.scheduler("f")):
        with pytest.raises(mesoctl.DeniedError):
            change()
    assert [request.name for request in server.requests] == ["LEASE_GET", "plan"]


@pytest.mark.parametrize(("script", "cause"), [("echo bad YAML >&2; exit 2", "bad YAML"), ("echo {}", "Upgrade")])
def test_a_failed_command_does_not_select_another_cluster(command, script, cause):
    command(script)
    with pytest.raises(mesoctl.InvalidError, match=cause):
        mesoctl.connect()


def test_a_wrong_address_fails_without_retries():
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        with pytest.raises(mesoctl.UnavailableError) as raised:
            mesoctl.connect(f"127.0.0.1:{unused.getsockname()[1]}", timeout=1e6).get_run("r").wait(1e6)
    assert raised.value.code == "NO_MASTER"


def test_rereads_the_token_and_reuses_the_connection(start_secured, tmp_path):
    server, ca = start_secured()
    client = mesoctl.connect(server.address, ca_file=ca, token_file=tmp_path / "token")
    for text in ("one\n", "", "two\n"):
        (tmp_path / "token").write_text(text)
        client.call(READ)
    assert [r.headers["Authorization"] for r in server.requests] == ["Bearer one", "Bearer one", "Bearer two"]
    assert len({request.peer for request in server.requests}) == 1
    assert server.requests[0].headers["Host"] == server.address


@pytest.mark.parametrize(("idle_seconds", "connections"), [(29, 1), (31, 2)])
def test_gives_up_an_idle_connection_before_the_server(start_server, monkeypatch, idle_seconds, connections):
    server, now = start_server(), time.time()
    client = mesoctl.connect(server.address)
    for at in (now, now + idle_seconds):
        monkeypatch.setattr(time, "time", lambda at=at: at)
        client.call(READ)
    assert len({request.peer for request in server.requests}) == connections


def test_rereads_the_ca(start_secured):
    old, ca = start_secured()
    old_pem = ca.read_text()
    new, _ = start_secured()
    client = mesoctl.connect([new.address, old.address], ca_file=ca)
    client.call(READ)
    ca.write_text(old_pem)
    client.call(READ)
    assert (len(new.requests), len(old.requests)) == (1, 1)


@pytest.mark.parametrize(("token", "code"), [("secret", "TLS_UNKNOWN_CA"), ("secret\nline", "BAD_INPUT")])
def test_the_token_reaches_neither_an_agent_nor_an_error(start_secured, token, code):
    server, ca = start_secured("agent.mesoctl.internal")
    with pytest.raises(mesoctl.MesoctlError) as raised:
        mesoctl.connect(server.address, ca_file=ca, token=token).call(READ)
    assert (raised.value.code, server.requests) == (code, [])
    assert "secret" not in str(vars(raised.value))


@pytest.mark.parametrize("arguments", [*({"masters": m} for m in ("", " ,", [], [""])), {"context": ""}, {"token": ""}])
def test_rejects_an_empty_setting(arguments):
    with pytest.raises(mesoctl.InvalidError, match="is empty"):
        mesoctl.connect(**arguments)


def test_uses_the_saved_token_with_a_given_ca(start_secured, command, tmp_path):
    server, ca = start_secured()
    (tmp_path / "token").write_text("saved")
    shown = json.dumps({"connection": {"ca_file": "/other", "token_file": str(tmp_path / "token")}})
    command(f"[ $MESOCTL_MASTER = {server.address} ] && echo '{shown}'")
    mesoctl.connect(server.address, ca_file=ca).call(READ)
    assert server.requests[0].headers["Authorization"] == "Bearer saved"


def test_reports_the_message_of_the_commands_error(command):
    command("""echo '{"error": {"message": "no context", "try": ["fix"]}}'; exit 3""")
    with pytest.raises(mesoctl.InvalidError, match="show`: no context\nTry: fix"):
        mesoctl.connect()
