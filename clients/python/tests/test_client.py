import pickle
from concurrent.futures import ThreadPoolExecutor

import pytest
from scripted import DEADLINE, DROP, HANG, until

import mesoctl


def failure(status, code, headers=(), **details):
    return status, {"error": {"code": code, "message": "no", "details": details, "try": []}}, headers


def report(verdict, **fields):
    return {"verdict": {"state": verdict, "code": "c", "message": "cause", "try": ["fix"]}, **fields}


def log_part(data, offset, end="false"):
    return 200, data, {"Mesoctl-Offset": offset - len(data), "Mesoctl-Next-Offset": offset, "Mesoctl-End": end}


def test_waits_for_an_election_and_remembers_the_leader(server, start_server, client):
    leader = start_server()
    server.script("TEARDOWN", (503,), (307, b"", {"Location": f"//{leader.address}/api/v1"}))
    client.call({"type": "TEARDOWN"})
    client.call({"type": "GET_TICKET"})
    assert [request.path for request in leader.requests] == ["/api/v1", "/api/mesoctl/v1"]


def test_repeats_an_operator_read_but_not_a_change(server, client):
    server.script("GET_AGENTS", DROP, {"ok": 1})
    server.script("TEARDOWN", DROP, {})
    assert client.call({"type": "GET_AGENTS"}) == {"ok": 1}
    with pytest.raises(mesoctl.OutcomeUnknownError):
        client.call({"type": "TEARDOWN"})


def test_repeats_a_change_with_its_own_key(server, client):
    server.script("runs", DROP, (503,), (504,), (429,), {"name": "r"})
    assert client.run({"cmd": "true"}, array=2).id == "r"
    client.run("stored")
    *attempts, other = server.received("runs")
    keys = {request.headers["Idempotency-Key"] for request in attempts}
    assert (len(attempts), len(keys)) == (5, 1)
    assert other.headers["Idempotency-Key"] not in keys
    assert (attempts[0].body, other.body) == (
        {"document": {"kind": "job", "cmd": "true"}, "array": 2},
        {"job": "stored"},
    )


@pytest.mark.parametrize(
    ("second", "kind"),
    [
        (failure(401, "NOT_AUTHENTICATED"), mesoctl.OutcomeUnknownError),
        (failure(409, "REFUSED", {"Mesoctl-Idempotency": "supported"}), mesoctl.ConflictError),
        ((200, b"", {"Mesoctl-Idempotency": "replayed"}), mesoctl.OutcomeUnknownError),
    ],
)
def test_only_a_lookup_of_the_key_resolves_an_unknown_outcome(server, client, second, kind):
    server.script("runs", DROP, second)
    with pytest.raises(kind):
        client.run("j")


def test_retries_end_at_the_timeout(server):
    server.script("apps", (503,))
    with pytest.raises(mesoctl.UnavailableError):
        mesoctl.connect(server.address, timeout=1).api.list_apps()


def test_leaves_a_frozen_services_scheduler(server, start_server, client):
    successor = start_server()
    server.script("runs", HANG)
    successor.script("runs", {"name": "r"})
    with ThreadPoolExecutor() as threads:
        future = threads.submit(client.run, "j")
        until(lambda: server.received("runs"))
        server.services = successor.address
        assert future.result(DEADLINE).id == "r"


def test_encodes_names_and_flags(server, client):
    client.api.delete_volume("a/b#ü", whole_instance=True)
    assert server.received("volumes/a%2Fb%23%C3%BC")[0].query == {"whole_instance": "true"}
    with pytest.raises(mesoctl.InvalidError):
        client.api.get_app("")


def test_errors_have_their_fields_and_can_be_pickled(server, client):
    fields = [{"path": ["documents", 0, "memory"], "message": "unknown key"}]
    server.script("apply", failure(422, "BAD_INPUT", fields=fields))
    with pytest.raises(ValueError) as raised:
        client.apply({"kind": "app"})
    assert pickle.loads(pickle.dumps(raised.value)).fields == fields
    with pytest.raises(mesoctl.InvalidError, match=r"documents\.0\.kind"):
        client.apply({"name": "web"})


def test_refuses_a_missing_route_or_feature_by_name(server, client):
    server.script("info", {"release": "0.3.0", "features": ["apps"]})
    server.script("openapi.json", {"paths": {"/mesoctl/v2/apps/{name}": {"get": {}}}})
    for path in ("apps/a", "jobs/a"):
        server.script(path, failure(404, "NOT_FOUND"))
    with pytest.raises(mesoctl.NotFoundError):
        client.api.get_app("a")
    with pytest.raises(mesoctl.ConflictError, match=r"0\.3\.0.*get_job"):
        client.api.get_job("a")
    client.require("apps")
    with pytest.raises(mesoctl.ConflictError, match="releases"):
        client.require("releases")


def test_waits_for_the_version_of_a_change_and_raises_its_verdict(server, client):
    server.script("actions", {"kind": "app", "name": "web", "version": "v2"})
    server.script("apps/web", report("pending"), (503,), report("failed"))
    with pytest.raises(mesoctl.VerdictError) as raised:
        client.scale("web", 2).wait(DEADLINE)
    assert pickle.loads(pickle.dumps(raised.value)).verdict == report("failed")["verdict"]
    assert {request.query["version"] for request in server.received("apps/web")} == {"v2"}


def test_waits_for_the_release_of_a_project(server, client):
    server.script("apply", {"changes": [], "warnings": [], "project": {"name": "p", "release": 3}})
    server.script("releases/p/3", report("pending"), report("paused"))
    assert client.apply({"kind": "project"}, message="5 €\nmore").wait() == [report("paused")["verdict"]]
    assert server.received("apply")[0].headers["Mesoctl-Message"].encode("latin-1").decode() == "5 € more"


@pytest.mark.parametrize("reply", [report("pending"), HANG])
def test_a_wait_times_out(server, client, reply):
    client.api.get_info()
    server.script("runs/r", reply)
    with pytest.raises(TimeoutError):
        client.get_run("r").wait(0)


def test_reads_all_pages(server, client):
    server.script("runs", {"items": [1], "next": "n"}, {"items": [2]})
    assert list(client.runs("j")) == [1, 2]
    assert server.requests[-1].query == {"job": "j", "after": "n", "limit": "500"}


def test_follows_the_lines_of_every_attempt(server, client):
    first, second = ({"id": name, "agent_id": "a"} for name in "12")
    running = report("pending", state="running", tasks=[first])
    server.script("runs/r", running, running, report("ok", state="succeeded", tasks=[first, second]))
    server.script("logs/1", log_part(b"a\r\n\xc3", 4), DROP, log_part(b"", 4), log_part(b"\xbc\n\nb", 8, "true"))
    server.script("logs/2", log_part(b"c\n", 2, "true"))
    assert list(client.get_run("r").logs()) == ["a", "ü", "", "b", "c"]
    assert [request.query["offset"] for request in server.received("logs/1")] == ["0", "4", "4", "4"]


def test_the_cursor_skips_no_event_and_a_reset_is_reported(server, client):
    server.script(
        "events", {"events": [1, 2], "cursor": "b", "reset": False}, DROP, {"events": [], "cursor": "c", "reset": True}
    )
    events = client.events("a")
    assert [(next(events), events.cursor) for _ in range(3)] == [(1, "a"), (2, "b"), (mesoctl.Reset(), "c")]
    assert [request.query["after"] for request in server.received("events")] == ["a", "b", "b"]


def test_warns_of_output_that_rotation_has_deleted(server, client):
    server.script("logs/t", log_part(b"a", 1), log_part(b"b", 10, "true"))
    with pytest.warns(RuntimeWarning, match="8 bytes at offset 1"):
        assert list(client.log("t")) == [b"a", b"b"]


def test_logs_says_once_why_a_run_has_not_started(server, client, caplog, monkeypatch):
    monkeypatch.setattr("mesoctl.handles._PLACEMENT_WARNING_SECONDS", 0)
    waiting = report("pending", state="waiting", tasks=[])
    server.script("runs/r", *[waiting] * 6, report("failed", state="failed", tasks=[]))
    assert list(client.get_run("r").logs()) == []
    assert caplog.messages == ["Run r has not started: cause"]


def test_apply_rejects_a_list(client):
    with pytest.raises(mesoctl.InvalidError, match="Cannot apply a list"):
        client.apply([{"kind": "app"}])


@pytest.mark.parametrize(("status", "fix"), [(400, "mesoctl login"), (401, "mesoctl login"), (404, "master's port")])
def test_suggests_a_fix_for_wrong_settings(server, client, status, fix):
    server.script("LEASE_GET", failure(status, "CODE"))
    with pytest.raises(mesoctl.MesoctlError, match=fix):
        client.run("j")
