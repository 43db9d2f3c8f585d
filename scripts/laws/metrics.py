"""What a metric claims to be. Metrics declare neither a direction nor a denominator, so both are read from their words."""

import re
from dataclasses import dataclass


@dataclass(frozen=True)
class Metric:
    name: str
    unit: str
    summary: str
    is_general: bool

    def says(self, pattern: str) -> bool:
        return re.search(pattern, f"{self.name} {self.summary}", re.IGNORECASE) is not None

    @property
    def is_audited(self) -> bool:
        """Leaves out further statistics of one quantity, and the queues that no starter has."""
        return not re.search(r"_(p90|p999|count|sum)$|^(links|hosts)\.|^disk\.wait|^service\.window_", self.name)

    @property
    def is_time(self) -> bool:
        return self.unit == "s"

    @property
    def is_rate(self) -> bool:
        return self.says(r"per second|and second|and hour") and not self.says("service time")

    @property
    def is_unit_cost(self) -> bool:
        is_cost = self.says(r"messages|bytes|forced|traffic|sends|retries|transfers|repairs")
        return self.name.startswith("cost.") or is_cost and self.says(r"\bper\b|vs_formula") and not self.is_rate and not self.is_time

    @property
    def is_loss(self) -> bool:
        return re.search(r"lost|gone|missing", self.name) is not None

    @property
    def direction(self) -> int:
        """1 if more is better, -1 if less is, and 0 if the words do not tell."""
        if self.unit == "ratio":
            good = r"availab|coverage|reached|hit_rate|correct$|decided|completed|passed|found|on_time|fresh|accuracy|jain|equity"
            bad = r"stale|lost|residue|abort|error|disorder|missing|inverted|forked|split|dirty|unanswered|minority|conflict"
            return 1 if re.search(good, self.name) else -1 if re.search(bad, self.name) else 0
        is_delay = self.is_time and not self.says(r"refresh_lead|hit_age|last_timeout")
        return -1 if is_delay or self.is_unit_cost or self.is_loss or self.says(r"\.delays|\.rounds$|t_last|t_ave") else 0
