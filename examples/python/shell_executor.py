"""An executor that runs each task's data as a shell command, and returns its output. See ../README.md."""

from subprocess import PIPE, Popen
from threading import Thread

import mesoctl

children: dict[mesoctl.Task, Popen[bytes]] = {}


def report(task: mesoctl.Task, child: Popen[bytes]) -> None:
    output = child.communicate()[0]
    del children[task]
    try:
        task.fail(f"exit status {child.returncode}") if child.returncode else task.finish(output)
    except mesoctl.InvalidError as too_large:
        task.fail(too_large.message)


with mesoctl.executor() as executor:
    for event in executor:
        match event:
            case mesoctl.Launch(task):
                task.running()
                children[task] = Popen(task.data, shell=True, stdout=PIPE)
                Thread(target=report, args=(task, children[task]), daemon=True).start()
            case mesoctl.Kill(task) if child := children.get(task):
                task.killed()
                child.kill()
            case mesoctl.SchedulerMessage(data):
                executor.message(data)
