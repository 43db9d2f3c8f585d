//! Point-to-point delivery with a choice of three guarantees: fire and forget, at least once, or exactly once. Each message has
//! one receiver, selected by the key in the client's request.
//!
//! Over lossy links, a sender that gets no acknowledgement cannot tell whether the message or the acknowledgement was lost. The
//! sender can give up (at most once, unless the network duplicates the message) or retransmit until acknowledged (at least once).
//! For exactly once, the receiver must also persist the message's id atomically with the delivery (Birrell and Nelson 1984;
//! Halpern 1987; Cachin, Guerraoui and Rodrigues 2011, §2.4). This deduplication state is bounded: the sender numbers its
//! messages per receiver and keeps at most `window` (an option) in flight, so numbers below the window must be duplicates. With a
//! window of 1, this is the alternating bit protocol (Bartlett, Scantlebury and Wilkinson 1969).
//!
//! | Cachin, Guerraoui and Rodrigues 2011 | here |
//! |---|---|
//! | fair-loss links | `guarantee = "fire-and-forget"` |
//! | stubborn links | `guarantee = "acknowledged"` |
//! | perfect links | `guarantee = "exactly-once"`, `dedup_windows` of [`node::Node`] |
//!
//! Not implemented: message ordering (see `fifo-broadcast`). No two-node protocol can detect duplicates after the receiver has
//! lost its disk.

mod dedup_window;
pub mod fact;
mod invariants;
mod limits;
pub mod message;
pub mod node;
pub mod options;
mod report;

use crate::checks::{NO_CREATION_CHECK, NO_DUPLICATION_CHECK};
use crate::request::ChannelBroadcast;
use crate::resending;
use node::Node;
use options::Options;
use quorate::options::conditions::custom;
use quorate::prelude::*;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

impl Declaration for Node {
    type Actor = Node;
    type Object = ChannelBroadcast;

    const NAME: &'static str = "delivery";
    const FAMILY: &'static str = "order";
    const SUMMARY: &'static str = "point-to-point messages: fire and forget, at least once, or exactly once";
    const SOURCE: &'static str = "Cachin, Guerraoui and Rodrigues 2011, §2.4";
    const IS_QUIESCENT: bool = true;
    const CHECKS: &'static [CheckInfo] = &[NO_CREATION_CHECK, NO_DUPLICATION_CHECK, report::ARRIVAL_CHECK];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["delivered"]), &["no-creation", "no-duplication"]),
        (Cases::Facts(&["sent"]), &["arrives", invariants::WINDOW_KEPT]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "order/delivery.toml",
        "order/delivery-cost.toml",
        "order/delivery-swarm.toml",
        "order/delivery-cost-swarm.toml",
        "order/delivery-stress-swarm.toml",
        "order/delivery-loss-swarm.toml",
    ];

    /// Filters out every request: a read returns only the contacted node's deliveries, so a client history cannot be checked.
    fn history(_: &Options) -> HistoryAdapter<Node> {
        HistoryAdapter { is_in_history: |_| false, ..HistoryAdapter::of::<ChannelBroadcast>() }
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        resending::declare(rules, "resend");
        // Nothing else bounds the delay of a copy.
        let remembers =
            custom("remember at least as long as the run", |scope| scope.number("remember") >= scope.job.setup.duration as f64);
        rules.promise(&["no-duplication"], remembers);
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}
