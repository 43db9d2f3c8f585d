"""Runs one numbered case through the command and through the second implementation."""

import json
import subprocess
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from random import Random
from typing import Any

from .events import Evaluator
from .failover import Quorum
from .headlines import headline_waits, traffic_measures
from .metrics import general_metrics
from .random_measures import RandomMeasures
from .random_scenarios import Json, draw_scenario
from .tables import SECOND, Tables, read_tables
from .traffic import Traffic
from .values import NEVER, Unknown, Value, agree

MAX_DRAWS = 40
MAX_NODES = 20
MAX_TABLE_BYTES = 400_000
TIMEOUT_SECONDS = 300
INVALID_INPUT = 2
VERDICTS = (0, 1, 3)
# The list of protocols does not say which have a leader. Those with one of these facts do.
ANNOUNCEMENTS = ("elected", "leads", "primary", "sequences")
# Nor does it say what a leader needs.
WITHOUT_QUORUM = (
    "bully",
    "chatty-worker",
    "payments",
    "primary-backup",
    "register",
    "replicated-lock",
    "ring-election",
)
WITH_MAINTENANCE = ("kademlia",)
WITH_OWN_VOTERS = ("raft-lock", "policy-rollout", "global-coordinator")
WITH_SILENT_CHANGES = (
    "chained-hotstuff",
    "hotstuff",
    "moving-sequencer",
    "token-ring",
)


class Unsuitable(Exception):
    """The reason to skip a drawn scenario."""


@dataclass
class Outcome:
    family: str
    # For each metric and function, the comparisons in which both sides had a value.
    compared: Counter[str] = field(default_factory=Counter)
    skipped: Counter[str] = field(default_factory=Counter)
    unknown: Counter[str] = field(default_factory=Counter)
    problems: list[str] = field(default_factory=list)

    def compare(self, name: str, text: str, reported: Value, computed: Value | Unknown) -> None:
        if isinstance(computed, Unknown):
            self.unknown[computed.reason] = 1
            return
        if reported == computed == NEVER:
            name += " (never)"
        self.compared[name] += reported is not None and computed is not None
        if not agree(reported, computed):
            self.problems.append(f"{text}: quorate reports {reported}, the tables give {computed}")


def call(*command: str | Path) -> str:
    words = [str(word) for word in command]
    result = subprocess.run(
        words, capture_output=True, encoding="utf-8", check=False, timeout=TIMEOUT_SECONDS
    )
    if result.returncode not in VERDICTS:
        result.check_returncode()
    return result.stdout


@cache
def look_up(*command: str) -> Any:
    return json.loads(call(*command, "--format", "json"))


def protocols(quorate: str) -> dict[str, Json]:
    return {protocol["name"]: protocol for protocol in look_up(quorate, "list", "protocols")}


def scenarios_by_family(quorate: str) -> dict[str, list[Json]]:
    families = {name: protocol["family"] for name, protocol in protocols(quorate).items()}
    scenarios = defaultdict(list)
    for scenario in look_up(quorate, "list", "scenarios"):
        scenarios[families[scenario["protocol"]]].append(scenario)
    return scenarios


def has_leader(quorate: str, protocol: str) -> bool:
    return any(fact["name"] in ANNOUNCEMENTS for fact in protocols(quorate)[protocol]["facts"])


def heartbeat_kinds(quorate: str, protocol: str) -> set[str]:
    """The column `role` does not tell: it is `retry` for a retry of any kind."""
    kinds = protocols(quorate)[protocol]["kinds"]
    return {kind["name"] for kind in kinds if kind["role"] == "heartbeat"}


def trace(quorate: str, random: Random, listed: Json, file: Path) -> tuple[Json, Tables]:
    original = look_up(quorate, "show", listed["name"])
    if original["nodes"] > MAX_NODES:
        raise Unsuitable("too many nodes")
    scenario = draw_scenario(random, original, has_leader(quorate, listed["protocol"]))
    tables = tables_of(quorate, scenario, file)
    if not tables.faults:
        raise Unsuitable("no fault took effect")
    return scenario, tables


def tables_of(quorate: str, scenario: Json, file: Path) -> Tables:
    file.write_text(json.dumps(scenario), encoding="utf-8")
    folder = file.with_name(f"{file.stem}-events")
    try:
        call(quorate, "trace", file, "--to", "csv", "--no-fields", "--out", folder)
    except subprocess.CalledProcessError as error:
        if error.returncode == INVALID_INPUT:
            raise Unsuitable("refused as invalid") from error
        raise
    if sum(table.stat().st_size for table in folder.iterdir()) > MAX_TABLE_BYTES:
        raise Unsuitable("too many events")
    return read_tables(folder)


def measure_traffic(quorate: str, scenario: Json, report: Json, tables: Tables, file: Path) -> Traffic:
    """Raises `Unsuitable` if the tables do not determine which traffic is idle."""
    protocol = tables.run.protocol
    if protocol in WITH_MAINTENANCE or scenario["protocol"][protocol].get("spread") == "direct":
        raise Unsuitable("the tables do not show which rounds are maintenance")
    kinds, is_quiescent = heartbeat_kinds(quorate, protocol), protocols(quorate)[protocol]["quiescent"]
    end = report["ledger"]["account"]["continued_until"]
    if end is None:
        return Traffic(tables, kinds, is_quiescent)
    if "nemesis" in scenario:
        raise Unsuitable("a continuation would draw other faults")
    # Drawn clients always have an `until`.
    continued = scenario | {"duration": f"{round(end * SECOND)}ns", "until": "duration"}
    longer = tables_of(quorate, continued, file.with_stem("continued")).until_duration()
    if any(fault.at_ns >= tables.run.length for fault in longer.faults):
        raise Unsuitable("a continuation would have further faults")
    return Traffic(tables, kinds, is_quiescent, Traffic(longer, kinds, is_quiescent))


def leader_quorum(scenario: Json) -> Quorum | None:
    """`None` if the tables do not say which nodes vote, or when a leader gives way."""
    [(protocol, options)] = scenario["protocol"].items()
    if protocol in WITH_SILENT_CHANGES:
        return None
    if protocol in WITHOUT_QUORUM or options.get("takeover") == "none":
        return "none"
    if protocol == "pbft":
        nodes: int = scenario["nodes"]
        is_too_small = options.get("variant") == "quorum-too-small"
        return max(nodes // 3 * 2, 1) if is_too_small else nodes - (nodes - 1) // 3
    has_changes = scenario["workload"].get("changes") or "leave" in json.dumps(scenario["faults"])
    if has_changes or protocol in WITH_OWN_VOTERS or options.get("members") or options.get("learners"):
        return None
    if protocol != "multi-paxos":
        return "majority"
    quorum = options.get("phase-2-quorum") or options.get("quorum")
    if isinstance(quorum, dict):
        raise Unsuitable("the seed draws the quorum")
    return int(quorum or scenario["nodes"] // 2 + 1)


def compare_headlines(scenario: Json, report: Json, evaluator: Evaluator, outcome: Outcome) -> None:
    quorum = leader_quorum(scenario)
    for metric, value in headline_waits(evaluator, quorum or "majority").items():
        if quorum is None and metric == "failover.leader":
            continue
        # A commit protocol times its transactions from facts, whose fields the tables lack.
        if outcome.family == "commit" and metric.startswith(("propagation.", "catchup.")):
            continue
        never = report["qualifiers"].get(metric, {}).get("is") == "never"
        outcome.compare(metric, metric, NEVER if never else report["metrics"][metric], value)


def compare_traffic(report: Json, traffic: Traffic, outcome: Outcome) -> None:
    for metric, value in traffic_measures(traffic).items():
        outcome.compare(metric, metric, report["metrics"][metric], value)
    for purpose, amounts in traffic.purposes().items():
        for unit, amount in amounts.items():
            name = f"purposes.{purpose}"
            reported = report["ledger"]["account"]["purposes"][purpose][unit]
            outcome.compare(name, f"{name}.{unit}", reported, amount)


def compare(quorate: str, random: Random, listed: Json, file: Path, outcome: Outcome) -> None:
    scenario, tables = trace(quorate, random, listed, file)
    # With few measures or none, the engine takes other paths.
    count = random.choice([0, 1, 12, 12, 12])
    measures = {f"m{index}": RandomMeasures(random, tables).measure() for index in range(count)}
    if measures:
        scenario["measures"] = {key: str(measure) for key, measure in measures.items()}
    file.write_text(json.dumps(scenario, indent=2), encoding="utf-8")
    report = json.loads(call(quorate, "run", file, "--format", "json"))
    if report["digest"] != tables.run.digest:
        outcome.problems.append("the report and the tables have different digests")
    protocol, metrics = tables.run.protocol, general_metrics(tables)
    if protocols(quorate)[protocol]["updates_wait_for_timer"]:
        metrics["op.delays"] = None
    for metric, value in metrics.items():
        outcome.compare(metric, metric, report["metrics"][metric], value)
    early, whole = Evaluator(tables.until_duration()), Evaluator(tables.until_rest())
    compare_headlines(scenario, report, whole, outcome)
    try:
        compare_traffic(report, measure_traffic(quorate, scenario, report, early.tables, file), outcome)
    except Unsuitable as reason:
        outcome.unknown[f"cost and idle traffic: {reason}"] = 1
    for key, measure in measures.items():
        value = (whole if measure.reaches_rest else early).value(measure)
        outcome.compare(f"{measure.function}()", str(measure), report["metrics"][key], value)


def run_case(quorate: str, number: int, folder: Path) -> Outcome:
    """The families take turns. A case draws scenarios until one is suitable."""
    scenarios = scenarios_by_family(quorate)
    outcome = Outcome(sorted(scenarios)[number % len(scenarios)])
    random = Random(number)
    folder.mkdir(parents=True, exist_ok=True)
    for _ in range(MAX_DRAWS):
        try:
            compare(
                quorate,
                random,
                random.choice(scenarios[outcome.family]),
                folder / "scenario.json",
                outcome,
            )
        except Unsuitable as reason:
            outcome.skipped[str(reason)] += 1
            continue
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
            outcome.problems.append(f"{error}\n{error.stderr or ''!s}")
        return outcome
    outcome.problems.append(f"none of {MAX_DRAWS} drawn scenarios was suitable")
    return outcome
