"""A framework that runs 100 tasks, survives failovers and relaunches lost tasks. See ../README.md."""

import uuid

import mesoctl

COUNT = 100
waiting = list(range(COUNT))
running: dict[str, int] = {}

with mesoctl.connect().scheduler("run-tasks") as scheduler:
    for event in scheduler:
        match event:
            case mesoctl.Offer() as offer:
                while waiting and (resources := offer.take(cpus=0.1, mem=32)):
                    task_id = str(uuid.uuid4())
                    running[task_id] = index = waiting.pop()
                    offer.launch(mesoctl.command_task(task_id, f"echo task {index}", resources))
            # An update may arrive twice.
            case mesoctl.Update(task_id, state, status) if event.is_terminal and task_id in running:
                index = running.pop(task_id)
                if state != "TASK_FINISHED":
                    print(f"relaunching task {index} after {state}: {status.get('message')}")
                    waiting.append(index)
                    scheduler.revive()
                elif not waiting and not running:
                    scheduler.teardown()
print(f"{COUNT} tasks finished")
