"""The program that test/clients/conformance-program.ts drives. It uses only the public API."""

import functools
import json
import sys
import threading
from collections import deque
from collections.abc import Callable
from typing import Any

import mesoctl

WAIT_SECONDS = 240
client = functools.cache(mesoctl.connect)


def emit(**line: object) -> None:
    print(json.dumps(line), flush=True)


def follow_events(after: str | None, name: str) -> object:
    found: list[mesoctl.types.Event] = []
    for event in client().events(after):
        if isinstance(event, mesoctl.Reset):
            return {"events": found, "reset": True}
        if event["name"] == name:
            found.append(event)
            if event["deleted"]:
                break
    return {"events": found, "reset": False}


def run_framework(request: dict[str, Any]) -> None:
    framework: mesoctl.mesos.FrameworkOptions = {
        "name": request["name"],
        "roles": [request["role"]],
        "user": request["user"],
    }
    if "id" in request:
        framework["id"] = {"value": request["id"]}
    waiting = deque((index, 1) for index in range(0 if "id" in request else request["tasks"]))
    running, finished = set(), set()
    with client().scheduler(framework) as scheduler:
        for event in scheduler:
            match event:
                case mesoctl.Subscribed(framework_id):
                    emit(subscribed=framework_id)
                case mesoctl.Offer():
                    while waiting and (resources := event.take(cpus=0.01, mem=32)):
                        index, attempt = waiting.popleft()
                        running.add(task_id := f"{index}-{attempt}")
                        event.launch(mesoctl.command_task(task_id, f"{request['cmd']} {index}", resources))
                case mesoctl.Update(task_id, state, status):
                    emit(update=task_id, state=state, uuid=status.get("uuid"))
                    index, attempt = map(int, task_id.split("-"))
                    if state == "TASK_FINISHED":
                        if request.get("hang"):
                            threading.Event().wait()
                        finished.add(index)
                    elif event.is_terminal and task_id in running:
                        waiting.append((index, attempt + 1))
                        scheduler.revive()
                    if event.is_terminal:
                        running.discard(task_id)
                    if len(finished) == request["tasks"]:
                        scheduler.teardown()


def kill_when_away(is_partition_aware: bool) -> None:
    framework: mesoctl.mesos.FrameworkOptions = {"name": "kill"}
    framework["capabilities"] = [{"type": "PARTITION_AWARE"}] if is_partition_aware else []
    is_launched = is_killed = False
    with client().scheduler(framework) as scheduler:
        for event in scheduler:
            match event:
                case mesoctl.Offer() if not is_launched and (resources := event.take(cpus=0.01, mem=32)):
                    event.launch(mesoctl.command_task("t", "exec sleep 1000", resources))
                    is_launched = True
                case mesoctl.Update(task_id, state):
                    if not is_killed and state in ("TASK_UNREACHABLE", "TASK_LOST"):
                        scheduler.kill(task_id)
                        is_killed = True
                    emit(state=state)
                    if state == "TASK_KILLED":
                        scheduler.teardown()


def use_offer(role: str, steps: list[dict[str, Any]]) -> list[bool]:
    with client().scheduler({"name": "offer", "role": role}) as scheduler:
        offer = next(event for event in scheduler if isinstance(event, mesoctl.Offer))
        actions: dict[str, Callable[[Any], object]] = {
            "reserve": lambda s: offer.reserve(s["labels"], **s["needs"]),
            "createVolume": lambda s: offer.create_volume(s["id"], s["path"], s["size"], reservation=s["labels"]),
            "take": lambda s: offer.take(**s["needs"]),
            "destroyVolume": lambda s: offer.destroy_volume(s["id"]),
            "unreserve": lambda s: offer.unreserve(s["labels"]),
        }
        results = [bool(actions[step["do"]](step)) for step in steps]
        offer.accept()
        scheduler.teardown()
    return results


def run_standby(namespace: str, role: str) -> None:
    store = client().store(namespace)
    framework: mesoctl.mesos.FrameworkOptions = {"name": "standby", "role": role}
    with store.lease("scheduler", ttl=60) as lease:
        if known := store.get("framework"):
            framework["id"] = {"value": known.value.decode()}
        with client().scheduler(framework, lease=lease) as scheduler:
            for event in scheduler:
                if isinstance(event, mesoctl.Subscribed):
                    store.write({"framework": event.framework_id.encode()}, lease=lease)
                    claim = scheduler.claim({"cpus": 1})
                    scheduler.release_claim()
                    keys = [entry.key for entry in store.entries()]
                    emit(subscribed=event.framework_id, lease=lease.id, keys=keys, claim=claim["state"])


def handle(request: dict[str, Any]) -> object:
    match request["op"]:
        case "apply":
            client().apply(request["document"]).wait(WAIT_SECONDS)
        case "scale":
            client().scale(request["name"], request["instances"]).wait(WAIT_SECONDS)
        case "app":
            return client().api.get_app(request["name"])
        case "delete":
            return client().api.delete_app(request["name"])
        case "events":
            return follow_events(request.get("after"), request["name"])
        case "run":
            return client().run(request["document"]).id
        case "wait":
            client().get_run(request["id"]).wait(WAIT_SECONDS)
        case "log":
            with open(request["path"], "wb") as file:
                for chunk in client().log(request["task"], follow=True):
                    file.write(chunk)
                    file.flush()
        case "call":
            return client().call(request["call"])
        case "roundTrip":
            return {"AppDocument": mesoctl.types.AppDocument, "Offer": mesoctl.mesos.Offer}[request["type"]](
                request["value"]
            )
        case "take":
            remaining = mesoctl.RemainingResources(request["resources"])
            taken = [remaining.take(**need) for need in request["needs"]]
            return [one and {"resources": one.resources, "ports": one.ports} for one in taken]
        case "framework":
            run_framework(request)
        case "killWhenAway":
            kill_when_away(request["partitionAware"])
        case "offer":
            return use_offer(request["role"], request["steps"])
        case "standby":
            run_standby(request["namespace"], request["role"])
        case other:
            raise ValueError(f"unknown op {other}")
    return None


for text in sys.stdin:
    try:
        emit(result=handle(json.loads(text)))
    except mesoctl.MesoctlError as error:
        verdict = error.verdict["code"] if isinstance(error, mesoctl.VerdictError) else None
        paths = [field["path"] for field in error.fields]
        emit(error={"code": error.code, "message": error.message, "paths": paths, "verdict": verdict})
