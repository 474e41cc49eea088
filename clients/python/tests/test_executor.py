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


def test_names_a_missing_variable():
    with pytest.raises(mesoctl.InvalidError, match="MESOS_AGENT_ENDPOINT"):
        mesoctl.Executor(ENV)
