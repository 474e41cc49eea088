"""A framework whose task counts until it is killed. See docs/frameworks/complete-framework.md."""

import sys
import threading
import uuid
from itertools import count

import mesoctl

NAME = "ticker-python"


def tick(task: mesoctl.Task, word: str, killed: threading.Event) -> None:
    seconds = int(task.data)
    for number in count(1):
        task.update("TASK_RUNNING", data=f"{word} {number}".encode())
        if killed.wait(seconds):
            break
    # A real task would save its work here, within the grace period.
    task.update("TASK_KILLED", data=f"had {task.kill_grace_seconds or 0:g} s to stop".encode())


def execute() -> None:
    killed: dict[str, threading.Event] = {}
    with mesoctl.executor() as executor:
        word = executor.subscription().data.decode()
        for event in executor:
            match event:
                case mesoctl.Launch(task):
                    killed[task.id] = threading.Event()
                    threading.Thread(target=tick, args=(task, word, killed[task.id]), daemon=True).start()
                case mesoctl.Kill(task):
                    killed[task.id].set()
                case mesoctl.SchedulerMessage(data):
                    executor.message(b"got " + data)


def schedule(is_stopping: bool) -> None:
    client = mesoctl.connect()
    store = client.store(NAME)
    framework: mesoctl.mesos.FrameworkOptions = {"name": NAME}
    tasks: dict[str, str | None] = {}  # The agent id of each task, or None, by task id.
    stored = {entry.key: entry.value.decode() for entry in store.entries()}
    if stored:
        framework["id"] = {"value": stored["framework"]}
        tasks[stored["task"]] = None
        print("taking over", stored["task"], flush=True)
    elif is_stopping:
        sys.exit("Nothing to stop.")

    executor = mesoctl.executor_info("ticker", [sys.executable, __file__, "--executor"], data=b"tick")
    has_greeted = False
    with client.scheduler(framework, tasks) as scheduler:
        for event in scheduler:
            match event:
                case mesoctl.Subscribed() if is_stopping:
                    scheduler.kill(stored["task"], grace_seconds=5)

                case mesoctl.Subscribed(framework_id):
                    stored["framework"] = framework_id

                case mesoctl.Offer() as offer if "task" not in stored:
                    if resources := offer.take(cpus=0.1, mem=32, executor=executor):
                        stored["task"] = f"ticker.{uuid.uuid4()}"
                        store.write({key: value.encode() for key, value in stored.items()})
                        offer.launch(mesoctl.executor_task(stored["task"], b"1", resources))
                        print("launched", stored["task"], flush=True)

                case mesoctl.Update(_, state, status):
                    print(f"{state}: {event.data.decode() or status.get('message', '')}", flush=True)
                    if event.is_terminal:
                        store.write({"framework": None, "task": None})
                        scheduler.teardown()
                    elif state == "TASK_RUNNING" and not (has_greeted or is_stopping):
                        scheduler.message(status["agent_id"]["value"], "ticker", b"hello")
                        has_greeted = True

                case mesoctl.Message(_, _, data):
                    print("message:", data.decode(), flush=True)


match sys.argv[1:]:
    case ["--executor"]:
        execute()
    case ["run" | "stop" as command]:
        schedule(is_stopping=command == "stop")
    case _:
        sys.exit("Usage: ticker.py run|stop")
