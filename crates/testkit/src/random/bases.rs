//! The scenarios of a protocol from which the generator starts, because they have workloads that the protocol accepts.

use super::document::{self, entries, remove, shorten};
use crate::{Suite, scenarios};
use quorate_engine::time::Nanos;
use quorate_harness::options::OptionType;
use quorate_harness::registry::{Protocol, Registry};
use quorate_run::run::simulate;
use quorate_scenario::plan::Plan;
use serde_json::json;
use std::cell::OnceCell;

/// A base with more nodes serves only if the protocol has no smaller one.
const NODES_MAX: u32 = 16;
/// About how many events a base has when it is shortened. Draws and faults add to them.
const EVENT_COUNT: u64 = 1_200;

/// The properties of links that the generator draws itself.
const LINK_FAULTS: &[&str] = &["loss", "duplication", "reordering", "bursts", "corruption", "bandwidth", "links", "changes"];

/// A scenario of the right variant, without faults and expectations, that draws all it can.
pub(super) struct Base {
    pub(super) file: &'static str,
    pub(super) plan: Plan,
    /// The scenario's expectations on checks that the protocol does not apply by itself.
    pub(super) added_checks: Vec<String>,
    duration: OnceCell<Nanos>,
}

impl Base {
    /// The bases of a protocol. Empty if none of its scenarios can serve.
    pub(super) fn all(suite: &Suite, registry: &Registry, protocol: &Protocol) -> Vec<Base> {
        let load = |file: &&'static str| {
            let plan = scenarios::load(suite.family, file, &[]);
            let with_protocol = || scenarios::try_load(suite.family, file, &[format!("protocol={}", protocol.name)]).ok();
            Some((*file, if plan.protocol.name == protocol.name { plan } else { with_protocol()? }))
        };
        let mut plans: Vec<_> =
            protocol.scenarios.iter().filter(|file| !suite.slow_scenarios.contains(file)).filter_map(load).collect();
        let nodes_max = plans.iter().map(|(_, plan)| plan.nodes).min().unwrap_or(0).max(NODES_MAX);
        plans.retain(|(_, plan)| plan.nodes <= nodes_max && plan.trace.is_none());
        plans.iter().filter_map(|(file, plan)| Base::of(registry, file, plan)).collect()
    }

    fn of(registry: &Registry, file: &'static str, written: &Plan) -> Option<Base> {
        let mut document = written.to_json();
        let mut among = document["draw"]["among"].clone();
        let unused = ["summary", "teaches", "branches", "variant", "until", "parameters", "schedule", "explore", "expect", "ci"];
        remove(&mut document, &unused);
        remove(&mut document, &["faults", "nemesis", "hosts", "disks", "window", "monitoring", "alerts"]);
        remove(&mut document["network"], LINK_FAULTS);
        entries(document.get_mut("clocks")).iter_mut().for_each(|group| remove(group, &["jumps"]));
        document["draw"] = true.into();
        let plan = document::validate(registry, &document.to_string()).ok()?;

        // `draw = true` leaves out the choices that a scenario writes, and this one writes all.
        let rules = plan.protocol.rules();
        let options = rules.effective_options(plan.protocol.options, &plan.options);
        let choices = options.iter().filter(|(_, field, _)| {
            matches!(field.kind, OptionType::Choice { .. } | OptionType::Flag { .. }) && rules.is_drawn(field.name)
        });
        let mut only = plan.to_json()["draw"]["only"].take();
        only.as_array_mut()?.extend(choices.map(|(path, ..)| format!("protocol.{}.{path}", plan.protocol.name).into()));
        document["draw"] = json!({ "only": only });
        if let Some(lists) = among.as_object_mut() {
            let kept = ["protocol", "nodes", "workload", "regions", "roles", "first-leader", "network.topology"];
            lists.retain(|key, _| kept.iter().any(|prefix| key.starts_with(prefix)));
            document["draw"]["among"] = among;
        }
        let is_added = |check: &&str| plan.protocol.checks.iter().all(|own| own.name != *check);
        let checks = written.expectations.iter().filter_map(|expectation| expectation.claim.check());
        let added_checks = checks.filter(is_added).map(str::to_string).collect();
        let plan = document::parse(registry, &document.to_string()).unwrap_or(plan);
        Some(Base { file, plan, added_checks, duration: OnceCell::new() })
    }

    /// The duration in which the scenario has about [`EVENT_COUNT`] events, or its own if that is shorter.
    pub(super) fn duration(&self, registry: &Registry) -> Nanos {
        *self.duration.get_or_init(|| {
            let mut written = self.plan.to_json();
            remove(&mut written, &["draw"]);
            let event_count = |duration: Nanos| {
                let mut document = written.clone();
                shorten(&mut document, duration, duration);
                Some(simulate(&document::parse(registry, &document.to_string()).ok()?, 1).ok()?.events)
            };
            let durations = [256, 64, 16, 4, 1].map(|divisor| (self.plan.duration / divisor).max(1));
            let shortened = durations.into_iter().find_map(|duration| {
                let events = event_count(duration).filter(|events| *events > EVENT_COUNT)?;
                Some((duration / events * EVENT_COUNT).max(duration / 4))
            });
            shortened.map_or(self.plan.duration, round_down)
        })
    }
}

/// Keeps two significant digits, so that the times in a scenario are easy to read and often coincide.
fn round_down(nanos: Nanos) -> Nanos {
    let unit = 10_u64.pow(nanos.max(10).ilog10() - 1);
    (nanos / unit * unit).max(1_000)
}
