from concurrent.futures import ThreadPoolExecutor

import pytest
from scripted import DEADLINE, DROP, HANG, until

import mesoctl

AGENT = {"agent_id": {"value": "a"}}
TASK = {"task_id": {"value": "t"}, **AGENT}
CPUS = {"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.3}}
OFFER = {"id": {"value": "o"}, "hostname": "größe", "resources": [CPUS], **AGENT}


@pytest.fixture
def scheduler(client):
    with client.scheduler("test") as scheduler:
        expect(scheduler, mesoctl.Subscribed)
        yield scheduler


@pytest.fixture
def offer(server, scheduler):
    server.emit("OFFERS", offers=[OFFER])
    return expect(scheduler, mesoctl.Offer)


def expect(scheduler, *kinds):
    events = [scheduler.poll(DEADLINE) for _ in kinds]
    assert tuple(map(type, events)) == kinds
    return events[-1]


def launch(offer, task_id="t"):
    offer.launch(mesoctl.command_task(task_id, "true", offer.take(cpus=0.1)))


def update(server, scheduler, state, **fields):
    server.emit("UPDATE", status={**TASK, "state": state, **fields})
    return expect(scheduler, mesoctl.Update)


def test_defaults_come_from_the_account(server, client):
    server.script("WHOAMI", {"whoami": {"roles": ["web/%", "web"], "run_as": ["ann"]}})
    with client.scheduler({"name": "n", "failover_timeout": 5}) as scheduler:
        expect(scheduler, mesoctl.Subscribed)
    assert server.calls("SUBSCRIBE")[0]["framework_info"] == {
        "name": "n",
        "user": "ann",
        "roles": ["web"],
        "checkpoint": True,
        "failover_timeout": 5,
        "capabilities": [{"type": "MULTI_ROLE"}],
    }


def test_sends_all_launches_in_one_accept_at_the_next_event(server, scheduler, offer):
    assert offer.take(cpus=0.1, ports=[0]) is None
    for task_id in "xyz":
        launch(offer, task_id)
    assert (offer.hostname, offer.take(cpus=0.001), server.calls("ACCEPT")) == ("größe", None, [])
    assert scheduler.poll() is None
    [accept] = server.calls("ACCEPT")
    assert len(accept["operations"][0]["launch"]["task_infos"]) == 3
    assert scheduler.tasks == dict.fromkeys("xyz", "a")
    with pytest.raises(mesoctl.ConflictError, match="hold"):
        offer.launch({})


def test_declines_an_offer_unless_it_is_held(server, scheduler, offer):
    offer.hold()
    server.emit("OFFERS", offers=[{**OFFER, "id": {"value": "p"}}])
    expect(scheduler, mesoctl.Offer)
    scheduler.poll()
    offer.decline(9)
    assert [(c["offer_ids"][0]["value"], c["filters"]["refuse_seconds"]) for c in server.calls("DECLINE")] == [
        ("p", 5),
        ("o", 9),
    ]


def test_a_rejected_accept_raises_and_returns_the_offer(server, scheduler, offer):
    server.script("ACCEPT", (400, b"missing name"))
    launch(offer)
    with pytest.raises(mesoctl.InvalidError, match="missing name"):
        scheduler.poll()
    assert (scheduler.tasks, len(server.calls("DECLINE"))) == ({}, 1)


def test_acknowledges_only_handled_updates(server, scheduler):
    with pytest.raises(KeyError), scheduler:
        update(server, scheduler, "TASK_STARTING", uuid="MQ==")
        assert server.calls("ACKNOWLEDGE") == []
        update(server, scheduler, "TASK_RUNNING")
        update(server, scheduler, "TASK_FINISHED", uuid="Mg==")
        raise KeyError
    assert server.calls("ACKNOWLEDGE") == [{**TASK, "uuid": "MQ=="}]


def test_leaving_normally_acknowledges_an_operation(server, scheduler):
    operation = {"operation_id": {"value": "op"}, **AGENT}
    server.emit(
        "UPDATE_OPERATION_STATUS", status={**operation, "state": "OPERATION_FINISHED", "uuid": {"value": "MQ=="}}
    )
    with scheduler:
        expect(scheduler, mesoctl.OperationUpdate)
    assert server.calls("ACKNOWLEDGE_OPERATION_STATUS") == [{**operation, "uuid": "MQ=="}]


@pytest.mark.parametrize("reply", [DROP, (403,), (307,)])
def test_reconciles_a_lost_launch_until_it_is_reported(server, scheduler, offer, reply):
    server.script("ACCEPT", reply)
    launch(offer)
    expect(scheduler, mesoctl.Disconnected, mesoctl.Subscribed)
    until(lambda: scheduler.poll() or len(server.calls("RECONCILE")) == 2)
    assert server.calls("RECONCILE") == [{"tasks": [TASK]}] * 2
    assert server.requests[-1].headers["Mesos-Stream-Id"] == "2"
    assert update(server, scheduler, "TASK_LOST").is_terminal
    assert (scheduler.tasks, len(server.calls("ACCEPT"))) == ({}, 1)


def test_reconciles_restored_tasks(server, client):
    with client.scheduler({"name": "n", "id": {"value": "f"}}, {"t": "a"}) as scheduler:
        expect(scheduler, mesoctl.Subscribed)
        scheduler.poll()
    assert server.calls("RECONCILE")[0] == {"tasks": [TASK]}


def test_resubscribes_during_a_handler_and_drops_stale_offers(server, scheduler):
    scheduler.suppress()
    server.emit("OFFERS", offers=[OFFER])
    server.truncate()
    until(lambda: len(server.streams) == 2)
    expect(scheduler, mesoctl.Disconnected, mesoctl.Subscribed)
    again = server.calls("SUBSCRIBE")[1]
    assert (again["framework_info"]["id"], again["suppressed_roles"]) == ({"value": "f"}, ["*"])


def test_a_revive_during_an_election_takes_effect(server, scheduler):
    scheduler.suppress()
    server.script("SUBSCRIBE", (503,))
    server.truncate()
    until(lambda: len(server.calls("SUBSCRIBE")) > 1)
    scheduler.revive()
    server.script("SUBSCRIBE")
    expect(scheduler, mesoctl.Disconnected, mesoctl.Subscribed)
    assert server.calls("REVIVE") == [{"roles": ["*"]}]


def test_a_kill_follows_its_launch_and_is_repeated_after_a_failover(server, scheduler, offer):
    launch(offer)
    scheduler.kill("t")
    assert [request.name for request in server.requests[-2:]] == ["ACCEPT", "KILL"]
    server.truncate()
    expect(scheduler, mesoctl.Disconnected, mesoctl.Subscribed)
    update(server, scheduler, "TASK_RUNNING")
    assert server.calls("KILL") == [TASK, TASK]


@pytest.mark.parametrize("away", ["TASK_UNREACHABLE", "TASK_LOST", "TASK_UNKNOWN"])
def test_repeats_a_kill_with_its_grace_period_when_the_master_finds_the_task_again(server, scheduler, offer, away):
    launch(offer)
    scheduler.kill("t", grace_seconds=2)
    update(server, scheduler, away)
    update(server, scheduler, "TASK_RUNNING")
    update(server, scheduler, "TASK_RUNNING", uuid="AAE=")
    assert server.calls("KILL") == 2 * [{**TASK, "kill_policy": {"grace_period": {"nanoseconds": 2 * 10**9}}}]


def test_reconciles_a_lost_task_for_its_kill_without_reporting_the_loss_again(server, scheduler, offer):
    launch(offer)
    scheduler.kill("t")
    update(server, scheduler, "TASK_LOST")
    server.truncate()
    expect(scheduler, mesoctl.Disconnected, mesoctl.Subscribed)
    server.emit("UPDATE", status={**TASK, "state": "TASK_LOST", "reason": "REASON_RECONCILIATION"})
    assert update(server, scheduler, "TASK_RUNNING").state == "TASK_RUNNING"
    assert server.calls("RECONCILE")[0] == {"tasks": [{"task_id": {"value": "t"}}]}
    assert len(server.calls("KILL")) == 2


def test_reconciles_an_unknown_task_whose_kill_gets_no_response(server, scheduler):
    with ThreadPoolExecutor() as threads:
        event = threads.submit(scheduler.poll, DEADLINE)
        scheduler.kill("t")
        until(lambda: server.calls("RECONCILE"))
        server.emit("UPDATE", status={**TASK, "state": "TASK_RUNNING"})
        assert event.result().state == "TASK_RUNNING"
    assert len(server.calls("KILL")) == 2


def test_does_not_kill_a_new_task_with_the_id_of_a_lost_one(server, scheduler, offer):
    offer.hold()
    scheduler.kill("t")
    update(server, scheduler, "TASK_LOST")
    launch(offer)
    update(server, scheduler, "TASK_RUNNING")
    assert len(server.calls("KILL")) == 1


@pytest.mark.parametrize("overdue", ["response", "heartbeat"])
def test_leaves_a_frozen_leader_once_another_master_reports_a_successor(server, start_server, overdue):
    other = start_server()
    other.script("/leader", {"leader": {"id": server.address}}, {"leader": {"id": other.address}, "self": True})
    server.script("REVIVE", HANG)
    server.heartbeat = 3 if overdue == "heartbeat" else 600
    with mesoctl.connect([server.address, other.address]).scheduler("n") as scheduler:
        expect(scheduler, mesoctl.Subscribed)
        if overdue == "response":
            scheduler.revive()
        assert "no longer the leader" in expect(scheduler, mesoctl.Disconnected).reason
        expect(scheduler, mesoctl.Subscribed)
    assert len(other.received("/leader")) >= 2
    assert (len(server.streams), len(other.streams)) == (1, 1)


def test_decodes_other_events_and_skips_unknown_ones(server, scheduler):
    server.emit("A_LATER_EVENT")
    server.emit("RESCIND", offer_id={"value": "o"})
    server.emit("INVERSE_OFFERS", inverse_offers=[AGENT])
    server.emit("MESSAGE", **AGENT, executor_id={"value": "e"}, data="MQ==")
    server.emit("FAILURE", **AGENT)
    assert [scheduler.poll(DEADLINE) for _ in range(4)] == [
        mesoctl.Rescind("o"),
        mesoctl.InverseOffer(AGENT),
        mesoctl.Message("a", "e", b"1"),
        mesoctl.Failure("a", None, None),
    ]
    server.emit("ERROR", message="Framework failed over")
    with pytest.raises(mesoctl.ConflictError, match="failed over"):
        scheduler.poll(DEADLINE)


def test_teardown_is_repeated_and_a_message_is_not(server, scheduler):
    server.script("MESSAGE", DROP, {})
    server.script("TEARDOWN", DROP, {})
    with pytest.raises(mesoctl.OutcomeUnknownError):
        scheduler.message("a", "e", b"1")
    scheduler.teardown()
    assert (len(server.calls("TEARDOWN")), list(scheduler)) == (2, [])


def test_close_sends_pending_launches_and_no_teardown(server, scheduler, offer):
    launch(offer)
    scheduler.close()
    assert server.requests[-1].name == "ACCEPT"


def test_close_wakes_the_reading_thread(server, scheduler, offer):
    with ThreadPoolExecutor() as threads:
        future = threads.submit(scheduler.poll, 2 * DEADLINE)
        until(lambda: server.calls("DECLINE"))
        scheduler.close()
        assert future.result(DEADLINE) is None


def test_a_command_task_takes_arguments_and_further_fields():
    task = mesoctl.command_task("t", ["ls", "-l"], mesoctl.Allocation([], []), name="n", command={"user": "ann"})
    assert (task["name"], task["command"]) == (
        "n",
        {"shell": False, "value": "ls", "arguments": ["ls", "-l"], "user": "ann"},
    )


@pytest.mark.parametrize("is_held", [False, True])
@pytest.mark.parametrize("call", ["kill", "reconcile"])
def test_a_call_does_not_overtake_the_launch_of_its_task(server, scheduler, offer, call, is_held):
    if is_held:
        offer.hold()
        scheduler.poll()
    launch(offer)
    getattr(scheduler, call)("t")
    assert [request.name for request in server.requests[-2:]] == ["ACCEPT", call.upper()]


@pytest.mark.parametrize("trigger", ["poll", "close"])
def test_sends_the_launches_of_a_held_offer_without_a_filter(server, scheduler, offer, trigger):
    offer.hold()
    scheduler.poll()
    launch(offer)
    getattr(scheduler, trigger)()
    assert [call["filters"] for call in server.calls("ACCEPT")] == [{"refuse_seconds": 0}]


def test_a_decline_after_a_launch_filters_the_rest(server, offer):
    launch(offer)
    offer.decline(9)
    assert [call["filters"] for call in server.calls("ACCEPT")] == [{"refuse_seconds": 9}]


def test_an_unknown_task_is_terminal(server, scheduler):
    assert not update(server, scheduler, "TASK_UNREACHABLE").is_terminal
    assert update(server, scheduler, "TASK_UNKNOWN").is_terminal


def test_prefers_the_current_user_if_the_account_allows_it(server, client, monkeypatch):
    monkeypatch.setenv("LOGNAME", "bob")
    server.script("WHOAMI", {"whoami": {"run_as": ["ann", "bob"]}})
    with client.scheduler("n") as scheduler:
        expect(scheduler, mesoctl.Subscribed)
    assert server.calls("SUBSCRIBE")[0]["framework_info"]["user"] == "bob"


def test_withholds_a_reconciled_end_and_reconciles_until_the_agent_is_lost(server, scheduler):
    update(server, scheduler, "TASK_RUNNING")
    server.emit("UPDATE", status={**TASK, "state": "TASK_FINISHED", "reason": "REASON_RECONCILIATION"})
    until(lambda: scheduler.poll() or server.calls("RECONCILE"))
    assert scheduler.tasks == {"t": "a"}
    assert update(server, scheduler, "TASK_LOST", reason="REASON_RECONCILIATION").is_terminal


def test_charges_an_executor_once_and_never_changes_its_resources(server, scheduler, offer):
    info = mesoctl.executor_info("e", "true", cpus=0.1, mem=0)
    assert offer.take(cpus=0.3, executor=info) is None
    first, second, third = [offer.take(cpus=0.1, executor=info) for _ in range(3)]
    assert (first.executor, third) == (second.executor, None)
    reserved = {**OFFER, "resources": [{**CPUS, "role": "web"}]}
    server.emit("OFFERS", offers=[{**reserved, "executor_ids": [{"value": "e"}]}, reserved, reserved])
    assert expect(scheduler, mesoctl.Offer).take(cpus=0.3, executor=info).executor == first.executor
    assert expect(scheduler, mesoctl.Offer).take(cpus=0.1, executor=info) is None
    assert expect(scheduler, mesoctl.Offer).take(cpus=0.1, executor=info).executor != first.executor
