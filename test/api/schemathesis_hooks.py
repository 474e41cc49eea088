"""Steers half of the generated requests past the first checks, keeps waits short, and records each response's status.

Every decision depends only on the generated values, so that a failure can be repeated and shrunk.
"""

import json
import os
import re
import zlib

import schemathesis

# The names by collection, such as {"apps": ["shop/web"]}.
NAMES = json.loads(os.environ["EXISTING_NAMES"])
STATUS_FILE = os.environ["STATUS_FILE"]
MAX_WAIT = "20ms"
KEPT_POD = "kept"
KINDS = ("app", "pod", "job")


def digest(*values):
    return zlib.crc32(repr(values).encode("utf-8", "replace"))


def pick(collection, generated):
    names = NAMES.get(collection)
    return names[digest(generated) % len(names)] if names and isinstance(generated, str) else generated


def simplify(keys, required):
    """Keeps three generated keys, because a definition with many breaks some rule almost always."""
    kept = sorted(keys, key=lambda key: digest(key, keys[key]))[:3]
    return {**{key: keys[key] for key in kept}, **required}


def make_plausible(document, kinds):
    if not isinstance(document, dict):
        return document
    number = digest(document)
    kind = document.get("kind") if document.get("kind") in kinds else kinds[number % len(kinds)]
    required = {"kind": kind, "name": f"generated/{kind}{number % 5}"}
    if kind != "pod":
        return simplify(document, required | ({} if "args" in document else {"cmd": "true"}))
    containers = document.get("containers")
    first = next(iter(containers.values()), {}) if isinstance(containers, dict) else {}
    container = simplify(first, {"cmd": "true"}) if isinstance(first, dict) else first
    return simplify(document, required | {"containers": {"main": container}})


def steer(case):
    collection = case.path.split("/")[3]
    for key, value in (case.path_parameters or {}).items():
        # Deleting the existing objects would leave the other operations nothing to read.
        is_deletion = case.method.upper() == "DELETE"
        case.path_parameters[key] = (
            f"generated/{collection[:-1]}{digest(value) % 5}" if is_deletion else pick(collection, value)
        )
    (case.query or {}).pop("if_version", None)
    body = case.body
    if not isinstance(body, dict):
        return
    body.pop("if_version", None)
    if "name" in body:
        body["name"] = pick(f"{body.get('kind')}s", body["name"])
    if isinstance(body.get("documents"), list):
        body["documents"] = [make_plausible(document, KINDS) for document in body["documents"][:2]]
    if "document" in body:
        body.pop("job", None)
        body["document"] = make_plausible(body["document"], ("job",))
    elif collection == "runs":
        body["job"] = pick("jobs", body.get("job", ""))


@schemathesis.hook
def before_call(context, case, kwargs):
    if re.fullmatch(r"[0-9]{1,9}(ms|s|m)", str((case.query or {}).get("wait"))):
        case.query["wait"] = MAX_WAIT
    number = digest(case.path, case.path_parameters, case.query, case.body if isinstance(case.body, dict) else None)
    if number % 2 == 0:
        steer(case)
        if "Idempotency-Key" in (case.headers or {}):
            case.headers["Idempotency-Key"] = str(number)
    # Schemathesis also takes names from responses. The pod whose logs it reads has to keep its tasks.
    if case.method.upper() != "GET":
        for part in (case.path_parameters, case.body):
            if isinstance(part, dict) and part.get("name") == KEPT_POD:
                part["name"] = "db"


@schemathesis.hook
def after_call(context, case, response):
    with open(STATUS_FILE, "a", encoding="utf-8") as file:
        print(case.method.upper(), case.path, response.status_code, file=file)
