# Runs Debian's python3-marathon against a real cluster. This client maps every response key to an attribute, and fails on unknown keys.
import collections
import collections.abc
import json
import sys
import threading
import time
import urllib.request

# Python 3.10 removed this alias, which the client still uses.
collections.Iterable = collections.abc.Iterable

from marathon import MarathonClient
from marathon.exceptions import ConflictError, MarathonHttpError, NotFoundError
from marathon.models import MarathonApp, MarathonGroup

DEADLINE_S = 60

client = MarathonClient(sys.argv[1])
events = []


def follow():
    for event in client.event_stream():
        events.append(type(event).__name__)


def until(what, condition):
    end = time.monotonic() + DEADLINE_S
    while time.monotonic() < end:
        found = condition()
        if found:
            print(what)
            return found
        time.sleep(0.1)
    raise SystemExit(f"waited {DEADLINE_S} s until {what}; events: {events}")


def running(app_id, count):
    return lambda: len([task for task in client.list_tasks(app_id) if task.started_at]) == count


def quiet():
    return client.list_deployments() == []


threading.Thread(target=follow, daemon=True).start()
until("the event stream is open", lambda: "MarathonEventStreamAttached" in events)

info = client.get_info()
print("Marathon", info.version, info.marathon_config.mesos_user, info.http_config.http_port)
print("leader", client.get_leader()["leader"])

app = client.create_app("py/web", MarathonApp(cmd="sleep 1000", cpus=0.1, mem=32, instances=1, labels={"a": "b"}))
print("created", app.id, app.version)
until("one task runs", running("/py/web", 1))
until("no deployment is left", quiet)
try:
    client.create_app("py/web", MarathonApp(cmd="sleep 1000", cpus=0.1, mem=32))
    raise SystemExit("created twice")
except ConflictError as error:
    print("refused:", error.error_message)

client.scale_app("/py/web", instances=2)
until("two tasks run", running("/py/web", 2))
until("no deployment is left", quiet)
for embedded in client.list_apps(embed_tasks=True, embed_task_stats=True, embed_failures=True, embed_readiness=True):
    print("listed", embedded.id, embedded.tasks_running, len(embedded.tasks))
print("read", client.get_app("/py/web", embed_tasks=True).upgrade_strategy)
client.update_app("/py/web", MarathonApp(cmd="sleep 2000"))
until("the change is done", quiet)
versions = client.list_versions("/py/web")
print("first version:", client.get_version("/py/web", versions[-1]).cmd)
client.rollback_app("/py/web", versions[-1])
until("it is as it was", quiet)
print("now:", client.get_app("/py/web").cmd)

killed = client.kill_task("/py/web", client.list_tasks("/py/web")[0].id)
print("killed", killed.app_id)
print("killed", len(client.kill_tasks("/py/web")))
until("tasks run again", running("/py/web", 1))
client.restart_app("/py/web", force=True)
until("it is restarted", quiet)

# No agent has this many CPUs, so the app stays in the launch queue, which reports the reason.
client.create_app("/py/big", MarathonApp(cmd="true", cpus=1000, mem=32))
queued = until("the queue has an app", client.list_queue)
print("queued", queued[0].app.id, queued[0].count)
deployment = client.list_deployments()[0]
print("deployment", deployment.affected_apps, deployment.current_step, deployment.total_steps)
client.delete_deployment(deployment.id, force=True)

# The client has no pod API, but pods appear in the queue, deployments, groups and events.
container = {
    "name": "a",
    "exec": {"command": {"shell": "true"}},
    "resources": {"cpus": 1000, "mem": 32},
    "endpoints": [{"name": "http"}],
    "healthCheck": {"http": {"endpoint": "http"}},
}
urllib.request.urlopen(
    sys.argv[1] + "/v2/pods", json.dumps({"id": "/py/pod", "containers": [container]}).encode(), DEADLINE_S
)
until("the queue has a pod", lambda: "/py/pod" in [item.app.id for item in client.list_queue()])
until(
    "a deployment has it",
    lambda: ["/py/pod"] in [[action.pod for action in one.current_actions] for one in client.list_deployments()],
)
print("beside it", [app.id for app in client.get_group("/py").apps])
urllib.request.urlopen(
    urllib.request.Request(sys.argv[1] + "/v2/pods/py/pod?force=true", method="DELETE"), timeout=DEADLINE_S
)

client.create_group(MarathonGroup(id="/team", apps=[MarathonApp(id="a", cmd="sleep 1000", cpus=0.1, mem=32)]))
until("a group runs", running("/team/a", 1))
until("no deployment is left", quiet)
print("groups", sorted(group.id for group in client.list_groups()))
client.scale_group("/team", 2)
until("a group is scaled", running("/team/a", 2))
print("group", client.get_group("/team").apps[0].instances)

try:
    client.update_app("/py/web", MarathonApp(cmd="true", args=["true"]))
    raise SystemExit("took both cmd and args")
except MarathonHttpError as error:
    print("invalid:", error.error_message)
try:
    client.get_app("/none")
    raise SystemExit("found what is not there")
except NotFoundError as error:
    print("unknown:", error.error_message)

client.delete_group("/team", force=True)
for app_id in ("/py/web", "/py/big"):
    client.delete_app(app_id, force=True)
until("everything is gone", lambda: client.list_apps() == [] and quiet() and client.list_tasks() == [])
until(
    "all kinds of events came",
    lambda: (
        {
            "MarathonApiPostEvent",
            "MarathonStatusUpdateEvent",
            "MarathonInstanceChangedEvent",
            "MarathonDeploymentInfo",
            "MarathonDeploymentSuccess",
            "MarathonDeploymentStepSuccess",
            "MarathonGroupChangeSuccess",
            "MarathonAppTerminatedEvent",
            "MarathonPodCreatedEvent",
            "MarathonPodDeletedEvent",
        }
        <= set(events)
    ),
)
