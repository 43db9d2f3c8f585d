//! Options for retransmission and relaying, and the planted mistakes.

use crate::options::{Field, OptionError, Options as _, Values, Variants};
use crate::order::checks::{AGREEMENT, NO_DUPLICATION, ORDERED};
use crate::registry::{Job, Variant};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// Follows from the protocol.
    #[option(computed, default = Guarantee::BestEffort)]
    pub guarantee: Guarantee,
    /// Whether the protocol assumes that links can lose messages. If a link that is assumed lossless loses one, the properties
    /// that depend on lossless links are not judged.
    #[option(default = Links::Lossy)]
    pub links: Links,
    /// How long a process waits for acknowledgements before it repeats a message.
    #[option(name = "resend", default = "100ms")]
    pub resend_interval: Nanos,
    /// Which processes relay messages, so that a message received by one process reaches all.
    #[option(default = Relay::Eager)]
    pub relay: Relay,
    /// Time between two heartbeats. Only with lazy relaying.
    #[option(name = "heartbeat", default = "100ms")]
    pub heartbeat_interval: Nanos,
    /// Number of missed heartbeats after which a process is suspected. Only with lazy relaying.
    #[option(name = "patience", default = 4, range = 1..=1000)]
    pub missed_heartbeats_max: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// The guarantee that distinguishes the six protocols.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Guarantee {
    /// If a correct process broadcasts a message, all correct processes deliver it.
    BestEffort,
    /// If a correct process delivers a message, all correct processes deliver it.
    Reliable,
    /// If any process delivers a message, all correct processes deliver it.
    Uniform,
    /// Reliable, and each sender's messages are delivered in the order in which they were sent.
    Fifo,
    /// Reliable, and a message is delivered after everything that its sender had sent or delivered before.
    Causal,
    /// Uniform, and all processes deliver in the same order.
    Total,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Links {
    /// Messages may be lost: receivers acknowledge them, and senders repeat them until then.
    #[choice("made")]
    Lossy,
    /// Nothing is lost, as the papers assume: no acknowledgements, no retries.
    #[choice("given")]
    Lossless,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Relay {
    /// Every process, when it first receives a message.
    Eager,
    /// A process that suspects the sender to have crashed, for messages that may not be everywhere yet.
    Lazy,
}

/// The planted mistakes. Each broadcast has [`Mistake::ForgetsDelivered`] and, except for best effort, one of its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// No process relays messages: some processes miss the last messages of a sender that crashed.
    #[variant(caught_by = AGREEMENT)]
    NoRelay,
    /// A process delivers a message before a majority has it, so the message may be lost if that process crashes.
    #[variant(caught_by = AGREEMENT)]
    DeliversBeforeMajority,
    /// Messages are delivered in the order of their arrival.
    #[variant("fifo-no-hold", caught_by = ORDERED)]
    FifoSkipsHoldBack,
    /// Only the sender's own entry of the vector clock is compared: a reply can be delivered before the message that it answers.
    #[variant("causal-no-wait", caught_by = ORDERED)]
    CausalIgnoresOtherSenders,
    /// A process delivers the earliest message that it holds, without waiting for earlier messages that may still be in flight.
    #[variant("lamport-no-wait", caught_by = ORDERED)]
    LamportSkipsWait,
    /// A process delivers messages again after a crash.
    #[variant(caught_by = NO_DUPLICATION)]
    ForgetsDelivered,
}

impl Mistake {
    /// This mistake's entry in the protocol registry.
    pub(super) const fn variant_info(self) -> Variant {
        Mistake::VARIANTS[self as usize]
    }
}

impl Options {
    /// The options of protocols that have no `relay` option: `links` and `resend`.
    pub(super) const LINK_OPTIONS: &'static [Field] = Options::FIELDS.split_at(2).0;

    /// Reads a protocol's options. Options that the protocol does not expose get their defaults.
    pub(super) fn for_guarantee(job: &Job<'_>, guarantee: Guarantee) -> Result<Options, OptionError> {
        let mut values = Values::defaults(Options::FIELDS);
        job.options.iter().for_each(|(name, value)| values.set(name, value.clone()));
        Ok(Options { guarantee, ..Options::from_job(&Job { options: &values, ..job.clone() })? })
    }

    /// Whether links are assumed reliable, so that messages are neither acknowledged nor retransmitted.
    pub(super) fn assumes_lossless_links(&self) -> bool {
        self.links == Links::Lossless
    }
}
