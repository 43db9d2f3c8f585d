"""Runs a server, and reports the times of chosen lines of its log as metrics, in seconds since the node started.

usage: stopwatch.py METRIC=TEXT... -- SERVER...
"""

import json
import os
import random
import subprocess
import sys
import time

started = time.monotonic()
separator = sys.argv.index("--")
texts = dict(argument.split("=", 1) for argument in sys.argv[1:separator])

# Real machines do not start in the same millisecond, so their periodic timers are not in step.
time.sleep(random.random())
try:
    server = subprocess.Popen(sys.argv[separator + 1 :], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
except FileNotFoundError:
    # After a shell's words for this, quorate says what to install.
    sys.exit(f"{sys.argv[separator + 1]}: command not found")
with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a") as records:
    for line in server.stdout or []:
        print(line, end="", flush=True)
        if times := {metric: time.monotonic() - started for metric, text in texts.items() if text in line}:
            print(json.dumps({"quorate_metric": times}), file=records, flush=True)
sys.exit(server.wait())
