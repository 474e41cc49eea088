"""Runs task.sh with task_processing, which retries it and prints its output."""

import os
import sys

from task_processing.runners.sync import Sync
from task_processing.task_processor import TaskProcessor

processor = TaskProcessor()
processor.load_plugin(provider_module="task_processing.plugins.mesos")
executor = processor.executor_from_config("mesos_task", {"mesos_address": sys.argv[1], "role": "*"})
task = executor.TASK_CONFIG_INTERFACE(
    cmd=f"sh {os.getcwd()}/task.sh", containerizer="MESOS", cpus=0.6, offer_timeout=600
)
for provider in ("logging", "retrying"):
    executor = processor.executor_from_config(provider, {"downstream_executor": executor})
runner = Sync(executor)
result = runner.run(task)
print("result:", result.platform_type)
runner.stop()
