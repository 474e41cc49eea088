import queue
import threading

import pytest
from scripted import DEADLINE, DROP, HANG, until

import mesoctl

RENEWED = {"lease_seconds": 0.2}


def refusal(status, code):
    return status, {"error": {"code": code, "message": "no"}}, {"Mesoctl-Idempotency": "supported"}


def await_exit():
    until(lambda: all(thread.name != "mesoctl-lease" for thread in threading.enumerate()))


def test_a_lease_outlasts_outages_and_earlier_releases_until_it_is_closed(client, server):
    denied, lost = [refusal(401, "NOT_AUTHENTICATED")] * 3, []
    server.script("actions", RENEWED, DROP, HANG, (503,), refusal(400, "BAD_INPUT"), {}, *denied, RENEWED)
    with client.keep_alive("job", "etl", on_lost=lost.append):
        until(lambda: len(server.received("actions")) > 10)
    await_exit()
    assert server.received("actions")[-1].body == {"kind": "job", "name": "etl", "action": "renew"}
    assert lost == []


@pytest.mark.parametrize(
    ("reply", "error"),
    [
        ({"lease_seconds": 0}, mesoctl.ConflictError),
        (refusal(404, "NOT_FOUND"), mesoctl.NotFoundError),
        (refusal(403, "NOT_ALLOWED"), mesoctl.DeniedError),
    ],
)
def test_a_lost_lease_is_reported_once_and_cannot_be_kept_again(client, server, reply, error):
    lost = queue.SimpleQueue()
    server.script("actions", RENEWED, reply)
    client.keep_alive("run", "r", on_lost=lost.put)
    assert isinstance(lost.get(timeout=DEADLINE), error)
    await_exit()
    assert lost.empty()
    with pytest.raises(error):
        client.keep_alive("run", "r")
