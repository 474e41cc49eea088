# Sends Marathon's forms for secrets with Debian's python3-marathon. Each task compares the value, and is healthy only if it matches.
import collections
import collections.abc
import hashlib
import json
import sys
import time

# Python 3.10 removed this alias, which the client still uses.
collections.Iterable = collections.abc.Iterable

from marathon import MarathonClient
from marathon.models import MarathonApp

DEADLINE_S = 60

client = MarathonClient(sys.argv[1])
value = sys.argv[2]
secrets = {"pw": {"source": "/py/db"}}
env = {"PASSWORD": {"secret": "pw"}}
timing = {"intervalSeconds": 21, "timeoutSeconds": 20, "maxConsecutiveFailures": 0, "delaySeconds": 0}
matches = "sha256sum | grep -q " + hashlib.sha256(value.encode()).hexdigest()
has_variable = 'printf %s "$PASSWORD" | ' + matches
has_both = has_variable + " && cat password | " + matches


def request(method, path, body=None):
    text = client._do_request(method, path, data=body and json.dumps(body)).text
    assert value not in text, text
    return text and json.loads(text)


def until_deployed():
    end = time.monotonic() + DEADLINE_S
    while client.list_deployments():
        assert time.monotonic() < end, request("GET", "/v2/apps?embed=apps.lastTaskFailure")
        time.sleep(0.1)


def checks(command):
    return [{"protocol": "COMMAND", "command": {"value": command}, **timing}]


client.create_app(
    "/py/env",
    MarathonApp(cmd="sleep 1000", cpus=0.1, mem=32, env=env, secrets=dict(secrets), health_checks=checks(has_variable)),
)

# The client has no model for pods or for secret volumes, so these use its request method.
volume = {"containerPath": "password", "secret": "pw"}
request(
    "POST",
    "/v2/apps",
    {
        "id": "/py/file",
        "cmd": "sleep 1000",
        "cpus": 0.1,
        "mem": 32,
        "env": env,
        "secrets": secrets,
        "container": {"type": "MESOS", "volumes": [volume]},
        "healthChecks": checks(has_both),
    },
)
container = {
    "name": "a",
    "exec": {"command": {"shell": "sleep 1000"}},
    "resources": {"cpus": 0.1, "mem": 32},
    "volumeMounts": [{"name": "pw", "mountPath": "password"}],
    "healthCheck": {"exec": {"command": {"shell": has_both}}, **timing},
}
shared = {"secrets": secrets, "environment": env, "volumes": [{"name": "pw", "secret": "pw"}]}
request("POST", "/v2/pods", {"id": "/py/secret-pod", "containers": [container], **shared})
until_deployed()

app = client.get_app("/py/env")
assert (app.tasks_healthy, app.env, app.secrets["pw"].source) == (1, env, "/py/db"), app
app = request("GET", "/v2/apps/py/file")["app"]
assert (app["tasksHealthy"], app["secrets"], app["container"]["volumes"]) == (1, secrets, [volume]), app
pod = request("GET", "/v2/pods/py/secret-pod::status")
assert (pod["status"], {key: pod["spec"][key] for key in shared}) == ("STABLE", shared), pod

client.delete_group("/py", force=True)
until_deployed()
