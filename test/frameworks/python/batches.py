"""Runs task.sh twice with task_processing, and twice more when both tasks have ended. No task is retried."""

import os
import sys

from task_processing.task_processor import TaskProcessor

processor = TaskProcessor()
processor.load_plugin(provider_module="task_processing.plugins.mesos")
executor = processor.executor_from_config("mesos_task", {"mesos_address": sys.argv[1], "role": "*"})
# A task takes more than half of an agent, so each agent gets one.
settings = {"cmd": f"sh {os.getcwd()}/task.sh", "containerizer": "MESOS", "cpus": 2.1, "offer_timeout": 600}
results = (event for event in iter(executor.get_event_queue().get, None) if event.kind == "task" and event.terminal)
for batch in ("first", "second"):
    for _ in range(2):
        executor.run(executor.TASK_CONFIG_INTERFACE(name=batch, **settings))
    for _ in range(2):
        result = next(results)
        print("result:", result.task_config.name, result.platform_type)
executor.stop()
