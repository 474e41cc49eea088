"""A framework that keeps notes on a persistent volume. See ../README.md."""

import shlex
import sys
import uuid

import mesoctl

NAME = "notes"
LABELS = {"owner": NAME}
client = mesoctl.connect()
store = client.store(NAME)


def has_volume(agent_id: str) -> bool:
    """Ask the master, because an offer also lacks the volume while it is in use or offered elsewhere."""
    return any(
        resource.get("disk", {}).get("persistence", {}).get("id") == NAME
        for agent in client.call({"type": "GET_AGENTS"})["get_agents"].get("agents", [])
        if agent["agent_info"]["id"]["value"] == agent_id
        for resource in agent["total_resources"]
    )


def is_home(offer: mesoctl.Offer) -> bool:
    """Once an agent is chosen, wait for it, instead of starting with an empty volume on another."""
    home = store.get("agent")
    return home is None or home.value.decode() == offer.agent_id


def add(scheduler: mesoctl.Scheduler, lease: mesoctl.StoreLease, note: str) -> None:
    command = f"echo {shlex.quote(note)} >>data/notes && sync data/notes && cat data/notes"
    for event in scheduler:
        match event:
            case mesoctl.Offer() if not scheduler.tasks and is_home(event):
                if not has_volume(event.agent_id) and event.reserve(LABELS, cpus=0.1, mem=32, disk=16):
                    event.create_volume(NAME, "data", 16, reservation=LABELS)
                    store.write({"agent": event.agent_id.encode()}, lease=lease)
                if resources := event.take(cpus=0.1, mem=32, reservation=LABELS, volume=NAME):
                    event.launch(mesoctl.command_task(str(uuid.uuid4()), command, resources))
            case mesoctl.Update(task_id, state, status) if event.is_terminal:
                scheduler.teardown()
                if state != "TASK_FINISHED":
                    sys.exit(f"The task ended with {state}: {status.get('message')}")
                sys.stdout.buffer.writelines(client.log(task_id))


def remove(scheduler: mesoctl.Scheduler, lease: mesoctl.StoreLease) -> None:
    for event in scheduler:
        if isinstance(event, mesoctl.Offer) and is_home(event):
            event.destroy_volume(NAME)
            # A failover can lose operations, so only a later offer confirms them.
            if not event.unreserve(LABELS) and not has_volume(event.agent_id):
                store.write({"agent": None}, lease=lease)
                scheduler.teardown()


if len(sys.argv) != 3:
    sys.exit("Usage: stateful.py ROLE NOTE|--remove")
role, argument = sys.argv[1:]
with store.lease("scheduler") as held, client.scheduler({"name": NAME, "role": role}, lease=held) as driver:
    if argument == "--remove":
        remove(driver, held)
    else:
        add(driver, held, argument)
