"""Programs that use a pool. pool.test.ts runs each as `cases.py NAME ARGUMENT...`."""

import asyncio
import ctypes
import gc
import operator
import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import BrokenExecutor, as_completed, wait
from pathlib import Path
from unittest import TestCase

import mesoctl

check = TestCase()
client = mesoctl.connect()
MIB = 1024**2


def until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, "the condition did not hold in time"
        time.sleep(0.05)


class Gate:
    """A call that runs until the client opens the gate. Workers without an image share the client's files."""

    def __init__(self, name):
        self.entered, self.opened = Path(f"{name}.entered").absolute(), Path(f"{name}.opened").absolute()

    def __call__(self):
        self.entered.touch()
        until(self.opened.exists)
        return "passed"

    def occupy(self, pool):
        future = pool.submit(self)
        until(self.entered.exists)
        return future

    def open(self):
        self.opened.touch()


def occupy_both(pool):
    """Wait until both workers of a pool have started."""
    gates = [Gate("first"), Gate("second")]
    futures = [gate.occupy(pool) for gate in gates]
    for gate in gates:
        gate.open()
    wait(futures)


def fail(error):
    raise error


def task_id():
    return os.environ["MESOS_TASK_ID"]


def image():
    Path("shop/tax").mkdir(parents=True)
    Path("shop/__init__.py").touch()
    Path("shop/tax/rate").write_text("19")
    Path("shop/tax/__init__.py").write_text("def rate(): return int(open(__path__[0] + '/rate').read())")
    Path("single.py").write_text("def one(): return 1")
    Path("unsent.py").write_text("def two(): return 2")
    sys.path.insert(0, os.getcwd())
    import shop.tax
    import single
    import unsent

    factor = 7
    with client.pool(1, image="python:3", modules=["shop.tax", single]) as pool:
        assert not pool.submit(os.path.exists, "/bin/sh").result()
        assert pool.submit(lambda x, fn: x * factor + fn, 6, fn=1).result() == 43
        assert [pool.submit(function).result() for function in (shop.tax.rate, single.one)] == [19, 1]
        error = pool.submit(fail, ValueError("bad input")).exception()
        assert (type(error), error.args) == (ValueError, ("bad input",))
        check.assertIn("in fail", str(error.__cause__))
        check.assertIn("modules=", pool.submit(unsent.two).exception().__notes__[0])


def other_version():
    Path("sitecustomize.py").write_text("import sys; sys.version_info = (3, 7, 0)")
    with client.pool(1, env={"PYTHONPATH": os.getcwd()}) as pool:
        with check.assertRaisesRegex(BrokenExecutor, rf"Python 3\.7\b.*Python 3\.{sys.version_info.minor}\b"):
            pool.submit(int).result()
        check.assertRaises(BrokenExecutor, pool.submit, int)


def cannot_start():
    for options in [
        {"workers": 0},
        {"workers": 257},
        {"workers": None},
        {"workers": 2.0},
        {"retries": -1},
        {"cmd": "true"},
    ]:
        check.assertRaises(ValueError, client.pool, **options)
    check.assertRaises(ModuleNotFoundError, client.pool, modules=["no_such_module"])
    check.assertRaisesRegex(mesoctl.MesoctlError, "memory", client.pool, memory="1G")
    with client.pool(1, image="missing:1", name="named") as pool:
        check.assertRaisesRegex(BrokenExecutor, "missing:1", pool.submit(int).result)
    client.pool(1, cpus=500, name="named").shutdown()
    client.apply({"kind": "job", "name": "nightly", "cmd": "true"})
    check.assertRaisesRegex(mesoctl.ConflictError, "nightly", client.pool, name="nightly")
    assert client.api.get_job("nightly")["definition"]["cmd"] == "true"


def unplaced():
    with check.assertLogs("mesoctl") as logs:
        with client.pool(1, cpus=500) as pool:
            future = pool.submit(int)
            until(lambda: "no agent has more than 2 cpus" in str(logs.output))
            assert future.cancel()
        with client.pool(3, cpus=2) as pool:
            assert pool.submit(int).result() == 0
            until(lambda: "1 of 3 workers" in str(logs.output))


def never_placed():
    with client.pool(1, cpus=500) as pool:
        check.assertRaisesRegex(BrokenExecutor, "no agent has more than 2 cpus", pool.submit(int).result)


def values():
    class OwnError(Exception):
        pass

    class UnloadableError(Exception):
        def __init__(self, first, second):
            super().__init__(first + second)

    with client.pool(1) as pool:
        pid = pool.submit(os.getpid).result()
        data = os.urandom(3 * MIB)
        assert pool.submit(lambda: data[::-1]).result() == data[::-1]
        for kind, text, *call in [
            (OwnError, "mine", fail, OwnError("mine")),
            (SystemExit, "3", sys.exit, 3),
            (EOFError, "EOF", input),
            (mesoctl.RemoteError, "UnloadableError: ab", lambda: fail(UnloadableError("a", "b"))),
            (mesoctl.RemoteError, "KeyError", lambda: fail(KeyError(threading.Lock()))),
            (TypeError, "pickle", id, threading.Lock()),
            (TypeError, "pickle", lambda: threading.Lock()),
            (TypeError, "second", UnloadableError, "a", "b"),
        ]:
            check.assertRaisesRegex(kind, text, pool.submit(*call).result)
        assert pool.submit(os.getpid).result() == pid
        check.assertIn("workdir=", pool.submit(open, "data.csv").exception().__notes__[0])
        pool.submit(subprocess.call, ["echo", "from a subprocess"])
        pool.submit(print, "größer", end="")


def large_data():
    import joblib
    import numpy

    matrix = numpy.asfortranarray(numpy.arange(9 * MIB).reshape(-1, 2))
    with client.pool(1, workdir=os.getcwd()) as pool, joblib.parallel_config(backend=pool.joblib_backend()):
        assert pool.submit(os.getcwd).result() == os.getcwd()
        assert joblib.Parallel(batch_size=70)([joblib.delayed(bytes)(MIB)] * 140) == [bytes(MIB)] * 140
        # Each call changes its own copy.
        add_one = joblib.delayed(lambda array: operator.iadd(array, 1)[-1, 0])
        assert joblib.Parallel(batch_size=1)([add_one(matrix)] * 3) == [matrix[-1, 0] + 1] * 3


def executor():
    async def use_asyncio():
        loop = asyncio.get_running_loop()
        assert await asyncio.gather(*(loop.run_in_executor(pool, abs, -n) for n in range(3))) == [0, 1, 2]
        gate.occupy(pool)
        with check.assertRaises(TimeoutError):
            await asyncio.wait_for(loop.run_in_executor(pool, never.touch), 0.01)

    never, gate = Path("never").absolute(), Gate("gate")
    pool = client.pool(1)
    assert sorted(f.result() for f in as_completed(pool.submit(abs, -n) for n in range(500))) == list(range(500))
    for size in (1, 3, 100):
        assert list(pool.map(pow, range(10), [2] * 8, chunksize=size)) == [n * n for n in range(8)]
    check.assertRaises(ValueError, pool.map, abs, [1], chunksize=0)
    check.assertRaises(ZeroDivisionError, list, pool.map(lambda n: 1 / n, [1, 0], chunksize=2))
    asyncio.run(use_asyncio())
    for size in (1, 2):
        check.assertRaises(TimeoutError, next, pool.map(Path.touch, [never] * 4, timeout=0.01, chunksize=size))
    assert pool.submit(never.touch).cancel()
    gate.open()

    # Fast calls travel in batches. Those behind a slow call must return to the queue.
    first, middle, stages = Gate("first"), Gate("middle"), [int] * 200
    first.occupy(pool)
    futures = [pool.submit(operator.call, stage) for stage in [*stages, middle, *[never.touch] * 100]]
    first.open()
    until(middle.entered.exists)
    until(lambda: all(future.cancel() for future in futures[201:]))
    middle.open()
    assert [future.result() for future in futures[:201]] == [0] * 200 + ["passed"]

    last = Gate("last")
    running, queued = last.occupy(pool), pool.submit(never.touch)
    assert not running.cancel()
    pool.shutdown(wait=False, cancel_futures=True)
    assert wait([running, queued], timeout=0).done == {queued}
    assert queued.cancelled()
    check.assertRaisesRegex(RuntimeError, "after shutdown", pool.submit, int)
    last.open()
    pool.shutdown()
    assert running.result(0) == "passed"
    assert not never.exists()
    assert pool.run.report()["state"] == "stopped"


def no_shutdown():
    pool = client.pool(1)
    run, future = pool.run, pool.submit(int)
    del pool
    gc.collect()
    assert future.result() == 0
    until(lambda: run.report()["state"] == "stopped")
    client.kept = client.pool(1)
    client.kept.submit(print, "ran before the exit")


def hang(where, workers="1"):
    pool = client.pool(int(workers))
    future = Gate("gate").occupy(pool)
    pool.submit(print, "queued call ran")
    if where == "outside":
        print("running", flush=True)
        future.result()
    with pool:
        if where == "body":
            print("running", flush=True)
            future.result()
        threading.Timer(0.2, print, ["running"], {"flush": True}).start()


def idle():
    with client.pool(1) as pool:
        before = pool.submit(task_id).result()
        time.sleep(130)
        assert pool.submit(task_id).result() == before


def crashes():
    log = Path("log").absolute()
    path = str(log)

    def crash_at(n, fatal):
        with open(path, "a") as file:
            print(n, file=file)
        return ctypes.string_at(0) if n == fatal else n

    with client.pool(1) as pool:
        futures = [pool.submit(crash_at, n, 150) for n in range(300)]
        check.assertRaisesRegex(mesoctl.WorkerLost, "SIGSEGV", futures.pop(150).result)
        assert [future.result() for future in futures] == [n for n in range(300) if n != 150]
        assert sorted(map(int, log.read_text().split())) == list(range(300))
    log.unlink()
    with client.pool(1, retries=1) as pool:
        assert pool.submit(lambda: log.exists() or crash_at(1, 1)).result()
        check.assertRaises(mesoctl.WorkerLost, pool.submit(crash_at, 2, 2).result)
        assert log.read_text().split() == ["1", "2", "2"]


def lost_tasks():
    with client.pool(1) as pool:
        for fault in ("kill", "restart"):
            before = pool.submit(task_id).result()
            running, queued = Gate(fault).occupy(pool), pool.submit(task_id)
            print(fault, before, flush=True)
            check.assertRaises(mesoctl.WorkerLost, running.result)
            assert (queued.result() == before) == (fault == "restart")
        running, queued = Gate("stop").occupy(pool), pool.submit(int)
        pool.run.stop()
        assert running.exception() is not None
        assert queued.exception().verdict["code"] == "cancelled"


def expired_lease():
    mesoctl.pool.run._LEASE = "10s"
    with client.pool(1) as once, client.pool(1, retries=1) as twice:
        gates, runs = [Gate("once"), Gate("twice")], [once.run, twice.run]
        lost, repeated, queued = gates[0].occupy(once), gates[1].occupy(twice), once.submit(abs, -1)
        for pool in (once, twice):
            pool._run.close()  # The renewals stop, as in a suspended program.
        check.assertRaises(mesoctl.WorkerLost, lost.result)
        until(lambda: twice.run.id != runs[1].id)
        gates[1].open()
        assert (repeated.result(), queued.result()) == ("passed", 1)
        assert once.run.report()["job"] == runs[0].report()["job"]


def agent_outage():
    with client.pool(1, retries=3) as pool:
        print(pool.submit(task_id).result(), flush=True)
        input()
        assert pool.submit(abs, -1).result() == 1


def failover(leader_pid):
    log, gate = Path("log").absolute(), Gate("gate")

    def record(n):
        with log.open("a") as file:
            print(n, file=file)
        if n >= 500:
            gate()
        return n

    with client.pool(2) as pool:
        occupy_both(pool)
        results = pool.map(record, range(1000))
        until(gate.entered.exists)
        os.kill(int(leader_pid), signal.SIGKILL)
        client.call({"type": "GET_AGENTS"})
        assert pool.run.report()["state"] == "running"
        gate.open()
        assert list(results) == list(range(1000))
    assert sorted(map(int, log.read_text().split())) == list(range(1000))


def search():
    import joblib
    from sklearn.datasets import load_iris
    from sklearn.model_selection import GridSearchCV
    from sklearn.svm import SVC

    seen = Path("seen").absolute()
    seen.mkdir()

    def score(model, x, y):
        (seen / task_id()).touch()
        until(lambda: len(os.listdir(seen)) == 2)
        return model.score(x, y)

    grid, data = {"C": [0.01, 1, 100], "gamma": [0.01, 1, 10]}, load_iris(return_X_y=True)
    local = GridSearchCV(SVC(), grid).fit(*data)
    with client.pool(2, cpus=2) as pool, joblib.parallel_config(backend=pool.joblib_backend()):
        remote = GridSearchCV(SVC(), grid, scoring=score, error_score="raise").fit(*data)
        agents = {task["agent_id"] for task in pool.run.report()["tasks"] if (seen / task["id"]).exists()}
        check.assertRaises(ValueError, joblib.Parallel(), [joblib.delayed(int)("x")])
    assert len(agents) == 2
    assert remote.best_params_ == local.best_params_
    assert list(remote.cv_results_["mean_test_score"]) == list(local.cv_results_["mean_test_score"])


def new_token(other_file):
    token = Path("token")
    token.write_text(Path(os.environ["MESOCTL_TOKEN_FILE"]).read_text())
    with mesoctl.connect(token_file=token).pool(1) as pool:
        pool.submit(lambda: os.environ.update(WORKER="old")).result()
        assert pool.submit(os.getenv, "WORKER").result() == "old"
        gate = Gate("gate")
        running = gate.occupy(pool)
        token.write_text(Path(other_file).read_text())
        queued = pool.submit(os.getenv, "WORKER")
        gate.open()
        assert (running.result(), queued.result()) == ("passed", None)


def denied():
    with check.assertRaises(mesoctl.MesoctlError) as raised:
        client.pool(1, role="ml")
    check.assertEqual(raised.exception.code, "NOT_ALLOWED")


globals()[sys.argv[1]](*sys.argv[2:])
