//! The report of a ring run: the wait for the token, messages per broadcast, each process's share of the sequencing, and
//! regenerations (replacements of a lost token). Each token has its own *epoch*.

use super::message::Message;
use super::monitor::Fact;
use super::node::Process;
use super::options::SequencingMode;
use crate::MessageId;
use crate::epoch::Epoch;
use crate::stored_by_majority::STORED_BY_MAJORITY;
use crate::{checks, request};
use quorate::measurements::ratio;
use quorate::measurements::units::without_repairs;
use quorate::prelude::*;
use quorate_engine::time::seconds;
use serde_json::{Value, json};

const REGENERATIONS_SHOWN_MAX: usize = 20;

/// When messages were broadcast and sequenced, and when tokens rotated, according to the events that processes reported.
#[derive(Default)]
struct Timeline {
    /// When each message became durable at its sender.
    durable_at: ChunkMap<MessageId, Time>,
    /// Per message: (time at which it was first sequenced, number of times it was sequenced).
    sequenced: ChunkMap<MessageId, (Time, u64)>,
    /// Per token epoch: samples of (arrival time at the ring's first member, rotation count).
    rotations: ChunkMap<Epoch, Vec<(Time, u64)>>,
    /// One JSON description per regenerated token.
    regenerations: Vec<Value>,
}

impl Timeline {
    /// The waits of the durable messages for their sequence numbers. That of a process that is down has no end to wait for.
    fn token_waits(&self, run: &RunView<'_, Process>, report: &Report) -> Waits {
        let waits =
            self.durable_at.iter().map(|(id, at)| (id, *at, self.sequenced.get(id).map(|(sequenced_at, _)| *sequenced_at)));
        let due = waits.filter(|(id, _, end)| end.is_some() || run.replicas[id.origin.index()].is_some());
        Waits::of(&report.outcome, due.map(|(_, start, end)| (start, end)))
    }

    /// The mean duration of one rotation of the token, in seconds.
    fn mean_rotation_sec(&self) -> Option<f64> {
        let (mut total_ns, mut rotation_count) = (0, 0);
        for pair in self.rotations.values().flat_map(|samples| samples.windows(2)) {
            let ((start, start_count), (end, end_count)) = (pair[0], pair[1]);
            // Skip pairs whose count did not increase. Such pairs occur if a planted mistake duplicates the token.
            if end_count > start_count {
                total_ns += end.0 - start.0;
                rotation_count += end_count - start_count;
            }
        }
        (rotation_count > 0).then(|| seconds(total_ns) / rotation_count as f64)
    }
}

pub(super) fn report(run: &RunView<'_, Process>, report: &mut Report) {
    crate::state::report_deliveries(run, report);
    checks::add_to_report(run, report);
    crate::promises::excuse_loss_of_majority(run, report);
    if !run.options.regenerates_token() {
        report.revise(STORED_BY_MAJORITY, |_| Finding::not_judged("a token that is never replaced needs no majority"));
    }
    let timeline = collect_timeline(run);
    let sequenced_count = run.monitor.id_by_epoch_and_number.values().collect::<ChunkSet<&MessageId>>().len();
    let token_waits = timeline.token_waits(run, report);
    report.add_metrics(measure(run, report, &timeline, &token_waits, sequenced_count));
    report.set_closed_form(closed_form(run, report, &timeline));
    let delivered_count = |(_, process): (u32, &Process)| process.delivered.len();
    let last_position = run.live().map(|(_, process)| process.last_seen_position).max();
    report.evidence = run.details_if_requested(|| json!({
        "order": match run.options.sequencing {
            SequencingMode::PrivilegeBased => "privilege-based: the token holder sequences its own messages",
            SequencingMode::MovingSequencer => "moving sequencer: the token holder sequences all messages that it has received",
        },
        "delivery": if run.options.waits_for_majority() { "once a majority has accepted the message" } else { "once the message is sequenced" },
        "messages": {
            "asked_by_clients": request::count_broadcast_requests(run),
            "broadcast": timeline.durable_at.len(),
            "numbered": sequenced_count, // messages that were given a sequence number
            "numbered_again_by_a_later_token": timeline.sequenced.values().filter(|(_, sequencing_count)| *sequencing_count > 1).count(),
            "delivered_most": run.live().map(delivered_count).max(), // the most deliveries at any one process
            "delivered_least": run.live().filter(|(_, process)| !process.has_lost_disk).map(delivered_count).min(),
        },
        "wait_for_a_number_sec": { "mean": token_waits.mean().value(), "most": token_waits.longest().value() },
        "token": {
            "hops": run.monitor.hop_count,
            "rotation_sec": timeline.mean_rotation_sec(),
            "generations": timeline.rotations.len(), // the number of epochs in which a token circulated
            "last": last_position.map(|position| json!({ "round": position.epoch.round, "made_by": position.epoch.node.0, "hop": position.hop })),
            "made_anew": timeline.regenerations.iter().take(REGENERATIONS_SHOWN_MAX).collect::<Vec<_>>(), // regenerations
        },
        // How many sequence numbers each process assigned.
        "numbers_given": run.monitor.assigned_counts.iter().map(|(node, count)| (node.to_string(), json!(count))).collect::<serde_json::Map<_, _>>(),
        "out": run.live().filter(|(_, process)| process.has_lost_disk).map(|(node, _)| node).collect::<Vec<u32>>(), // withdrawn
    }));
}

/// The token circulates with or without broadcasts.
fn closed_form(run: &RunView<'_, Process>, report: &Report, timeline: &Timeline) -> ClosedForm {
    let rounds = if run.options.sequencing == SequencingMode::MovingSequencer { 2 } else { 1 };
    let messages = f64::from(rounds * (run.job.setup.nodes - 1));
    let form = ClosedForm::new("broadcast", messages, timeline.durable_at.len() as u64);
    if report.outcome.ledger.by_kind().any(|(kind, counts)| kind.name == "probe" && counts.sent > 0) {
        return form.exceeded_because("processes searched for the token; `token-timeout` must exceed a rotation");
    }
    form
}

#[metrics(pub(super) METRICS)]
fn measure(
    run: &RunView<'_, Process>,
    report: &Report,
    timeline: &Timeline,
    token_waits: &Waits,
    sequenced_count: usize,
) -> MetricSet {
    let sent_count = report.outcome.ledger.by_kind().take(Message::BROADCAST_KIND_COUNT).map(|(_, counts)| counts.sent).sum();
    let assigned_counts = || run.monitor.assigned_counts.values();
    /// mean time between logging a message and assigning its sequence number
    seconds!("ring.wait", token_waits.mean());
    /// mean time of one rotation of the token, excluding regenerations
    seconds!("ring.rotation", timeline.mean_rotation_sec());
    /// number of times that a lost token was replaced
    fact_count!("ring.regenerations", &report.outcome, "regenerated");
    /// messages per broadcast, excluding the token, token acknowledgements and retransmissions
    number!(
        "ring.messages",
        without_repairs(Units::completed(sequenced_count as u64).per_unit(sent_count), sent_count, &report.outcome)
    );
    /// number of times that a process received the token
    fact_count!("ring.token_hops", &report.outcome, "took-token");
    /// share of all sequence numbers that the busiest process assigned: 1/n if the load is balanced, 1 with a fixed sequencer
    share!("ring.busiest_share", assigned_counts().max().and_then(|count| ratio(*count, assigned_counts().sum())));
}

fn collect_timeline(run: &RunView<'_, Process>) -> Timeline {
    let mut timeline = Timeline::default();
    for (time, node, fact) in run.facts {
        match *fact {
            Fact::Broadcast(id) => _ = timeline.durable_at.entry(id).or_insert(*time),
            Fact::Sequenced { id, .. } => timeline.sequenced.entry(id).or_insert((*time, 0)).1 += 1,
            Fact::Rotated { epoch, rotation_count } => timeline.rotations.entry(epoch).or_default().push((*time, rotation_count)),
            Fact::Regenerated { epoch, first_number, unstable_count } => timeline.regenerations.push(json!({
                "at_sec": seconds(time.0),
                "by": node.0,
                "round": epoch.round,
                "next_number": first_number,
                "found_unstable": unstable_count, // messages carried over that were not known to be stable
            })),
            _ => {}
        }
    }
    timeline
}
