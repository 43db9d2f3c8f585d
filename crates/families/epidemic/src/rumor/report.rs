//! The report of rumor mongering: its checks, and the measures of Demers et al. 1987, §1.4. *Residue* is the share of nodes that
//! never hear a rumor, *traffic* the messages per node and rumor, and *delay* the cycles until a node hears a rumor.

use super::monitor::Fact;
use super::node::Node;
use super::options::Options;
use super::{NO_FABRICATION, NO_FORGETTING};
use crate::newest::Entry;
use quorate::measurements::mean;
use quorate::measurements::measured::noting;
use quorate::objects::register::Request;
use quorate::prelude::*;
use quorate_check::register;
use quorate_engine::notes::Note;
use quorate_engine::operation_status::OperationStatus;
use serde_json::{Value, json};

/// The maximum number of rumors that the report lists individually.
const RUMORS_SHOWN_MAX: usize = 10;

/// How one rumor spread through the cluster.
struct RumorSpread {
    /// When the writing node accepted the rumor.
    written_at: Time,
    heard_by: ChunkSet<NodeId>,
    /// The cumulative number of nodes that had heard the rumor by the end of each cycle. Index 0 is the cycle of the write.
    heard_count_by_cycle: Vec<u64>,
}

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let verdict = check_no_fabrication(run, report);
    report.judge(NO_FABRICATION, verdict);
    report.revise(NO_FORGETTING, |finding| finding.or_else(|| check_no_forgetting(run).into_finding()));
    let spreads = collect_spreads(run);
    // A rumor that a newer rumor has replaced stops spreading early, so exclude it from the averages.
    let replaced: ChunkSet<UpdateId> =
        report.outcome.convergence.updates.iter().filter(|update| update.superseded).map(|update| update.update).collect();
    let not_replaced: Vec<&RumorSpread> =
        spreads.iter().filter(|(update, _)| !replaced.contains(update)).map(|(_, spread)| spread).collect();
    let node_count = f64::from(run.job.setup.nodes);
    let traffic = traffic(report, node_count);
    report.add_metrics(measure(run, report, &not_replaced, traffic));
    report.evidence = run.details_if_requested(|| build_evidence(run.options, &spreads, &replaced, node_count, traffic));
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, report: &Report, spreads: &[&RumorSpread], traffic: Option<f64>) -> MetricSet {
    let node_count = f64::from(run.job.setup.nodes);
    // Each node waits for each rumor. There may be millions, and a few that never hear it are the protocol's price.
    let total = spreads.len() as u64 * u64::from(run.job.setup.nodes);
    let unheard = total - spreads.iter().map(|spread| spread.heard_by.len() as u64).sum::<u64>();
    let oldest = spreads.iter().filter(|spread| spread.residue(node_count) > 0.0).map(|spread| spread.written_at).min();
    let note = oldest.and_then(|oldest| Note::of_waits(unheard, total, report.outcome.end().since(oldest), Nanos::MAX));
    /// share of the nodes that never heard a rumor, averaged over the rumors that were not replaced by newer ones
    #[harm]
    share!("rumor.residue", mean(spreads.iter().map(|spread| spread.residue(node_count))));
    /// messages that carried a rumor, per node and rumor
    number!("rumor.traffic", traffic);
    /// mean number of cycles until a rumor reached its last recipient
    number!("rumor.t_last", noting(mean(spreads.iter().map(|spread| spread.last_delay())), note));
    /// mean number of cycles until a node heard a rumor
    number!("rumor.t_ave", noting(mean(spreads.iter().map(|spread| spread.mean_delay())), note));
}

impl RumorSpread {
    /// The paper's s: the share of nodes that never heard the rumor.
    fn residue(&self, node_count: f64) -> f64 {
        1.0 - self.heard_by.len() as f64 / node_count
    }

    /// The paper's t_last: the last cycle in which any node first heard the rumor.
    fn last_delay(&self) -> f64 {
        (self.heard_count_by_cycle.len() - 1) as f64
    }

    /// The paper's t_ave: the mean cycle in which nodes heard the rumor. Includes the writing node, which heard it in cycle 0.
    fn mean_delay(&self) -> f64 {
        let heard_count = *self.heard_count_by_cycle.last().expect("at least the writer has heard the rumor");
        // A node that hears the rumor in cycle c is absent from the first c cumulative counts, so it contributes c to the sum.
        self.heard_count_by_cycle.iter().map(|heard| (heard_count - heard) as f64).sum::<f64>() / heard_count as f64
    }

    /// Records that a node heard the rumor in a cycle. Cycles must not decrease from call to call.
    fn record_heard(&mut self, node: NodeId, cycle: u64) {
        if self.heard_by.insert(node) {
            let heard_count = self.heard_by.len() as u64;
            let previous_count = heard_count - 1;
            self.heard_count_by_cycle.resize(self.heard_count_by_cycle.len().max(cycle as usize + 1), previous_count);
            *self.heard_count_by_cycle.last_mut().expect("the vector was just resized to at least one element") = heard_count;
        }
    }
}

/// Reconstructs the spread of each rumor from the facts.
fn collect_spreads(run: &RunView<'_, Node>) -> ChunkMap<UpdateId, RumorSpread> {
    let interval = run.options.interval;
    let mut spreads: ChunkMap<UpdateId, RumorSpread> = ChunkMap::new();
    let mut record = |time: Time, node: NodeId, rumor: &Entry| {
        let new_spread = || RumorSpread { written_at: time, heard_by: ChunkSet::new(), heard_count_by_cycle: Vec::new() };
        let spread = spreads.entry(rumor.write_id).or_insert_with(new_spread);
        spread.record_heard(node, time.0 / interval - spread.written_at.0 / interval);
    };
    for (time, node, fact) in run.facts {
        match fact {
            Fact::Heard(rumor) => record(*time, *node, rumor),
            // The log may contain a rumor that became durable but was not reported before the crash.
            Fact::Restarted { known_rumors, .. } => known_rumors.iter().for_each(|rumor| record(*time, *node, rumor)),
            Fact::StoppedSpreading(_) => {}
        }
    }
    spreads
}

/// The paper's m: the number of messages that carried a rumor, per node and rumor.
fn traffic(report: &Report, node_count: f64) -> Option<f64> {
    let rumor_count = report.outcome.convergence.updates.len();
    let kinds_with_rumor = report.outcome.ledger.by_kind().filter(|(kind, _)| ["rumor", "pull-reply"].contains(&kind.name));
    let sent_count: u64 = kinds_with_rumor.map(|(_, tally)| tally.sent).sum();
    (rumor_count > 0).then(|| sent_count as f64 / (node_count * rumor_count as f64))
}

fn build_evidence(
    options: &Options,
    spreads: &ChunkMap<UpdateId, RumorSpread>,
    replaced: &ChunkSet<UpdateId>,
    node_count: f64,
    traffic: Option<f64>,
) -> Value {
    let mut by_write_time: Vec<(&UpdateId, &RumorSpread)> = spreads.iter().collect();
    by_write_time.compact_sort_by_key(|(update, spread)| (spread.written_at, **update));
    let first_shown = by_write_time.len().saturating_sub(RUMORS_SHOWN_MAX);
    let describe_rumor = |(update, spread): &(&UpdateId, &RumorSpread)| {
        json!({
            "rumor": update.to_string(),
            "heard_by": spread.heard_by.len(),
            "residue": spread.residue(node_count),
            "t_last": spread.last_delay(),
            "t_ave": spread.mean_delay(),
            "replaced": replaced.contains(*update),
            "heard_by_cycle": spread.heard_count_by_cycle,
        })
    };
    json!({
        "mode": options.mode.name().replace('-', "_"),
        // The rule by which a node stops spreading a rumor, and the options that refine it.
        "loses_interest": format!("{}, {}", if options.uses_feedback { "feedback" } else { "blind" }, options.removal.name()),
        "k": options.k,
        "judged": options.necessity_test.name().replace('-', "_"),
        "resets": options.resets_counter,
        "traffic": traffic,
        "residue_by_traffic": traffic.map(predicted_residue),
        "rumors": by_write_time[first_shown..].iter().map(describe_rumor).collect::<Vec<Value>>(),
    })
}

/// The residue that the paper predicts from the traffic m: e^-m. Computed as (1 - m/n)^n for a large n by repeated squaring,
/// because `f64::exp` can differ between platforms.
fn predicted_residue(traffic: f64) -> f64 {
    const SQUARINGS: u32 = 30;
    (0..SQUARINGS).fold(1.0 - traffic / f64::from(1u32 << SQUARINGS), |power, _| power * power)
}

/// Checks that every rumor that a node holds or has heard was written by a client.
fn check_no_fabrication(run: &RunView<'_, Node>, report: &Report) -> Verdict {
    let mut writes = Vec::new();
    for ((request, _), operation) in run.client_calls.iter().zip(&report.outcome.operations) {
        if let (Request::Write(key, value), OperationStatus::Ok | OperationStatus::Unknown) = (*request, operation.status) {
            writes.push(register::Write { key, value, previous: None, acknowledged: false });
        }
    }
    let current = run.live().flat_map(|(node, replica)| replica.known().map(move |rumor| (node, *rumor)));
    let heard = run.facts.iter().filter_map(|(_, node, fact)| match fact {
        Fact::Heard(rumor) if run.byzantine_nodes.binary_search(node).is_err() => Some((node.0, *rumor)),
        _ => None,
    });
    let to_final_value = |(replica, rumor): (u32, Entry)| register::FinalValue { replica, key: rumor.key, value: rumor.value };
    let final_values: Vec<register::FinalValue> = current.chain(heard).map(to_final_value).collect();
    // Rumor mongering need not converge, so do not make the check wait for convergence.
    let is_settled = true;
    register::judge(&writes, &final_values, is_settled)
}

/// Checks that every live node still has the rumors that it has heard, or newer ones.
fn check_no_forgetting(run: &RunView<'_, Node>) -> Verdict {
    let forgotten = run.live().find_map(|(node, replica)| run.monitor.describe_forgotten(NodeId(node), |key| replica.get(key)));
    forgotten.map_or(Verdict::Ok, Verdict::Violation)
}
