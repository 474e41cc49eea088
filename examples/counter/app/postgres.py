"""A minimal PostgreSQL client, so that the sample runs on the plain Python image.

It sends the password unencrypted. In a real program, use a driver such as psycopg.
"""

import socket
import struct
from dataclasses import dataclass
from typing import BinaryIO

PROTOCOL_VERSION = struct.pack("!HH", 3, 0)

# The first byte of a message is its type. Only the startup message has no type.
STARTUP, PASSWORD, QUERY, TERMINATE = b"", b"p", b"Q", b"X"
DATA_ROW, ERROR, READY = b"D", b"E", b"Z"


class DatabaseError(Exception):
    """The server rejected the login or the statement."""


@dataclass(frozen=True)
class Database:
    host: str
    port: int
    user: str
    password: str

    def query(self, sql: str) -> str | None:
        """Runs a statement that selects at most one value, and returns that value."""
        with socket.create_connection((self.host, self.port), timeout=10) as server, server.makefile("rb") as replies:
            server.sendall(_message(STARTUP, PROTOCOL_VERSION + f"user\0{self.user}\0\0".encode()))
            server.sendall(_message(PASSWORD, f"{self.password}\0".encode()))
            _read_result(replies)
            server.sendall(_message(QUERY, f"{sql}\0".encode()))
            value = _read_result(replies)
            server.sendall(_message(TERMINATE, b""))
            return value


def _message(kind: bytes, body: bytes) -> bytes:
    return kind + struct.pack("!I", len(body) + 4) + body


def _read_result(replies: BinaryIO) -> str | None:
    """Reads until the server is ready for a statement, and returns the value that it sent."""
    value = None
    while header := replies.read(5):
        kind, length = struct.unpack("!cI", header)
        body = replies.read(length - 4)
        if kind == READY:
            return value
        if kind == DATA_ROW:
            # The value follows the number of columns (2 bytes) and its own length (4 bytes).
            value = body[6:].decode()
        if kind == ERROR:
            fields = {field[:1]: field[1:] for field in body.split(b"\0")}
            raise DatabaseError(fields[b"M"].decode())
    raise DatabaseError("the server closed the connection")
