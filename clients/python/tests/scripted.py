"""A loopback server that stands in for a master and its services scheduler."""

import json
import queue
import threading
import time
from collections import defaultdict, deque
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from urllib.parse import parse_qsl

DEADLINE = 60
DROP = "close the connection without a response"
HANG = "never respond"


def until(condition):
    deadline = time.monotonic() + DEADLINE
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


class Server(ThreadingHTTPServer):
    """A request is named by the type of its call, or else by its path below /mesoctl/v2."""

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.address = self.services = f"127.0.0.1:{self.server_port}"
        self.requests = []
        self.replies = defaultdict(deque)
        self.streams = []
        self.heartbeat = 600
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def script(self, name, *replies):
        """A reply is a JSON body, (status, body, headers), DROP or HANG. The last one repeats."""
        self.replies[name] = deque(replies)

    def received(self, name):
        return [request for request in self.requests if request.name == name]

    def calls(self, name):
        return [request.body.get(name.lower()) for request in self.received(name)]

    def emit(self, kind, **body):
        self.streams[-1].put({"type": kind, kind.lower(): body})

    def truncate(self):
        for stream in self.streams:
            stream.put(None)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        with suppress(OSError):
            super().handle()

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        path, _, query = self.path.partition("?")
        name = body.get("type") or path.removeprefix("/mesoctl/v2/")
        replies = self.server.replies[name]
        reply = replies.popleft() if len(replies) > 1 else next(iter(replies), None)
        self.server.requests.append(
            SimpleNamespace(
                name=name,
                path=path,
                query=dict(parse_qsl(query)),
                body=body,
                headers=self.headers,
                peer=self.client_address,
            )
        )
        if reply in (DROP, HANG):
            self.close_connection = True
            self.rfile.read(1 if reply == HANG else 0)
        elif reply is not None:
            self.respond(*(reply if isinstance(reply, tuple) else (200, reply)))
        elif name == "SUBSCRIBE":
            self.stream()
        else:
            self.respond(200, {"lease": {"value": self.server.services}, "whoami": {}})

    do_GET = do_DELETE = do_POST

    def respond(self, status, body=b"", headers=()):
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for header in {"Content-Length": len(data), **dict(headers)}.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(data)

    def stream(self):
        server, events = self.server, queue.SimpleQueue()
        server.streams.append(events)
        self.close_connection = True
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.send_header("Mesos-Stream-Id", len(server.streams))
        self.end_headers()
        server.emit(
            "SUBSCRIBED",
            framework_id={"value": "f"},
            master_info={"id": server.address},
            heartbeat_interval_seconds=server.heartbeat,
        )
        for event in iter(events.get, None):
            data = json.dumps(event, ensure_ascii=False).encode()
            # Chunks of one byte split every length and every character.
            self.wfile.write(b"".join(b"1\r\n%c\r\n" % byte for byte in b"%d\n%b" % (len(data), data)))
