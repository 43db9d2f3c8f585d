#!/usr/bin/env python3
"""The check of `jobs.toml`: no job is claimed while one that was submitted before it still waits."""

import json
import math
import sys

history = [json.loads(line) for line in sys.stdin]
submits = {entry["request"]["job"]: entry for entry in history if entry["type"] == "submit"}
claims = [entry for entry in history if entry["type"] == "claim"]
claimed_from = {claim["reply"]["job"]: claim["start"] for claim in claims if claim["outcome"] == "ok"}
# A claim without an answer may have taken any job.
first_unknown = min((claim["start"] for claim in claims if claim["outcome"] == "unknown"), default=math.inf)

for claim in (claim for claim in claims if claim["outcome"] == "ok"):
    job = claim["reply"]["job"]
    for older, submit in submits.items():
        is_older = submit["outcome"] == "ok" and submit["end"] < submits[job]["start"]
        if is_older and claim["end"] < claimed_from.get(older, first_unknown):
            sys.exit(f"{claim['node']} handed out {job} at {claim['end']:.3f} s, while {older} was still waiting")
