import pytest
from scripted import DEADLINE, DROP, until

import mesoctl

TASK = {"task_id": {"value": "t"}}
ENV = {
    "MESOS_FRAMEWORK_ID": "f",
    "MESOS_EXECUTOR_ID": "e",
    "MESOS_RECOVERY_TIMEOUT": "1.5hrs",
    "MESOS_SUBSCRIPTION_BACKOFF_MAX": "1ms",
    "MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD": "1ms",
}


@pytest.fixture
def executor(server):
    with mesoctl.Executor({**ENV, "MESOS_AGENT_ENDPOINT": server.address}) as executor:
        until(lambda: server.streams)
        yield executor


@pytest.fixture
def task(server, executor):
    server.emit("LAUNCH_GROUP", task_group={"tasks": [{**TASK, "data": "MQ=="}]})
    return executor.poll(DEADLINE).task


@pytest.mark.parametrize("reply", [DROP, (503,)])
def test_resubscribes_after_a_failed_update_with_what_is_unacknowledged(server, executor, task, reply):
    server.script("UPDATE", reply)
    task.running()
    until(lambda: len(server.streams) == 2)
    server.emit("ACKNOWLEDGED", **TASK, uuid=server.calls("UPDATE")[0]["status"]["uuid"])
    server.emit("MESSAGE", data="")
    assert executor.poll(DEADLINE) == mesoctl.SchedulerMessage(b"")
    task.finish(task.data)
    task.killed()
    until(lambda: len(server.streams) == 3)
    running, finished = server.calls("UPDATE")
    assert server.calls("SUBSCRIBE")[1:] == [
        {"unacknowledged_tasks": [TASK], "unacknowledged_updates": [running]},
        {"unacknowledged_tasks": [], "unacknowledged_updates": [finished]},
    ]


def test_stores_no_invalid_update_and_kills_its_tasks_when_refused(server, executor, task):
    with pytest.raises(mesoctl.InvalidError, match="8 MiB"):
        task.finish(bytes(6 * 2**20))
    with pytest.raises(mesoctl.InvalidError, match="TASK_STAGING"):
        task.update("TASK_STAGING")
    server.script("SUBSCRIBE", (503,), (401,))
    server.truncate()
    assert executor.poll(DEADLINE) == mesoctl.Kill(task)
    with pytest.raises(mesoctl.DeniedError):
        executor.poll(DEADLINE)
    assert server.calls("SUBSCRIBE")[-1]["unacknowledged_updates"] == []


def test_keeps_the_contents_of_subscribed(server, executor):
    server.emit("SUBSCRIBED", executor_info={"data": "MQ=="}, agent_info={"hostname": "h"})
    until(lambda: executor.subscription().data == b"1")
    assert executor.subscription().agent_info == {"hostname": "h"}


def test_reading_the_subscription_raises_its_refusal(server):
    server.script("SUBSCRIBE", (401,))
    executor = mesoctl.Executor({**ENV, "MESOS_AGENT_ENDPOINT": server.address})
    with executor, pytest.raises(mesoctl.DeniedError):
        executor.subscription()


def test_a_grace_period_comes_from_the_kill_or_the_task_and_a_shutdown_limits_it(server, executor, task):
    def policy(seconds):
        return {"kill_policy": {"grace_period": {"nanoseconds": seconds * 10**9}}}

    assert task.kill_grace_seconds is None
    server.emit("LAUNCH", task={**TASK, **policy(9)})
    executor.poll(DEADLINE)
    for kind, fields, seconds in [("KILL", {}, 9), ("KILL", policy(2), 2), ("KILL", {}, 2), ("SHUTDOWN", {}, 0.001)]:
        server.emit(kind, **TASK, **fields)
        assert executor.poll(DEADLINE).task.kill_grace_seconds == seconds


def test_names_a_missing_variable():
    with pytest.raises(mesoctl.InvalidError, match="MESOS_AGENT_ENDPOINT"):
        mesoctl.Executor(ENV)
