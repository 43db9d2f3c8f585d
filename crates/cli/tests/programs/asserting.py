"""An echo node that writes records by hand. The first argument selects them."""

import json
import os
import sys
import time
from typing import Any

mode = sys.argv[1]
path = os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"]


def write(text: str, how: str = "a") -> None:
    with open(path, how) as file:
        file.write(text)


def assertion(kind: str, message: str, condition: bool, **fields: Any) -> str:
    place = {"file": __file__, "begin_line": 7, "function": "echo"}
    record = {"assert_type": kind, "message": message, "condition": condition, "location": place, **fields}
    return json.dumps({"antithesis_assert": record}) + "\n"


def serve() -> None:
    """Two processes write at once, and one truncates the file."""
    time.sleep(1)
    first = assertion("always", "parent", False)
    write(first[:30])
    if os.fork() == 0:
        write(assertion("always", "child", False), "w")
        os._exit(0)
    os.wait()
    write(first[30:])
    time.sleep(100)


def on_echo(count: int) -> None:
    if mode == "fail":
        write(assertion("always", "few\nechoes", count < 3, details={"count": count}))
        write(assertion("reachability", "no fifth", False, must_hit=False, hit=count == 5))
    elif mode == "reach":
        write(assertion("sometimes", "lucky (1 <= 2)", is_lucky))
        write(assertion("always", "optional", False, hit=False, must_hit=False))
    elif mode == "miss":
        write(assertion("sometimes", "impossible", False) + assertion("always", "dead code", False, hit=False))
    elif mode == "metrics":
        write(json.dumps({"quorate_metric": {"queue": count, "balance": -count / 2}}) + "\n")
    elif mode == "raw":
        write(sys.argv[2] + "\n")


if mode == "server":
    serve()
print(f'Assertion output will be sent to: "{path}"\n')
is_lucky = os.urandom(1)[0] < 128
for count, line in enumerate(sys.stdin):
    request = json.loads(line)
    body = {"type": request["body"]["type"] + "_ok", "in_reply_to": request["body"]["msg_id"]}
    if count > 0:
        on_echo(count)
        body["echo"] = request["body"]["echo"]
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}), flush=True)
