//! Options of the sequencer protocols, and their planted mistakes. Strings in attributes are the names that scenarios use.

use super::placement::{Placement, PlacementOptions};
use crate::checks::{NO_DUPLICATION, ORDERED};
use quorate::candidate_backoff::CANDIDATE_BACKOFF;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate::retransmission::reordering::TOLERATE_REORDERING;
use std::rc::Rc;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::place_single_channel)]
pub struct Options {
    /// How a message and its sequence number travel between the nodes.
    #[option(name = "form", default = MessagePattern::UnicastBroadcast)]
    pub pattern: MessagePattern,
    /// Whether another node takes over when a sequencer fails.
    #[option(default = TakeoverPolicy::Quorum)]
    pub takeover: TakeoverPolicy,
    /// Maximum number of messages that the sequencer orders and broadcasts together.
    #[option(name = "batch", default = 1, range = 1..=10_000, when = is_not("form", "unicast-unicast-broadcast"))]
    pub batch_size: u32,
    /// How long the sequencer waits for a batch to fill before sending an incomplete batch. Applies only if `batch` is above 1.
    #[option(name = "linger", default = "5ms", when = above("batch", 1).and(is_not("form", "unicast-unicast-broadcast")))]
    pub batch_linger: Nanos,
    /// How long a sender waits for its own message to be delivered before it resends the message.
    #[option(name = "resend", default = "400ms")]
    pub resend_interval: Nanos,
    /// Interval between a sequencer's heartbeats. A heartbeat carries the latest sequence numbers, so that receivers can request
    /// missing messages.
    #[option(name = "heartbeat", default = "100ms")]
    pub heartbeat_interval: Nanos,
    /// Number of missed heartbeats after which another node takes over a channel.
    #[option(name = "patience", default = 5, range = 2..=1_000, when = is("takeover", "quorum"))]
    pub missed_heartbeats_max: u32,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(field = TOLERATE_REORDERING)]
    pub tolerate_reordering: bool,
    #[option(field = CANDIDATE_BACKOFF)]
    pub candidate_backoff: bool,
    /// Which nodes sequence, store and deliver each channel.
    #[option(computed)]
    pub placement: Rc<Placement>,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// The options of `sequencer-per-channel`: the placement of the channels, followed by the options of `fixed-sequencer`.
#[derive(Clone, Options)]
pub struct PerChannelOptions {
    #[option(group)]
    pub placement_options: PlacementOptions,
    #[option(group)]
    pub common: Options,
}

/// How a message and its number reach all nodes (Défago, Schiper and Urbán 2004, §4.1).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum MessagePattern {
    /// The sender sends the message to the sequencer, which broadcasts the message with a sequence number.
    UnicastBroadcast,
    /// The sender broadcasts the message, and the sequencer broadcasts the message's sequence number.
    BroadcastBroadcast,
    /// The sender requests a number from the sequencer, then broadcasts the message with that number.
    UnicastUnicastBroadcast,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum TakeoverPolicy {
    /// Another node takes over and continues after the highest sequence number that a majority reports. A message is delivered
    /// once a majority has stored it.
    Quorum,
    /// Nodes wait until the sequencer restarts from its log. A message is delivered on arrival.
    None,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A new sequencer continues from its own highest sequence number, even if a majority has accepted higher numbers.
    #[variant("sequencer-failover", caught_by = ORDERED)]
    #[exempt(search = "needs a takeover after several missed heartbeats")]
    ContinuesFromOwnCounter,
    /// Nodes still accept messages from the old sequencer after a takeover.
    #[variant("no-seal", caught_by = ORDERED)]
    #[exempt(worlds = "half of the nodes must still hear the old sequencer", only = ["fixed-sequencer"])]
    #[exempt(search = "needs a takeover after several missed heartbeats")]
    SkipsSeal,
    /// After a takeover, a retransmitted message gets a second sequence number.
    #[variant("numbers-again", caught_by = NO_DUPLICATION)]
    #[exempt(search = "needs a takeover after several missed heartbeats")]
    SequencesTwice,
    /// A message is delivered before a majority has stored it, so a takeover can reassign its sequence number.
    #[variant(caught_by = ORDERED)]
    #[exempt(search = "needs a takeover after several missed heartbeats")]
    DeliversUnstable,
    /// A node skips a missing sequence number instead of waiting for it.
    #[variant("drops-gap", caught_by = ORDERED)]
    #[exempt(search = "a third message must become stable above a gap")]
    SkipsGaps,
    /// The sequencer sends each message at once, whatever `batch` says.
    #[variant(caught_by = Cost::Messages.name())]
    NoBatching,
    /// The sequencer answers a request for missing messages with all later ones too.
    #[variant(caught_by = Cost::Messages.name())]
    ResendsWholeTail,
}

impl Options {
    pub(super) fn leader_quorum(&self) -> LeaderQuorum {
        if self.allows_takeover() { LeaderQuorum::Majority } else { LeaderQuorum::NotNeeded }
    }

    /// Sets the default placement: a single channel that every node replicates.
    fn place_single_channel(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let node_count = job.setup.nodes;
        let (sequencer_count, replica_count) = (node_count, node_count);
        let placement_options =
            PlacementOptions { channel_count: 1, sequencer_count, replica_count, member_count: 0, slack_percent: 0, node_count };
        self.placement = Rc::new(Placement::new(placement_options).with_first_sequencer(job.setup.settings.first_leader));
        Ok(())
    }

    pub(super) fn channel_for_key(&self, key: u32) -> u32 {
        key % self.placement.channel_count()
    }

    /// Whether another node takes over when a sequencer fails. If so, a message is delivered only once a majority stores it.
    pub(super) fn allows_takeover(&self) -> bool {
        self.takeover == TakeoverPolicy::Quorum
    }
}
