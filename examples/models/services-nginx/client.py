"""Sends each request of the workload as a POST to the proxy on this node, without waiting for earlier ones. usage: client.py PATH"""

import json
import socket
import sys
from threading import Thread
from typing import Any


def post() -> str:
    """Return the status."""
    with socket.create_connection(("127.0.0.1", 8000)) as proxy:
        proxy.sendall(f"POST {sys.argv[1]} HTTP/1.0\r\nContent-Length: 0\r\n\r\n".encode())
        return proxy.makefile().read().split()[1]


def answer(message: dict[str, Any]) -> None:
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "post" and (status := post()) != "200":
        reply |= {"type": "error", "code": 13, "text": f"status {status}"}
    sys.stdout.write(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}) + "\n")
    sys.stdout.flush()


for line in sys.stdin:
    Thread(target=answer, args=[json.loads(line)]).start()
