"""An HTTP service of login sessions. Each replica pushes all that it knows to its peers twice a second.

usage: sessions.py PEER,PEER,... [--keep-tombstones]

A logout leaves a tombstone, which wins over the session. The mistake: without --keep-tombstones, a replica drops its tombstones
after GRACE seconds. A peer that was cut off for longer still has the session, and hands it back to all others.
"""

import contextlib
import json
import secrets
import socket
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

GRACE = float("inf") if "--keep-tombstones" in sys.argv else 1.5

lock = threading.Lock()
users: dict[str, str] = {}  # by token
tombstones: dict[str, float] = {}  # the time of the logout, by token


def merge(new_users: dict[str, str], new_tombstones: dict[str, float]) -> bytes:
    """Add to this replica's state, and return all of it."""
    with lock:
        users.update(new_users)
        tombstones.update(new_tombstones)
        for token, logout in list(tombstones.items()):
            users.pop(token, None)
            if time.time() - logout > GRACE:
                del tombstones[token]
        return json.dumps([users, tombstones]).encode()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/replicate":
            merge(*json.loads(body))
            self.answer(204)
        else:
            token = secrets.token_hex(4)
            merge({token: body.decode()}, {})
            self.answer(201, token)

    def do_GET(self) -> None:
        user = users.get(self.path.removeprefix("/sessions/"))
        self.answer(401 if user is None else 200, user or "")

    def do_DELETE(self) -> None:
        merge({}, {self.path.removeprefix("/sessions/"): time.time()})
        self.answer(204)

    def answer(self, status: int, text: str = "") -> None:
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(text.encode())


def push(peer: str) -> None:
    while True:
        time.sleep(0.5)
        with contextlib.suppress(OSError):
            urlopen(f"http://{peer}:8080/replicate", merge({}, {}), timeout=0.2).read()


for name in sys.argv[1].split(","):
    if name != socket.gethostname():
        threading.Thread(target=push, args=[name], daemon=True).start()
ThreadingHTTPServer(("", 8080), Handler).serve_forever()
