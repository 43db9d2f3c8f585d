//! Draws the links, hosts, disks and clocks of a scenario.

use super::dice::{Dice, time};
use super::document::{entries, first_duration};
use super::model::Tolerance;
use quorate_engine::nemesis::FaultClass::{ClockJumps, Crashes, Delays, Duplicates, Loss};
use quorate_engine::time::{MILLISECOND, Nanos, format_signed_duration};
use quorate_harness::registry::Protocol;
use serde_json::{Value, json};

/// Draws everything around the protocol. `faults` has the faults.
pub(super) struct Environment<'a> {
    pub(super) dice: &'a mut Dice,
    pub(super) protocol: &'a Protocol,
    pub(super) tolerance: &'a Tolerance,
    pub(super) node_count: u64,
    pub(super) duration: Nanos,
    pub(super) document: Value,
}

impl Environment<'_> {
    pub(super) fn draw(mut self) -> Value {
        let written = first_duration(&self.document["network"]["latency"]).filter(|latency| *latency > 0);
        let latency = self.dice.around(written.unwrap_or(MILLISECOND));
        self.document["ties"] = self.dice.pick(&["permuted", "permuted", "source"]).into();
        self.draw_network(latency);
        self.draw_hosts(latency);
        self.draw_disks(latency);
        self.draw_clocks(latency);
        self.draw_faults();
        self.document
    }

    /// A latency, which has a tail only if the protocol tolerates late messages.
    fn latency(&mut self, typical: Nanos) -> Value {
        if self.tolerance.has(Delays) { self.dice.distribution(typical) } else { self.dice.bounded(typical) }
    }

    fn draw_network(&mut self, latency: Nanos) {
        if !self.dice.one_in(3) {
            self.document["network"]["latency"] = self.latency(latency);
        }
        if self.dice.one_in(4) {
            self.document["network"]["client-latency"] = self.latency(latency);
        }
        if self.dice.one_in(5) {
            self.document["network"]["ordered"] = self.dice.one_in(2).into();
        }
        if self.dice.one_in(16) {
            self.document["network"]["packets"] = json!({ "payload": "16B", "header": "40B" });
        }
        if self.tolerance.has(Delays) && self.dice.one_in(12) {
            self.document["network"]["bandwidth"] = self.bandwidth(latency);
        }
        if self.dice.one_in(2) {
            for (key, value) in self.link_errors(latency * 10, &[0.01, 0.05, 0.2]) {
                self.document["network"][key] = value;
            }
        }
        if self.node_count < 2 {
            return;
        }
        if self.tolerance.has(Delays) && self.dice.one_in(10) {
            let (one, other) = self.two_sides();
            self.document["network"]["links"] =
                json!([{ "name": "far", "from": one, "to": other, "latency": self.latency(latency * 8) }]);
        }
        if self.tolerance.has(Delays) && !self.protocol.kinds.is_empty() && self.dice.one_in(12) {
            let kind = self.dice.pick(self.protocol.kinds).name;
            self.document["network"]["delay-by-kind"] = json!({ kind: self.latency(latency * 8) });
        }
        if self.tolerance.has(Loss) && self.document["network"]["topology"] == "mesh" && self.dice.one_in(16) {
            let (at, length) = self.period();
            let link = [0, 1 + self.dice.below(self.node_count - 1)];
            self.document["network"]["changes"] = json!([{ "at": time(at), "for": time(length), "remove": [link] }]);
        }
    }

    /// Some of the errors that the protocol tolerates, as the keys of a link.
    pub(super) fn link_errors(&mut self, lateness: Nanos, probabilities: &[f64]) -> Vec<(&'static str, Value)> {
        let undetected = if self.tolerance.is_unlimited { self.dice.pick(&[0.0, 0.5, 1.0]) } else { 0.0 };
        let dice = &mut *self.dice;
        let errors = [
            (Loss, 2, "loss", json!(dice.pick(probabilities))),
            (Loss, 8, "bursts", json!({ "begin": 0.02, "end": 0.3 })),
            (Loss, 6, "corruption", json!({ "probability": dice.pick(probabilities), "undetected": undetected })),
            (Duplicates, 2, "duplication", json!(dice.pick(probabilities).min(0.3))),
            (Delays, 2, "reordering", json!({ "probability": dice.pick(probabilities), "extra": dice.distribution(lateness) })),
        ];
        let drawn = errors.into_iter().filter(|(class, rarity, ..)| self.tolerance.has(*class) && dice.one_in(*rarity));
        drawn.map(|(.., key, value)| (key, value)).collect()
    }

    /// Sends 1,000 or 10,000 bytes in the time of one latency.
    fn bandwidth(&mut self, latency: Nanos) -> Value {
        let rate = format!("{}B/s", (self.dice.pick(&[1_000, 10_000]) * 1_000_000_000 / latency).max(1));
        // A bounded queue can drop a long message every time, which no model of fair loss allows.
        if self.tolerance.is_unlimited && self.dice.one_in(2) { json!({ "rate": rate, "queue": "1KB" }) } else { rate.into() }
    }

    fn draw_hosts(&mut self, latency: Nanos) {
        if !self.tolerance.has(Delays) || !self.dice.one_in(3) {
            return;
        }
        // An overloaded host makes a run and its repetitions take seconds.
        let service = (latency / self.dice.pick(&[8, 32, 128])).min(self.duration / 5_000).max(4);
        let mut hosts = json!({ "service": self.latency(service) });
        if self.tolerance.has(Loss) && self.dice.one_in(4) {
            hosts["inbox"] = self.dice.pick(&[2, 8, 32]).into();
            // Such crashes can recur for ever, which no fault model allows.
            if self.tolerance.has(Crashes) && self.dice.one_in(3) && self.tolerance.is_unlimited {
                hosts["overflow"] = json!({ "crash": { "restart-after": time(self.duration / 16) } });
            }
        }
        if self.dice.one_in(6) {
            hosts["egress"] = self.bandwidth(latency);
        }
        self.document["hosts"] = hosts;
    }

    fn draw_disks(&mut self, latency: Nanos) {
        if !self.protocol.records || self.dice.one_in(3) {
            return;
        }
        let sync = self.dice.around(latency);
        self.document["disks"] = json!({ "sync": self.latency(sync) });
        if self.tolerance.is_unlimited && self.dice.one_in(6) {
            self.document["disks"]["capacity"] = self.dice.pick(&["64B", "512B", "4KB"]).into();
        }
    }

    fn draw_clocks(&mut self, latency: Nanos) {
        if self.dice.one_in(3) {
            let bound = entries(self.document.get_mut("clocks")).first().and_then(|group| group.get("bound").cloned());
            let offset = self.dice.pick(&[0, latency / 4, latency * 4, self.duration / 4]);
            let drift = self.dice.pick(&[0, 0, 100, 10_000, 200_000]);
            let mut clocks = json!({ "offset": either_way(offset), "drift_ppm": { "uniform": [-drift, drift] } });
            if offset == 0 {
                clocks["offset"] = "0s".into();
            }
            if drift == 0 {
                clocks["drift_ppm"] = 0.into();
            }
            if self.dice.one_in(8) {
                clocks["wander"] = json!({ "ppm": 50, "period": time(self.duration / 2) });
            }
            if let Some(bound) = bound {
                clocks["bound"] =
                    if self.dice.one_in(2) { bound } else { time(offset * 2 + self.duration / 1_000_000 * drift as u64) };
            }
            self.document["clocks"] = clocks;
        }
        if self.tolerance.has(ClockJumps) && self.dice.one_in(12) {
            if self.document.get("clocks").is_none() {
                self.document["clocks"] = json!({});
            }
            let jumps =
                json!({ "every": self.dice.bounded(self.duration / 4), "by": either_way(self.dice.around(self.duration / 8)) });
            entries(self.document.get_mut("clocks")).iter_mut().for_each(|group| group["jumps"] = jumps.clone());
        }
    }
}

/// Uniform between minus and plus a duration.
pub(super) fn either_way(nanos: Nanos) -> Value {
    json!({ "uniform": [format_signed_duration(-(nanos as i64)), time(nanos)] })
}
