"""The shop's web service. POST /N stores the row N, and GET /rows lists all rows. Its health check needs no database.

The image has no driver, so this speaks https://www.postgresql.org/docs/15/protocol-message-formats.html itself.
"""

import http.server
import os
import socket
import sys
from pathlib import Path

VERSION = os.environ["VERSION"]
DEFECT = os.environ["DEFECT"]
USER = Path("/run/secrets/login").read_bytes()


def frame(kind, body):
    return kind + (len(body) + 5).to_bytes(4, "big") + body + b"\0"


def query(sql):
    """Return the first column of each row once the statement is committed. The password equals the user name."""
    with socket.create_connection(("db", 5432), timeout=50) as db:
        startup = b"\0\3\0\0user\0" + USER + b"\0database\0postgres\0"
        db.sendall(frame(b"", startup) + frame(b"p", USER) + frame(b"Q", sql.encode()))
        stream, rows, is_complete = db.makefile("rb"), [], False
        while kind := stream.read(1):
            body = stream.read(int.from_bytes(stream.read(4), "big") - 4)
            if kind == b"E":
                raise OSError(body.replace(b"\0", b" ").decode())
            if kind == b"D":
                rows.append(body[6:].decode())
            is_complete |= kind == b"C"
            if kind == b"Z" and is_complete:
                db.sendall(b"X\0\0\0\4")
                return rows
    raise OSError("the database closed the connection")


class Shop(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.respond(lambda: " ".join(query("select id from orders")) if self.path == "/rows" else VERSION)

    def do_POST(self):
        table = "misspelled" if DEFECT == "errors" else "orders"
        self.respond(lambda: query(f"insert into {table} values ({int(self.path[1:])}) returning '{VERSION}'")[0])

    def respond(self, produce):
        try:
            status, text = 200, produce()
        except OSError as error:
            status, text = 500, str(error)
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


if DEFECT == "crash":
    sys.exit("This version crashes at its start.")
http.server.ThreadingHTTPServer(("", 8000), Shop).serve_forever()
