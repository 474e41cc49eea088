"""Stores the body of a PUT below /data, and returns it for a GET."""

import pathlib
import subprocess


def app(environ, start_response):
    path = pathlib.Path("/data" + environ["PATH_INFO"])
    if environ["REQUEST_METHOD"] == "PUT":
        # A child process writes the file, so the request fails if every process gets the stop signal.
        with path.open("wb") as file:
            writer = subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=file)
            writer.communicate(environ["wsgi.input"].read())
        start_response("201 Created" if writer.returncode == 0 else "500 Internal Server Error", [])
        return []
    if not path.is_file():
        start_response("404 Not Found", [])
        return []
    start_response("200 OK", [])
    return [path.read_bytes()]
