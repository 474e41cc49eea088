"""A POST stores a file and queues its conversion. A GET returns the worker's result."""

from pathlib import Path

from redis import Redis
from rq import Queue


def convert(name):
    Path("/data/out", name).write_bytes(Path("/data/in", name).read_bytes().upper())


def app(environ, start_response):
    name = environ["PATH_INFO"][1:]
    start_response("200 OK", [])
    if environ["REQUEST_METHOD"] == "GET":
        return [Path("/data/out", name).read_bytes()]
    Path("/data/in", name).write_bytes(environ["wsgi.input"].read())
    Queue(connection=Redis("redis")).enqueue(convert, name)
    return []
