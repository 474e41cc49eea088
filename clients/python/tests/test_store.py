import pytest
from scripted import DEADLINE, HANG, until

import mesoctl

GRANTED = {"lease": {"token": 7}}


def test_reads_all_pages(server, client):
    pages = [{"entries": [{"key": key, "value": "MQ==", "revision": 3}], "more": key == "a"} for key in "ab"]
    server.script("STORE_READ", *({"store_entries": page} for page in pages))
    assert list(client.store("n").entries()) == [("a", b"1", 3), ("b", b"1", 3)]
    assert server.calls("STORE_READ")[1]["after"] == "a"


def test_waits_for_a_lease_and_fences_writes_and_calls_with_it(server, client):
    store = client.store("n")
    server.script("LEASE_TAKE", (409,), (409,), GRANTED)
    server.script("STORE_WRITE", {"store_written": {"revision": 8}})
    with pytest.raises(mesoctl.WaitTimeoutError):
        store.lease("l", timeout=0)
    with store.lease("l", ttl=60) as lease, client.scheduler("test", lease=lease) as scheduler:
        scheduler.poll(DEADLINE)
        scheduler.call({"type": "ACCEPT"})
        assert store.write({"a": b"", "b": None}, if_revision={"a": 0}, lease=lease) == 8
    changes = [{"key": "a", "value": "", "if_revision": 0}, {"key": "b", "delete": True}]
    assert server.calls("STORE_WRITE") == [{"namespace": "n", "changes": changes, "lease": "n/l/7"}]
    assert [server.received(name)[0].headers["Mesoctl-Lease"] for name in ("SUBSCRIBE", "ACCEPT")] == ["n/l/7"] * 2
    assert server.calls("LEASE_RELEASE") == [{"namespace": "n", "name": "l", "token": 7}]


def test_a_lease_is_lost_when_its_renewals_get_no_response(server, client):
    server.script("LEASE_TAKE", GRANTED)
    with client.store("n").lease("l", ttl=2) as lease:
        server.script("LEASE_TAKE", HANG)
        until(lambda: not lease.is_held)
