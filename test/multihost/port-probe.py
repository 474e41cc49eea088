"""Answers HTTP and UDP with the id of its app. A POST makes it try a list of targets."""

import json
import os
import socket
import socketserver
import threading

NAME = os.environ["MARATHON_APP_ID"].encode()
ADDRESS = ("::", int(os.environ["PORT_MAIN"]))


def attempt(target, seconds):
    kind = socket.SOCK_DGRAM if target.get("protocol") == "udp" else socket.SOCK_STREAM
    target["answer"] = "closed"
    family, _, _, _, address = socket.getaddrinfo(target["host"], target["port"], type=kind)[0]
    with socket.socket(family, kind) as client:
        client.settimeout(seconds)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        try:
            if kind == socket.SOCK_STREAM:
                client.connect(address)
                target["answer"] = "connected"
                client.settimeout(60)
            client.sendto(b"GET / HTTP/1.0\r\n\r\n", address)
            target["answer"] = client.recv(1000).decode("latin1").split("\n")[-1] or "connected"
        except OSError:
            pass


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        length = 0
        while line := self.rfile.readline().strip().lower():
            if line.startswith(b"content-length:"):
                length = int(line[15:])
        body = NAME
        if length:
            targets, seconds = json.loads(self.rfile.read(length))
            threads = [threading.Thread(target=attempt, args=(target, seconds)) for target in targets]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            body = json.dumps(targets).encode()
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6
    request_queue_size = 100


udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
udp.bind(ADDRESS)
threading.Thread(target=Server(ADDRESS, Handler).serve_forever, daemon=True).start()
while True:
    udp.sendto(NAME, udp.recvfrom(1000)[1])
