"""An HTTP service that holds a set, and pushes it to its peers twice a second. usage: service.py PEER,PEER,..."""

import contextlib
import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

elements: set[int] = set()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(sorted(elements)).encode())

    def do_POST(self) -> None:
        elements.update(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.do_GET()


def push(peer: str) -> None:
    while True:
        time.sleep(0.5)
        with contextlib.suppress(OSError):
            urlopen(f"http://{peer}:8080", json.dumps(sorted(elements)).encode(), timeout=0.5).read()


for name in sys.argv[1].split(","):
    threading.Thread(target=push, args=[name], daemon=True).start()
ThreadingHTTPServer(("", 8080), Handler).serve_forever()
