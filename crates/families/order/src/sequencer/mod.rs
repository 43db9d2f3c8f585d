//! Total order broadcast by a fixed sequencer (Défago, Schiper and Urbán, "Total order broadcast and multicast algorithms", ACM
//! Computing Surveys 36(4), 2004, §4.1; Kaashoek and Tanenbaum, "Group communication in the Amoeba distributed operating system",
//! 1991): one node assigns sequence numbers to all messages, and all nodes deliver in that order. A node that misses a message
//! holds back later messages and requests the missing one.
//!
//! **Message patterns.** The option `form` selects one of three patterns. In unicast-broadcast, the sender sends the message to
//! the sequencer, which broadcasts it (n messages, 2 message delays). In broadcast-broadcast, the sender broadcasts the message
//! and the sequencer broadcasts only the number (2(n-1) messages, 2 delays). In unicast-unicast-broadcast, the sender requests a
//! number and then broadcasts the message itself (n+1 messages, 3 delays).
//!
//! **Takeover.** With `takeover = "none"`, messages are delivered on arrival, and delivery stops while the sequencer is down.
//! With `"quorum"`, another node takes over. It *seals* a majority of the replicas, making them reject the old sequencer, and
//! continues from the highest sequence number that they report (Balakrishnan et al., "CORFU", NSDI 2012). Delivery must then wait
//! until a majority stores the message, which costs 2(n-1) more messages and 2 more delays. With the planted mistake
//! `sequencer-failover`, the new sequencer continues from its own counter instead.
//!
//! **Channels.** A *channel* is an independently ordered stream of messages. Each channel can have its own sequencer, chosen by
//! consistent hashing with bounded loads ([`placement`]). A failed sequencer does not affect other channels.
//!
//! | papers | here |
//! |---|---|
//! | epoch, seal (CORFU) | [`epoch::Epoch`], [`message::Message::Seal`] |
//! | consistent hashing with bounded loads | [`placement`], `candidate_for_attempt` in `takeover` |
//!
//! A process logs a broadcast before sending it, a sequenced message before acknowledging it, and a delivery before reporting it.

mod actions;
mod channel;
pub mod epoch {
    //! Epochs, and the recovery of the order when a new one starts.

    pub use crate::epoch::*;
}
pub mod fact;
mod following;
mod limits;
pub mod message;
pub mod node;
pub mod options;
mod ordering;
pub mod placement;
mod recovery;
mod report;
mod takeover;
mod waits;

use super::request::ChannelBroadcast;
use crate::promises::{self, hop_time, lost_node_count};
use crate::resending;
use node::Process;
use options::{Options, PerChannelOptions};
use placement::Placement;
use quorate::candidate_backoff::{CANDIDATE_BACKOFF, declare_candidate_backoff};
use quorate::delivery_order::DeliveryOrder;
use quorate::options::Options as _;
use quorate::options::conditions::{Condition, above, custom, is};
use quorate::orders::declare_promised_order;
use quorate::prelude::*;
use quorate::retransmission::reordering::TOLERATE_REORDERING;
use std::rc::Rc;

pub const FIXED: Protocol = Protocol::on_shared_engine::<FixedSequencer>();
pub const PER_CHANNEL: Protocol = Protocol::on_shared_engine::<SequencerPerChannel>();

fn declare_waits(rules: &mut OptionRules) {
    resending::declare(rules, "resend");
    rules.tunes("heartbeat", Tuning::Period);
    rules.tunes(TOLERATE_REORDERING.name, Tuning::Patience);
    declare_candidate_backoff(rules);
    rules.require(CANDIDATE_BACKOFF.name, is("takeover", "quorum"));
}

fn promise_progress(rules: &mut OptionRules, majority_survives: Condition) {
    rules.promise(&["agreement", "converges"], promises::all_survive().or(is("takeover", "quorum").and(majority_survives)));
    let is_patient = custom("patience times heartbeat above a round trip", |scope| {
        scope.number("patience") * scope.number("heartbeat") > 2.0 * hop_time(scope)
    });
    rules.promise(&["agreement", "converges"], is("takeover", "none").or(is_patient));
}

/// One sequencer for all messages.
struct FixedSequencer;

impl Declaration for FixedSequencer {
    type Actor = Process;
    type Object = ChannelBroadcast;

    const NAME: &'static str = "fixed-sequencer";
    const FAMILY: &'static str = "order";
    const SUMMARY: &'static str =
        "total order by one sequencer that numbers all messages; if it fails, another node takes over with a majority";
    const SOURCE: &'static str = "Défago, Schiper and Urbán 2004, §4.1; Balakrishnan et al. 2012 (CORFU)";
    const CONVERGES: bool = true;
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "order/fixed-sequencer.toml",
        "order/sequencer-failover.toml",
        "order/sequencer-healthy-swarm.toml",
        "order/sequencer-idle-swarm.toml",
        "order/sequencer-load.toml",
        "order/sequencer-swarm.toml",
        "order/sequencer-tcp-swarm.toml",
        "order/sequencer-cost-swarm.toml",
        "order/sequencer-takeover-swarm.toml",
        "order/sequencer-turmoil-swarm.toml",
        "museum/sequencer-failover.toml",
        "order/sequencer-stress-swarm.toml",
        "order/sequencer-loss-swarm.toml",
        "order/by-hand.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        declare_promised_order(rules, DeliveryOrder::Total);
        rules.include::<Options>();
        declare_waits(rules);
        promise_progress(rules, promises::majority_survives());
    }

    fn report(run: &RunView<'_, Process>, report: &mut Report) {
        report::report(run, report);
    }

    fn leader_quorum(options: &Options, _: &Setup) -> LeaderQuorum {
        options.leader_quorum()
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}

struct SequencerPerChannel;

impl Declaration for SequencerPerChannel {
    type Actor = Process;
    type Object = ChannelBroadcast;

    const NAME: &'static str = "sequencer-per-channel";
    const FAMILY: &'static str = FixedSequencer::FAMILY;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("consistent hashing chooses a sequencer for each channel");
    const SUMMARY: &'static str =
        "total order per channel: consistent hashing assigns channels to sequencers, and reassigns them after a failure";
    const SOURCE: &'static str = "Mirrokni, Thorup and Zadimoghaddam 2018";
    const CONVERGES: bool = true;
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = FixedSequencer::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "order/channels.toml",
        "order/channel-failover.toml",
        "order/channels-load.toml",
        "order/channels-swarm.toml",
        "order/channels-cost-swarm.toml",
        "order/channels-stress-swarm.toml",
    ];
    const OPTIONS: &'static [Field] = PerChannelOptions::FIELDS;

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        let PerChannelOptions { placement_options, common } = PerChannelOptions::from_job(job)?;
        Ok(Options { placement: Rc::new(Placement::new(placement_options)), ..common })
    }

    fn declare_rules(rules: &mut OptionRules) {
        declare_promised_order(rules, DeliveryOrder::Total);
        rules.include::<PerChannelOptions>();
        declare_waits(rules);
        // A sequencer's capacity decides where further channels go, and which node takes over.
        rules.require("slack", above("channels", 1).or(is("takeover", "quorum")));
        let majority_survives =
            custom("a majority of each channel's replicas that keep their disks and are up at the end", |scope| {
                let sequencers = Some(scope.number("sequencers")).filter(|count| *count > 0.0).unwrap_or(f64::INFINITY);
                let replicas = scope.number("replicas").min(sequencers).min(scope.job.setup.nodes.into());
                2.0 * (lost_node_count(scope) as f64) < replicas
            });
        promise_progress(rules, majority_survives);
    }

    fn converges(options: &Options) -> bool {
        options.placement.all_nodes_deliver()
    }

    fn report(run: &RunView<'_, Process>, report: &mut Report) {
        report::report(run, report);
    }

    fn leader_quorum(options: &Options, _: &Setup) -> LeaderQuorum {
        options.leader_quorum()
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}
