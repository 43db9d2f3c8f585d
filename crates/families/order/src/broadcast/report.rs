//! The report of a broadcast run: the final checks, held-back messages, and the measured cost next to the theoretical cost.

use super::fact::Fact;
use super::node::Process;
use super::options::{Guarantee, Options, Relay};
use crate::MessageId;
use crate::checks::{self, AGREEMENT};
use crate::costs::{self, MessageTimelines};
use quorate::judge::without_promise;
use quorate::prelude::*;
use quorate::run::CONVERGES;
use quorate_check::order::{Property, Scope};
use serde_json::{Value, json};

/// Property BEB1 of best-effort broadcast (Cachin, Guerraoui and Rodrigues 2011, Module 3.1).
pub(super) const VALIDITY_CHECK: CheckInfo =
    CheckInfo::new("validity", "every correct process delivers every message that a correct process broadcasts");

pub(super) fn report(run: &RunView<'_, Process>, report: &mut Report) {
    crate::state::report_deliveries(run, report);
    checks::add_to_report(run, report);
    let options = run.options;
    if options.guarantee == Guarantee::BestEffort {
        let has_correct_origin = |id: MessageId, correct: &ChunkSet<u32>| correct.contains(&id.origin.0);
        let properties = [Property::Validity, Property::Agreement(Scope::All)];
        let verdict = checks::check_history(run, &properties, has_correct_origin);
        report.judge(VALIDITY_CHECK, verdict);
    }
    match options.guarantee {
        Guarantee::Total => crate::promises::excuse_loss_of_any(run, report),
        Guarantee::Uniform => crate::promises::excuse_loss_of_majority(run, report),
        _ => {}
    }
    let has_lost_messages = report.outcome.ledger.between_replicas().lost() > 0;
    let has_injected_faults = report.outcome.faults().last_fault().is_some();
    if options.assumes_lossless_links() && (has_lost_messages || has_injected_faults) {
        // The liveness checks assume that every message arrives. Without retransmission, that assumption has just failed.
        let liveness_checks = [CONVERGES.name, AGREEMENT, VALIDITY_CHECK.name];
        let reason = "links were configured as lossless, but messages were lost or nodes failed";
        liveness_checks.into_iter().for_each(|check| report.revise(check, |finding| without_promise(finding, reason)));
    }
    let timelines = MessageTimelines::collect(run);
    report.add_metrics(measure(run, report, &timelines));
    report.set_closed_form(closed_form(run));
    report.evidence = run.details_if_requested(|| {
        json!({
            "promised": describe_guarantee(options), // the guarantee, in words
            "links": options.links.name(),
            "asked_by_clients": crate::request::count_broadcast_requests(run),
            "not_everywhere": timelines.describe_missing_deliveries(), // messages that a correct process lacks
            "processes": costs::describe_processes(run, Process::delivered_ids),
            "sent": costs::sent_by_kind(report),
            "closed_form": theoretical_cost(options, u64::from(run.job.setup.nodes)),
            "measured": costs::measured_as_json(report),
        })
    });
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Process>, report: &Report, timelines: &MessageTimelines) -> MetricSet {
    group!(costs::METRICS, costs::measure(run, report, timelines, &[]));
    /// Messages that could not be delivered on arrival and were held back
    fact_count!("broadcast.held", &report.outcome, "held");
}

fn describe_guarantee(options: &Options) -> &'static str {
    match options.guarantee {
        Guarantee::BestEffort => "if a correct process broadcasts a message, all correct processes deliver it",
        Guarantee::Reliable => "if a correct process delivers a message, all correct processes deliver it",
        Guarantee::Uniform => "if any process delivers a message, all correct processes deliver it",
        Guarantee::Fifo => "reliable, in FIFO order per sender",
        Guarantee::Causal => "reliable, in causal order",
        Guarantee::Total => "all processes deliver the same messages in the same order",
    }
}

/// The messages and message delays that one broadcast needs in theory, over lossless links and without concurrent broadcasts.
fn published_cost(options: &Options, node_count: u64) -> (u64, u64) {
    match (options.guarantee, options.relay) {
        (Guarantee::Uniform | Guarantee::Total, _) => (node_count * (node_count - 1), 2),
        (Guarantee::BestEffort, _) | (_, Relay::Lazy) => (node_count - 1, 1),
        (_, Relay::Eager) => (node_count * (node_count - 1), 1),
    }
}

/// Over lossy links, a process acknowledges each copy that it does not relay.
fn closed_form(run: &RunView<'_, Process>) -> ClosedForm {
    let others = u64::from(run.job.setup.nodes) - 1;
    let acks = match run.options.relay_policy() {
        _ if run.options.assumes_lossless_links() => 0,
        Some(Relay::Eager) => others * others,
        _ => others,
    };
    let form = costs::closed_form(run, (published_cost(run.options, others + 1).0 + acks) as f64);
    if run.facts.iter().any(|(.., fact)| matches!(fact, Fact::Suspected(_))) {
        return form.exceeded_because("processes suspected a sender, and relayed its messages; see `patience` and `heartbeat`");
    }
    form
}

fn theoretical_cost(options: &Options, node_count: u64) -> Value {
    let (messages, delays) = published_cost(options, node_count);
    let messages = if options.assumes_lossless_links() { Value::from(messages) } else { Value::Null };
    json!({ "messages": messages, "delays": delays })
}
