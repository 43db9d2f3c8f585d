"""Answers the workload g-set from the HTTP service on this node."""

import json
import sys
from typing import Any
from urllib.request import urlopen

URL = "http://localhost:8080"


def answer(request: dict[str, Any]) -> dict[str, Any]:
    match request["type"]:
        case "read":
            return {"value": json.load(urlopen(URL, timeout=0.5))}
        case "add":
            urlopen(URL, json.dumps([request["element"]]).encode(), timeout=0.5).read()
    return {}


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        reply = {"type": request["type"] + "_ok", **answer(request)}
    except OSError as error:
        reply = {"type": "error", "code": 0, "text": type(error).__name__}  # The operation may have taken effect.
    reply["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
