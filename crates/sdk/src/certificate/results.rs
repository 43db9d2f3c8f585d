//! What a certificate claims about its run. `certify` and `verify` compute it with the same function.

use super::tree::EventTree;
use crate::files::hash::Hash;
use crate::loading::programs;
use crate::terminal::CliError;
use quorate_engine::setup::Settings;
use quorate_engine::trace::TraceSelection;
use quorate_harness::judge::verdict_of;
use quorate_lab_core::corrections::Change;
use quorate_run::run::{RunFailure, trace_adjusted_seed};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::Horizon;
use quorate_scenario::plan::Plan;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

/// A trace omits the start-up of further nodes, without counting it.
const NODES_MAX: u32 = 10_000;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Results {
    pub(crate) events: u32,
    pub(crate) root: Hash,
    /// The digest that reports show.
    pub(crate) digest: String,
    pub(crate) verdict: String,
    checks: BTreeMap<String, String>,
    expectations: BTreeMap<String, String>,
    metrics: BTreeMap<String, MetricValue>,
}

/// A number, or null if the run has no value.
#[derive(PartialEq, Serialize)]
struct MetricValue(Value);

/// A value that a replay does not confirm. `None` stands for a name that one side lacks.
pub(crate) struct Difference {
    pub(crate) name: String,
    pub(crate) certified: Option<String>,
    pub(crate) replayed: Option<String>,
}

impl Results {
    /// Runs a seed and records all events that its digest covers. Fails rather than leave one out.
    pub(crate) fn of_run(
        plan: &Plan,
        seed: u64,
        adjust: &dyn Fn(&mut Settings),
        run_error: &dyn Fn(RunFailure) -> CliError,
    ) -> Result<(Results, EventTree, VerdictStatus), CliError> {
        programs::require_repetition(plan, "a certificate")?;
        let incomplete = |reason: String| CliError::Input(format!("a certificate must cover all events, but {reason}"));
        if plan.nodes > NODES_MAX {
            return Err(incomplete(format!(
                "a trace omits the start-up of nodes from n{NODES_MAX} on; use at most {NODES_MAX} nodes"
            )));
        }
        let selection = TraceSelection { events_max: u32::MAX as usize, ..TraceSelection::default() };
        let (report, trace) = trace_adjusted_seed(plan, seed, selection, Horizon::Duration, adjust).map_err(run_error)?;
        if let Some(last) = trace.events.last().filter(|_| trace.omitted_events > 0) {
            return Err(incomplete(format!("the trace is full at {} (256 MiB of messages); shorten the run", last.at)));
        }
        let tree = EventTree::of(trace);
        let expectations = plan.expectations.iter().zip(&report.expectations);
        let metrics = report
            .metrics
            .iter()
            .copied()
            .chain(report.slices[..plan.slices.len()].iter().map(|(name, value)| (&**name, *value)));
        let results = Results {
            events: tree.event_count(),
            root: tree.root(),
            digest: report.outcome.digest.to_string(),
            verdict: report.verdict.name().to_string(),
            checks: report
                .checks
                .iter()
                .map(|finding| (finding.check.to_string(), verdict_of(finding).name().to_string()))
                .collect(),
            expectations: expectations
                .map(|(entry, verdict)| (entry.name.clone(), verdict.standing.name().to_string()))
                .collect(),
            metrics: metrics.map(|(name, value)| (name.to_string(), MetricValue::of(value))).collect(),
        };
        Ok((results, tree, report.verdict))
    }

    /// The violated checks that `certified` lacks.
    pub(crate) fn added_violations(&self, certified: &Results) -> Vec<String> {
        let added = self.checks.iter().filter(|(name, verdict)| *verdict == "violation" && !certified.checks.contains_key(*name));
        added.map(|(name, _)| name.clone()).collect()
    }

    /// Takes out the checks and metrics that `certified` lacks, since a later version may have added them, and returns their names
    /// and values.
    /// If the verdicts differ, a check that did not hold stays, because it may be the reason.
    pub(crate) fn remove_additions(&mut self, certified: &Results) -> Vec<(String, String)> {
        let mut added = Vec::new();
        let has_same_verdict = self.verdict == certified.verdict;
        self.checks.retain(|name, verdict| {
            let is_reason = !has_same_verdict && ["violation", "unknown"].contains(&verdict.as_str());
            let stays = is_reason || certified.checks.contains_key(name);
            added.extend((!stays).then(|| (format!("check {name}"), verdict.clone())));
            stays
        });
        // Earlier versions counted a check as held that had nothing to judge.
        for (name, verdict) in self.checks.iter_mut().filter(|(_, verdict)| has_same_verdict && *verdict == "not-judged") {
            if let Some(held) = certified.checks.get(name).filter(|certified| *certified == "ok") {
                added.push((format!("check {name}"), std::mem::replace(verdict, held.clone())));
            }
        }
        self.metrics.retain(|name, value| {
            let stays = certified.metrics.contains_key(name);
            added.extend((!stays).then(|| (format!("metric {name}"), value.0.to_string())));
            stays
        });
        added
    }

    /// The parts of `replayed` that differ. `verdict` is its verdict.
    pub(crate) fn changes<'r>(&'r self, replayed: &'r Results, verdict: VerdictStatus) -> Vec<Change<'r>> {
        let mut changes = Vec::new();
        changes.extend((self.root != replayed.root || self.digest != replayed.digest).then_some(Change::Run));
        changes.extend((self.verdict != replayed.verdict).then_some(Change::Verdict(verdict)));
        changes.extend(differing_names(&self.checks, &replayed.checks).map(Change::Check));
        changes.extend(differing_names(&self.expectations, &replayed.expectations).map(Change::Expectation));
        changes.extend(differing_names(&self.metrics, &replayed.metrics).map(Change::Metric));
        changes
    }

    pub(crate) fn differences(&self, replayed: &Results) -> Vec<Difference> {
        let (certified, replayed) = (self.values(), replayed.values());
        let names: BTreeSet<_> = certified.keys().chain(replayed.keys()).collect();
        let differing = names.into_iter().filter(|name| certified.get(name) != replayed.get(name));
        let difference = |name: &(usize, String)| Difference {
            name: name.1.clone(),
            certified: certified.get(name).cloned(),
            replayed: replayed.get(name).cloned(),
        };
        differing.map(difference).collect()
    }

    /// Each value as text, by its rank in messages and its name.
    fn values(&self) -> BTreeMap<(usize, String), String> {
        let Results { events, root, digest, verdict, checks, expectations, metrics } = self;
        let single_values: [(&str, &dyn Display); 4] =
            [("root", root), ("events", events), ("digest", digest), ("verdict", verdict)];
        let mut values = BTreeMap::new();
        let mut add = |rank: usize, name: String, value: &dyn Display| _ = values.insert((rank, name), value.to_string());
        single_values.into_iter().enumerate().for_each(|(rank, (name, value))| add(rank, name.to_string(), value));
        checks.iter().for_each(|(name, value)| add(4, format!("check {name}"), value));
        expectations.iter().for_each(|(name, value)| add(4, format!("expectation {name}"), value));
        metrics.iter().for_each(|(name, value)| add(4, format!("metric {name}"), &value.0));
        values
    }
}

fn differing_names<'m, V: PartialEq>(
    one: &'m BTreeMap<String, V>,
    other: &'m BTreeMap<String, V>,
) -> impl Iterator<Item = &'m str> {
    let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    names.into_iter().filter(|name| one.get(*name) != other.get(*name)).map(String::as_str)
}

impl Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [certified, replayed] = [&self.certified, &self.replayed].map(|value| value.as_deref().unwrap_or("absent"));
        write!(f, "{}: {certified} in the certificate, {replayed} in the replay", self.name)
    }
}

impl MetricValue {
    /// Whole numbers have no decimal point, so that each value has one spelling.
    fn of(value: Option<f64>) -> MetricValue {
        MetricValue(match value {
            Some(value) if value.fract() == 0.0 && value.abs() < 9e15 => (value as i64).into(),
            _ => value.into(),
        })
    }
}

impl<'de> Deserialize<'de> for MetricValue {
    /// Parses the text itself, because serde_json may round the last digit of a number differently.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<MetricValue, D::Error> {
        let value = match Box::<RawValue>::deserialize(deserializer)?.get() {
            "null" => None,
            text => {
                let number = text.parse::<f64>().ok().filter(|number| number.is_finite());
                Some(number.ok_or_else(|| D::Error::custom("a metric must be a number or null"))?)
            }
        };
        Ok(MetricValue::of(value))
    }
}

/// The rows of a summary.
pub(crate) fn describe(results: &Results) -> Vec<(&'static str, String)> {
    vec![("Verdict", results.verdict.clone()), ("Events", results.events.to_string()), ("Root", results.root.to_string())]
}
