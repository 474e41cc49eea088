"""A web server that greets each visitor, and counts the visits in PostgreSQL."""

import os
import signal
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from postgres import Database, DatabaseError

GREETING = os.environ["GREETING"]
# The host name "db" is the name of the other service in compose.yaml.
DATABASE = Database(host="db", port=5432, user="postgres", password=os.environ["DB_PASSWORD"])


class Counter(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path != "/":
            self.send_error(404)
            return
        number = DATABASE.query("insert into visits default values returning number")
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.end_headers()
        self.wfile.write(f"{GREETING}, visitor {number}\n".encode())


def main() -> None:
    # The first process of a container ignores SIGTERM unless it has a handler.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    try:
        DATABASE.query("create table if not exists visits (number serial)")
    except (DatabaseError, OSError) as error:
        sys.exit(f"cannot use the database: {error}")
    server = ThreadingHTTPServer(("", 8000), Counter)
    print("listening on port 8000", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
