//! Total order broadcast by consensus: processes agree on a log and deliver its messages in order (Chandra and Toueg, "Unreliable
//! failure detectors for reliable distributed systems", JACM 1996, §7; Hadzilacos and Toueg 1994, §5; Cachin, Guerraoui and
//! Rodrigues 2011, §6.1). An embedded [`Raft`](quorate_consensus::raft) cluster maintains the log. Raft's state machine holds one
//! list of messages per *channel* (an independently ordered stream).
//!
//! | Cachin, Guerraoui and Rodrigues 2011, Algorithm 6.1 | here |
//! |---|---|
//! | to-broadcast | `broadcast` of [`node::Process`] logs the message, then keeps proposing it until delivery |
//! | `unordered` | `own_undelivered` of [`node::Process`] |
//! | one round of consensus | one entry of Raft's log |
//! | to-deliver | `deliver_committed` of [`node::Process`], once the entry is committed |
//!
//! A message's sequence number within its channel never changes. A process that loses its disk leaves the protocol and stops
//! voting, so a majority of the processes must keep their disks.

pub mod fact;
mod limits;
pub mod message;
pub mod node;
pub mod options;

use crate::costs::{self, MessageTimelines};
use crate::request::{self, ChannelBroadcast};
use crate::{checks, promises};
use node::Process;
use quorate::delivery_order::DeliveryOrder;
use quorate::options::conditions::custom;
use quorate::orders::declare_promised_order;
use quorate::prelude::*;
use serde_json::json;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Process>();

/// Message kinds used for leader election, which are excluded from the cost of a broadcast.
const ELECTION_KINDS: [&str; 5] = ["request-vote", "pre-vote", "vote", "timeout-now", "removed"];

impl Declaration for Process {
    type Actor = Process;
    type Object = ChannelBroadcast;

    const NAME: &'static str = "consensus-broadcast";
    const FAMILY: &'static str = "order";
    const SUMMARY: &'static str =
        "total order by consensus: messages are delivered in the order of a Raft log, as long as a majority is up";
    const SOURCE: &'static str = "Chandra and Toueg 1996, §7; Hadzilacos and Toueg 1994; Ongaro and Ousterhout 2014";
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = &checks::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["delivered"]), &["no-creation", "no-duplication", "ordered", "agreement"]),
        (Cases::Facts(&["elected"]), &["leader-actions"]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = costs::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "order/broadcast-consensus.toml",
        "order/broadcast-consensus-cost.toml",
        "order/consensus-swarm.toml",
        "order/consensus-cost-swarm.toml",
        "order/consensus-stress-swarm.toml",
        "order/consensus-loss-swarm.toml",
        "order/consensus-far-swarm.toml",
    ];

    fn counts_values(_: &options::Options) -> bool {
        true
    }

    fn declare_rules(rules: &mut OptionRules) {
        declare_promised_order(rules, DeliveryOrder::Total);
        rules.include::<options::Options>();
        rules.promise(&["agreement", "converges"], promises::majority_survives());
        let keeps_leader = custom("election-min above heartbeat plus a round trip", |scope| {
            scope.number("election-min") > scope.number("heartbeat") + 2.0 * promises::hop_time(scope)
        });
        rules.promise(&["agreement", "converges"], keeps_leader);
        rules.tunes("retry", Tuning::ResendInterval);
    }

    fn report(run: &RunView<'_, Process>, report: &mut Report) {
        crate::state::report_deliveries(run, report);
        checks::add_to_report(run, report);
        promises::excuse_loss_of_majority(run, report);
        let timelines = MessageTimelines::collect(run);
        report.add_metrics(costs::measure(run, report, &timelines, &ELECTION_KINDS));
        let node_count = run.job.setup.nodes;
        // A proposal, and an append with its answer for each follower.
        report.set_closed_form(costs::closed_form(run, f64::from(2 * node_count - 1)).without(&ELECTION_KINDS));
        report.evidence = run.details_if_requested(|| {
            json!({
                "promised": "all processes deliver the same messages in the same order, as long as a majority is up",
                "asked_by_clients": request::count_broadcast_requests(run),
                "not_everywhere": timelines.describe_missing_deliveries(), // messages that a correct process lacks
                "processes": costs::describe_processes(run, |process| process.delivered.iter().map(|envelope| envelope.id).collect()),
                "sent": costs::sent_by_kind(report),
                // The theoretical cost of a broadcast by the leader, and by any other process.
                "closed_form": { "messages": 2 * (node_count - 1), "messages_when_another_leads": 2 * (node_count - 1) + 1 },
                "measured": costs::measured_as_json(report),
            })
        });
    }
}
