"""Keeps generated waits short, and aims half of the generated names at objects that exist."""
import json
import os
import re
import zlib

import schemathesis

# The names by collection, such as {"apps": ["shop/web"]}.
NAMES = json.loads(os.environ["EXISTING_NAMES"])
MAX_WAIT = "20ms"


def choose(collection, generated):
    """Depends only on the generated value, so that a failure can be repeated and shrunk."""
    digest = zlib.crc32(repr(generated).encode())
    names = NAMES.get(collection)
    return names[digest // 2 % len(names)] if names and isinstance(generated, str) and digest % 2 else generated


@schemathesis.hook
def before_call(context, case, kwargs):
    if re.fullmatch(r"[0-9]{1,9}(ms|s|m)", str((case.query or {}).get("wait"))):
        case.query["wait"] = MAX_WAIT
    collection = case.path.split("/")[3]
    # Deleting the objects would leave the other operations nothing to read.
    if case.method.upper() != "DELETE":
        for key, value in (case.path_parameters or {}).items():
            case.path_parameters[key] = choose(collection, value)
    if isinstance(case.body, dict):
        if "name" in case.body:
            case.body["name"] = choose(f"{case.body.get('kind')}s", case.body["name"])
        if "job" in case.body:
            case.body["job"] = choose("jobs", case.body["job"])
