"""The parts of the pool that need no cluster. test/clients/pool.test.ts covers the others."""

import enum
import io
import pickle
import subprocess
import sys
from concurrent.futures import Future
from unittest.mock import patch

import cloudpickle
import pytest
from scripted import DEADLINE

from mesoctl.pool import worker
from mesoctl.pool.calls import CallWriter
from mesoctl.pool.dispatcher import Call

RATE = 1
# A dispatcher without workers, whose only call succeeds if a shutdown waits for it.
PROGRAM = """
import code, os, signal, sys
from concurrent.futures import Future
from unittest.mock import Mock
from mesoctl.pool.dispatcher import Call, Dispatcher

class Local(Dispatcher):
    def _follow_run(self):
        self._needs_check.wait()
        if not self._cancels_queued:
            future.set_result(0)

future = Future()
future.add_done_callback(lambda _: print("cancelled" if future.cancelled() else "finished"))
dispatcher = Local(Mock(), Mock(), 0, [], b"")
dispatcher.submit(Call(future, int, (), {}, 0))
"""


def python(*args, stdin=b""):
    return subprocess.run([sys.executable, *args], input=stdin, stdout=subprocess.PIPE, timeout=DEADLINE).stdout


def complete(reply):
    call = Call(Future(), int, (), {}, 0)
    call.complete(reply)
    return call.future


@pytest.mark.parametrize("is_raised", [False, True])
def test_a_reply_leaves_the_classes_of_the_client_unchanged(monkeypatch, is_raised):
    subclasses = []

    class BaseError(Exception):
        def __init_subclass__(cls):
            subclasses.append(cls)

        def rate(self):
            return RATE

    class ModelError(BaseError):
        limit = 1

    class Color(enum.Enum):
        RED = 1

        def rate(self):
            return RATE

    sent = ModelError(Color.RED)
    reply = cloudpickle.dumps((cloudpickle.dumps(sent), "trace") if is_raised else (sent, None))
    ModelError.limit = 2
    future = complete(reply)
    value = future.exception() if is_raised else future.result()
    monkeypatch.setitem(globals(), "RATE", 2)
    assert (type(value), value.args) == (ModelError, (Color.RED,))
    assert (value.rate(), Color.RED.rate(), ModelError.limit, subclasses) == (2, 2, 2, [ModelError])


def test_a_large_argument_travels_again_only_if_it_has_changed_or_was_dropped():
    sent, named = bytearray(), {}
    writer, data = CallWriter(sent.extend), bytearray(2**20 - 1) + b"a"

    def call(*args):
        """Return the result and the MiB sent."""
        sent.clear()
        writer.add((bytearray.pop, args, {}))
        writer.send()
        (parts,) = worker._read_batch(io.BytesIO(sent), named)
        return chr(complete(worker._execute(parts, pickle.dumps)).result()), len(sent) >> 20

    assert [call(data), call(data), call(pickle.PickleBuffer(data))] == [("a", 1), ("a", 0), ("a", 0)]
    data[-1:] = b"b"
    assert call(data) == ("b", 1)
    with pytest.raises(TypeError):
        call(data, memoryview(b""))
    assert (call(bytearray(b"c")), named) == (("c", 0), {})
    assert call(data) == ("b", 1)


@pytest.mark.parametrize("has_leases", [False, True])
def test_tasks_exit_by_themselves_only_in_a_cluster_without_leases(client, server, tmp_path, has_leases):
    server.script("info", {"features": ["pools", "leases"] if has_leases else ["pools"]})
    server.script("runs", {"name": "r"})
    with patch("mesoctl.pool.Dispatcher"), patch("mesoctl.pool.run.Lease") as lease:
        client.pool(image="python")
    body = server.received("runs")[0].body
    assert ("lease" in body, lease.called) == (has_leases, has_leases)
    # Without sleeping, the idle timer ends at once. Waiting for a signal ends the program too.
    hurry = "import os, signal, time; time.sleep = int; signal.pause = exit; os.environ['MESOS_SANDBOX'] = "
    output = python("-c", hurry + repr(str(tmp_path)) + body["document"]["args"][1])
    assert (b"without a client" in output) != has_leases


def test_a_reply_can_define_a_class():
    program = "import cloudpickle, sys; cloudpickle.dump((type('New', (), {'n': 7})(), None), sys.stdout.buffer)"
    assert complete(python("-c", program)).result().n == 7


@pytest.mark.parametrize(
    ("flag", "ending", "outcome"),
    [
        ("-c", "raise KeyboardInterrupt", b"cancelled\n"),
        ("-ic", "", b"finished\n"),
        ("-c", "code.InteractiveConsole().push(input())", b"finished\n"),
    ],
)
def test_only_an_interrupt_that_ends_the_program_cancels_calls(flag, ending, outcome):
    assert python(flag, PROGRAM + ending, stdin=b"raise KeyboardInterrupt\n") == outcome


def test_a_forked_child_leaves_the_pool_alone():
    ending = """
if not os.fork():
    signal.alarm(30)
    dispatcher.shutdown(wait=True)
    dispatcher.abort()
    sys.exit()
print(os.wait()[1])
"""
    assert python("-c", PROGRAM + ending) == b"0\nfinished\n"
