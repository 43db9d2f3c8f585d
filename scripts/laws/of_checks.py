"""Laws about the verdicts of checks."""

import re
from collections.abc import Iterator

from .command import Json
from .protocol import Protocol, Trial
from .values import duration, length

#: The checks that follow updates by their ids, unless a protocol judges them from its history.
CHECKS_OF_IDS = ("converges", "nothing-lost")


def hidden_violation(protocol: Protocol) -> Iterator[Trial]:
    """`check` names each violation that `run` finds, also an unpromised one. No check passes that a reused id can mislead."""
    for world, scenario in worlds_with_violations(protocol).items():
        report = protocol.output(world, scenario).json()
        statuses = {check["name"]: check["status"] for check in report.get("checks", [])}
        violated = [name for name, status in statuses.items() if status in ("violated", "unpromised")]
        if not violated:
            continue
        output = protocol.command.call(["check", "s.json", "--seeds", "1", "--threads", "1"], scenario=scenario)
        words = set(re.findall(r"[\w-]+", output.stdout))
        for name in violated:
            yield Trial(name, world, name not in words, f"{statuses[name]}, but check does not name it")
        for name in CHECKS_OF_IDS if "unique-updates" in violated else ():
            yield Trial(f"{name} beside unique-updates", world, statuses.get(name) == "held", "held")


def worlds_with_violations(protocol: Protocol) -> dict[str, Json]:
    """A long pause, a partition and a lost disk. The last also runs with each planted mistake."""
    span = length(protocol.steady)
    at, lasting = duration(span / 5), duration(span / 10)
    paused = protocol.steady | {"faults": [{"at": at, "for": lasting, "pause": 0}]}
    lost_disk = [{"at": at, "for": lasting, "crash": 0}, {"at": duration(span / 4), "wipe": 0}]
    wiped = protocol.steady | {"faults": lost_disk}
    mistakes = {f"wiped+{variant['name']}": wiped | {"variant": variant["name"]} for variant in protocol.info["variants"]}
    return {"resumed": paused, "healed": protocol.harmed("healed"), "wiped": wiped, **mistakes}
