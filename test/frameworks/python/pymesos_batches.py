"""Does the same as batches.py with only PyMesos, the driver of task_processing."""

import os
import sys
import uuid

from pymesos import MesosSchedulerDriver, Scheduler

SIZE = {"cpus": 2.1, "mem": 32}
pending = ["first", "first"]
ended = set()


class Batches(Scheduler):
    def resourceOffers(self, driver, offers):
        for offer in offers:
            offered = {resource.name: resource.scalar.value for resource in offer.resources}
            if not pending or any(offered.get(name, 0) < SIZE[name] for name in SIZE):
                driver.declineOffer(offer.id)
                continue
            task = {
                "name": "batch",
                "task_id": {"value": f"{pending.pop()}.{uuid.uuid4()}"},
                "agent_id": offer.agent_id,
                "command": {"value": f"sh {os.getcwd()}/task.sh"},
                "resources": [{"name": name, "type": "SCALAR", "scalar": {"value": SIZE[name]}} for name in SIZE],
            }
            driver.launchTasks(offer.id, [task])
        # PyMesos aborts if a leader change interrupts a call, such as the one that declines an offer.
        if not pending:
            driver.suppressOffers()

    def statusUpdate(self, driver, status):
        if status.state in ("TASK_STARTING", "TASK_RUNNING") or status.task_id.value in ended:
            return
        ended.add(status.task_id.value)
        print("result:", status.task_id.value.split(".")[0], status.state.removeprefix("TASK_").lower())
        if len(ended) == 2:
            pending.extend(["second", "second"])
            driver.reviveOffers()
        elif len(ended) == 4:
            driver.stop()


framework = {"user": "root", "name": "taskproc", "hostname": "localhost", "checkpoint": True, "failover_timeout": 3600}
MesosSchedulerDriver(Batches(), framework, sys.argv[1], use_addict=True).run()
