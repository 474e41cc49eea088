"""Uses the native API with nothing but the standard library, and prints what it saw as JSON.

Arguments: the URL of a standby, the CA file, and the tokens of two accounts that are bound to different roles.
"""

import json
import ssl
import sys
import urllib.error
import urllib.request
import uuid

URL, CA_FILE, TOKEN, OTHER_TOKEN = sys.argv[1:]
TLS = ssl.create_default_context(cafile=CA_FILE)


class NoRedirects(urllib.request.HTTPRedirectHandler):
    def redirect_request(self, *_):
        return None


OPENER = urllib.request.build_opener(
    urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=TLS), NoRedirects
)
responses = []


def call(path, body=None, token=TOKEN):
    """Returns the status, the headers and the body."""
    headers = {"Authorization": f"Bearer {token}"}
    if body is not None:
        headers |= {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())}
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{URL}/mesoctl/v2/{path}", data, headers)
    try:
        response = OPENER.open(request, timeout=90)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        content = response.read()
    responses.append(
        {
            "method": request.get_method(),
            "url": request.full_url,
            "status": response.status,
            "headers": dict(response.headers),
            "text": content.decode(errors="replace"),
        }
    )
    return response.status, response.headers, content


def call_json(path, body=None, token=TOKEN):
    status, _, content = call(path, body, token)
    assert status == 200, f"{path}: {status} {content}"
    return json.loads(content)


def follow_log(task, stream):
    output, offset = b"", 0
    while True:
        status, headers, content = call(f"logs/{task}?stream={stream}&offset={offset}&wait=60s")
        assert status == 200, f"{status} {content}"
        output, offset = output + content, int(headers["Mesoctl-Next-Offset"])
        if headers["Mesoctl-End"] == "true":
            return output.decode()


cursor = call_json("events")["cursor"]
other_cursor = call_json("events", token=OTHER_TOKEN)["cursor"]
document = {"kind": "job", "name": "shop/report", "cmd": "echo one; sleep 1; echo two; echo oops >&2; exit 3"}
run_id = call_json("runs", {"document": document})["name"]
task = call_json(f"runs/{run_id}")["tasks"][0]["id"]
followed = follow_log(task, "stdout")
run = call_json(f"runs/{run_id}?wait=60s")

codes = []
while codes[-1:] != [run["verdict"]["code"]]:
    page = call_json(f"events?after={cursor}&wait=60s")
    assert page["events"] and not page["reset"], page
    cursor = page["cursor"]
    codes += [event["verdict"]["code"] for event in page["events"] if event["name"] == run_id]

print(
    json.dumps(
        {
            "run": run,
            "followed": followed,
            "stderr": follow_log(task, "stderr"),
            "codes": codes,
            "other_statuses": [
                call(path, token=OTHER_TOKEN)[0] for path in (f"runs/{run_id}", f"logs/{task}", "jobs/shop/report")
            ],
            "other_events": call_json(f"events?after={other_cursor}", token=OTHER_TOKEN)["events"],
            "responses": responses,
        }
    )
)
