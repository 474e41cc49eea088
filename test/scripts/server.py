#!/usr/bin/python3
"""A web server for the scripts, on 127.0.0.1:$PORT.

A GET returns "$VERSION PATH" with the status $STATUS, or with 200 for /health.
A POST appends its path, headers and body to posts.jsonl.
"""

import json
import os
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        status = 200 if self.path == "/health" else int(os.environ.get("STATUS", 200))
        self.respond(status, f"{os.environ.get('VERSION')} {self.path}")

    def do_POST(self):
        headers = {name.lower(): value for name, value in self.headers.items()}
        body = self.rfile.read(int(headers["content-length"])).decode()
        with open("posts.jsonl", "a") as posts:
            posts.write(json.dumps({"path": self.path, "headers": headers, "body": body}) + "\n")
        self.respond(200, "ok")

    def respond(self, status, text):
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())


ThreadingTCPServer.allow_reuse_address = True
ThreadingTCPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
