"""Runs task.sh with libmesos' driver for Python 2.7, and starts it again until it has finished."""

import os
import sys
import uuid

from mesos.interface import Scheduler, mesos_pb2
from mesos.scheduler import MesosSchedulerDriver

SIZE = {"cpus": 0.6, "mem": 32}


class OneTask(Scheduler):
    task_id = None

    def resourceOffers(self, driver, offers):
        for offer in offers:
            offered = {resource.name: resource.scalar.value for resource in offer.resources}
            if self.task_id or any(offered.get(name, 0) < SIZE[name] for name in SIZE):
                driver.declineOffer(offer.id)
                continue
            task = mesos_pb2.TaskInfo(name="legacy", slave_id=offer.slave_id)
            task.task_id.value = self.task_id = str(uuid.uuid4())
            task.command.value = "sh " + os.path.abspath("task.sh")
            for name in SIZE:
                task.resources.add(name=name, type=mesos_pb2.Value.SCALAR).scalar.value = SIZE[name]
            driver.launchTasks(offer.id, [task])

    def statusUpdate(self, driver, status):
        print("update: " + mesos_pb2.TaskState.Name(status.state))
        if status.state == mesos_pb2.TASK_FINISHED:
            driver.stop()
        elif status.state in (mesos_pb2.TASK_KILLED, mesos_pb2.TASK_LOST) and status.task_id.value == self.task_id:
            self.task_id = None


framework = mesos_pb2.FrameworkInfo(user="", name="legacy", principal="legacy", role="legacy", failover_timeout=600)
framework.hostname = "localhost"
arguments = [OneTask(), framework, sys.argv[1], True]
if os.path.exists("legacy.token"):
    with open("legacy.token") as token:
        arguments.append(mesos_pb2.Credential(principal="legacy", secret=token.read()))
driver = MesosSchedulerDriver(*arguments)
sys.exit(0 if driver.run() == mesos_pb2.DRIVER_STOPPED else 1)
