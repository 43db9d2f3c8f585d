//! Draws the listed faults and the nemesis of a scenario.

use super::dice::time;
use super::environment::{Environment, either_way};
use quorate_engine::nemesis::FaultClass::{self, Byzantine, ClockJumps, Crashes, Delays, Duplicates, Loss};
use quorate_engine::nemesis::Reaction;
use quorate_engine::time::{Nanos, format_signed_duration};
use serde_json::{Value, json};

/// A key of a fault, and its class. No fault model has the faults without a class.
type Kind = (&'static str, Option<FaultClass>);

/// The kinds that `[[faults]]` and `[nemesis]` share. A repeated kind is drawn more often.
const SHARED_KINDS: &[Kind] = &[
    ("partition", Some(Loss)),
    ("partition", Some(Loss)),
    ("crash", Some(Crashes)),
    ("crash", Some(Crashes)),
    ("degrade", Some(Delays)),
    ("degrade", Some(Duplicates)),
    ("pause", Some(Delays)),
    ("slow", Some(Delays)),
    ("slow-disk", Some(Delays)),
    ("clock-jump", Some(ClockJumps)),
    ("full-disk", None),
    ("corrupt", None),
    ("wipe", None),
    ("drift", None),
];
const LISTED_KINDS: &[Kind] = &[("leave", None), ("join", None)];
const NEMESIS_KINDS: &[Kind] = &[
    ("flapping-link", Some(Loss)),
    ("crash-storm", Some(Crashes)),
    ("rolling-restart", Some(Crashes)),
    ("outage", Some(Crashes)),
    ("churn", Some(Crashes)),
    ("triggered", Some(Crashes)),
    ("triggered", Some(Loss)),
];

impl Environment<'_> {
    pub(super) fn draw_faults(&mut self) {
        let mut faults = Vec::new();
        for _ in 0..self.dice.pick(&[0, 0, 1, 2, 3]) {
            faults.extend(self.kind(LISTED_KINDS).map(|kind| self.listed_fault(kind)));
        }
        let mut nemesis = json!({});
        for _ in 0..self.dice.pick(&[0, 0, 1, 2, 3]) {
            if let Some(kind) = self.kind(NEMESIS_KINDS) {
                nemesis[kind] = self.pattern(kind);
            }
        }
        if self.dice.one_in(3) {
            nemesis["preset"] = "harsh".into();
        }
        if self.tolerance.has(Byzantine) && self.dice.one_in(if self.tolerance.is_unlimited { 3 } else { 2 }) {
            let (count, behaviour) = (1 + self.dice.below(self.tolerance.liar_count), self.behaviour());
            if self.dice.one_in(2) {
                nemesis["byzantine"] = json!({ "count": count, "behaviour": behaviour });
            } else {
                let first = self.dice.below(self.node_count - count + 1);
                let liars = json!({ "nodes": format!("{first}..{}", first + count), "behaviour": behaviour });
                faults.push(self.timed("byzantine", liars));
            }
        }
        self.document["faults"] = faults.into();
        if nemesis != json!({}) {
            nemesis["quiet"] = time(self.duration / self.dice.pick(&[2, 2, 4, 16]));
            if self.dice.one_in(6) {
                nemesis["swarm"] = true.into();
            }
            if self.node_count > 2
                && ["outage", "byzantine", "triggered"].iter().all(|key| nemesis.get(key).is_none())
                && self.dice.one_in(6)
            {
                nemesis["spare"] = "minority".into();
            }
            self.document["nemesis"] = nemesis;
        }
    }

    /// One of the shared or the further kinds that the scenario can have.
    fn kind(&mut self, further: &[Kind]) -> Option<&'static str> {
        let is_possible = |(key, class): &&Kind| {
            let has_target = match *key {
                "partition" | "degrade" | "flapping-link" => self.node_count > 1,
                "slow" => self.document.get("hosts").is_some(),
                "slow-disk" => self.document.get("disks").is_some(),
                "full-disk" | "corrupt" | "wipe" => self.protocol.records,
                _ => true,
            };
            has_target && class.map_or(self.tolerance.is_unlimited, |class| self.tolerance.has(class))
        };
        let kinds: Vec<&'static str> = SHARED_KINDS.iter().chain(further).filter(is_possible).map(|(key, _)| *key).collect();
        (!kinds.is_empty()).then(|| self.dice.pick(&kinds))
    }

    /// The start and the length of a period in the first three quarters of the run.
    pub(super) fn period(&mut self) -> (Nanos, Nanos) {
        (self.duration / 40 * self.dice.below(20), self.duration / self.dice.pick(&[4, 8, 20, 200]))
    }

    fn nodes(&mut self) -> Value {
        let first = self.dice.below(self.node_count);
        match self.dice.below(6) {
            0 => "all".into(),
            1 | 2 => format!("{first}..{}", first + 1 + self.dice.below(self.node_count - first)).into(),
            _ => first.into(),
        }
    }

    pub(super) fn two_sides(&mut self) -> (String, String) {
        let border = 1 + self.dice.below(self.node_count - 1);
        let (low, high) = (format!("0..{border}"), format!("{border}..{}", self.node_count));
        if self.dice.one_in(2) { (low, high) } else { (high, low) }
    }

    /// An event of the protocol, as `when` takes it.
    pub(super) fn event(&mut self) -> Option<Value> {
        let facts = self.protocol.facts.iter().map(|fact| ("fact", json!(fact.name)));
        let messages = self.protocol.kinds.iter().flat_map(|kind| ["sent", "received"].map(|key| (key, json!(kind.name))));
        let syncs = ["sync", "synced"].into_iter().filter(|_| self.protocol.records).map(|key| (key, json!(true)));
        let events: Vec<_> = facts.chain(messages).chain(syncs).collect();
        (!events.is_empty()).then(|| Value::from_iter([self.dice.pick(&events)]))
    }

    fn listed_fault(&mut self, kind: &'static str) -> Value {
        let when = if kind != "join" && self.dice.one_in(4) { self.event() } else { None };
        let has_leader = self.protocol.facts.iter().any(|fact| fact.leads);
        let nodes = match when {
            Some(_) => "there".into(),
            None if kind != "join" && has_leader && self.dice.one_in(4) => "leader".into(),
            None => self.nodes(),
        };
        let value = match kind {
            "partition" => self.partition(nodes),
            "crash" => json!({ "nodes": nodes, "tail": self.tail() }),
            "degrade" => {
                let links = if nodes == "all" { "within" } else { self.dice.pick(&["around", "from", "to"]) };
                Value::from_iter([(links, nodes)].into_iter().chain(self.degradation()))
            }
            "slow" | "slow-disk" => json!({ "nodes": nodes, "factor": self.dice.pick(&[2, 10, 100]) }),
            "corrupt" => json!({ "nodes": nodes, "bits": self.dice.pick(&[1, 8]) }),
            "clock-jump" => {
                let by = self.dice.around(self.duration / 4) as i64 * self.dice.pick(&[-1, 1]);
                json!({ "nodes": nodes, "by": format_signed_duration(by) })
            }
            "drift" => json!({ "nodes": nodes, "ppm": self.dice.pick(&[-400_000, -1_000, 1_000, 400_000]) }),
            _ => nodes,
        };
        let mut fault = self.timed(kind, value);
        if let Some(mut when) = when {
            when["nth"] = self.dice.pick(&[1, 1, 2, 5]).into();
            fault["when"] = when;
        }
        fault
    }

    /// An entry of `[[faults]]`. Few last until the end, because they excuse the checks of liveness.
    fn timed(&mut self, kind: &str, value: Value) -> Value {
        let (at, length) = self.period();
        let mut fault = json!({ "at": format_signed_duration(at as i64), kind: value });
        if !["corrupt", "wipe", "clock-jump", "join"].contains(&kind) && !self.dice.one_in(8) {
            fault["for"] = time(length);
        }
        fault
    }

    fn partition(&mut self, nodes: Value) -> Value {
        let (one, other) = self.two_sides();
        let mut partition = match self.dice.below(6) {
            0 | 1 if nodes != "all" => json!({ "isolate": nodes }),
            2 => json!({ "from": one, "to": other }),
            3 if self.node_count > 2 => json!({ "bridge": self.dice.below(self.node_count) }),
            4 if (4..=64).contains(&self.node_count) => json!({ "ring-of-majorities": "all" }),
            _ => json!({ "groups": [one, other] }),
        };
        if self.dice.one_in(8) {
            partition["flapping"] = json!({ "down": time(self.duration / 500), "up": time(self.duration / 100) });
        }
        partition
    }

    fn degradation(&mut self) -> Vec<(&'static str, Value)> {
        let lateness = self.dice.around(self.duration / 32);
        let mut errors = self.link_errors(lateness, &[0.1, 0.5, 0.9]);
        if self.tolerance.has(Delays) && (errors.is_empty() || self.dice.one_in(3)) {
            errors.push(("delay", self.dice.distribution(lateness)));
        }
        if errors.is_empty() {
            errors.push(("duplication", json!(0.2)));
        }
        errors
    }

    fn tail(&mut self) -> &'static str {
        self.dice.pick(&["lost", "torn"])
    }

    fn behaviour(&mut self) -> Value {
        let (length, probability) = (time(self.dice.around(self.duration / 16)), self.dice.pick(&[0.1, 0.5, 1.0]));
        self.dice.pick(&[
            json!("silent"),
            json!("equivocating"),
            json!({ "twins": length }),
            json!({ "delaying": length }),
            json!({ "replaying": probability / 2.0 }),
            json!({ "forging": probability }),
            // Beyond the fault model, a false field may make a protocol panic.
            if self.tolerance.is_unlimited { json!({ "forging": probability }) } else { json!({ "falsifying": probability }) },
        ])
    }

    fn pattern(&mut self, kind: &'static str) -> Value {
        let (interval, length) = (self.dice.around(self.duration / 12), self.dice.around(self.duration / 24));
        let (every, lasts, brief) = (self.dice.distribution(interval), self.dice.bounded(length), self.dice.bounded(length / 4));
        let mut pattern = match kind {
            "partition" => {
                let ways = ["halves", "isolate", "one-way", "bridge", "partial", "ring-of-majorities"];
                let possible_count = [3, 5, 6][self.node_count.min(4) as usize - 2];
                json!({ "ways": [self.dice.pick(&ways[..possible_count])] })
            }
            "flapping-link" => json!({ "down": brief, "up": brief }),
            "degrade" => Value::from_iter(self.degradation()),
            "crash" => json!({ "tail": self.tail() }),
            "crash-storm" => json!({ "gap": brief, "down": brief, "tail": self.tail() }),
            "rolling-restart" => json!({ "gap": brief, "tail": self.tail() }),
            "outage" => json!({ "of": "everything", "tail": self.tail() }),
            "churn" => {
                let ways = [("crash", true), ("pause", self.tolerance.has(Delays)), ("leave", self.tolerance.is_unlimited)];
                let (way, is_possible) = self.dice.pick(&ways);
                return json!({ "up": every, "away": lasts, "by": if is_possible { way } else { "crash" } });
            }
            "slow" | "slow-disk" => json!({ "factor": self.dice.pick(&[2, 10, 100]) }),
            "clock-jump" => json!({ "by": either_way(length * 4) }),
            "drift" => json!({ "ppm": { "uniform": [-300_000, 300_000] } }),
            "triggered" => json!({ "reactions": self.reactions(), "strikes": 1 + self.dice.below(3) }),
            _ => json!({}),
        };
        pattern["every"] = every;
        if !["corrupt", "wipe"].contains(&kind) {
            pattern["lasts"] = lasts;
        }
        if ["crash", "pause", "slow", "slow-disk", "full-disk", "corrupt", "wipe", "clock-jump", "drift"].contains(&kind) {
            pattern["count"] = self.dice.pick(&[json!(1), json!(1), json!("majority"), json!("all")]);
        }
        pattern
    }

    fn reactions(&self) -> Vec<&'static str> {
        if ![Crashes, Loss, Delays].into_iter().all(|class| self.tolerance.has(class)) {
            return if self.tolerance.has(Crashes) { vec!["crash", "outage"] } else { vec!["isolate"] };
        }
        let is_possible =
            |reaction: &Reaction| reaction.obstacle(self.node_count as u32, self.document.get("disks").is_some(), None).is_none();
        Reaction::NAMES.iter().filter(|(_, reaction)| is_possible(reaction)).map(|(name, _)| *name).collect()
    }
}
