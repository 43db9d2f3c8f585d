//! Options of the broadcast protocols, and their planted mistakes. Strings in attributes are the names that scenarios use.

use crate::checks::{AGREEMENT, NO_DUPLICATION, ORDERED};
use quorate::options::{Options as _, Variants, join_fields};
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// Determined by the protocol's name; a scenario cannot set it.
    #[option(computed, default = Guarantee::BestEffort)]
    pub guarantee: Guarantee,
    /// Whether the protocol tolerates message loss. If links are assumed lossless but a message is lost, the checks that rely on
    /// the assumption are not judged.
    #[option(default = Links::Lossy)]
    pub links: Links,
    /// How long a process waits for acknowledgements before it retransmits a message.
    #[option(name = "resend", default = "100ms", when = is("links", "made"))]
    pub resend_interval: Nanos,
    /// When a process relays a received message to the other processes, in case the sender crashes.
    #[option(default = Relay::Eager)]
    pub relay: Relay,
    /// Interval between heartbeats. Applies only to lazy relaying.
    #[option(name = "heartbeat", default = "100ms", when = is("relay", "lazy"))]
    pub heartbeat_interval: Nanos,
    /// Number of missed heartbeats after which a process is suspected. Applies only to lazy relaying.
    #[option(name = "patience", default = 4, range = 1..=1000, when = is("relay", "lazy"))]
    pub missed_heartbeats_max: u32,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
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
    /// Links may lose messages, so senders retransmit them until they are acknowledged.
    #[choice("made")]
    Lossy,
    /// Links are assumed lossless, as in the papers: no acknowledgements or retransmissions.
    #[choice("given")]
    Lossless,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Relay {
    /// Relay every message when it is first received.
    Eager,
    /// Relay only after suspecting that the sender has crashed, and only messages that some process may lack.
    Lazy,
}

/// The planted mistakes. Every protocol has [`Mistake::ForgetsDelivered`], and all but best effort have one more.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// No process relays messages: some processes miss the last messages of a sender that crashed.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a node that stays down", search = "agreement shows only at the end of a run")]
    NoRelay,
    /// A process delivers a message before a majority has it, so the message may be lost if that process crashes.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a node that stays down", search = "agreement shows only at the end of a run")]
    DeliversBeforeMajority,
    /// A process delivers messages in arrival order instead of holding back those that arrive early.
    #[variant("fifo-no-hold", caught_by = ORDERED)]
    #[exempt(search = "each process sends only one message")]
    FifoSkipsHoldBack,
    /// Only the sender's own entry of the vector clock is compared: a reply can be delivered before the message that it answers.
    #[variant("causal-no-wait", caught_by = ORDERED)]
    #[exempt(search = "needs a third process")]
    CausalIgnoresOtherSenders,
    /// A process delivers the queued message with the lowest timestamp, although a message with a lower one may be in flight.
    #[variant("lamport-no-wait", caught_by = ORDERED)]
    LamportSkipsWait,
    /// A process delivers messages again after a crash.
    #[variant(caught_by = NO_DUPLICATION)]
    #[exempt(search = "a first delivery takes acks or an election", only = ["uniform-broadcast", "lamport-broadcast"])]
    ForgetsDelivered,
    /// A process retransmits a message to all others, including those that have acknowledged it.
    #[variant(caught_by = Cost::Messages.name())]
    ResendsToAll,
    /// Messages carry a vector clock, although only causal order needs one.
    #[variant(caught_by = Cost::Bytes.name())]
    NeedlessVectorClock,
    /// A process keeps a message in its table of retransmissions after all have acknowledged it.
    #[variant(caught_by = quorate::judge::NOTHING_LEFT_OVER.name)]
    #[exempt(search = "a leak shows only at the end of a run")]
    NeverForgets,
}

impl Mistake {
    /// This mistake's entry in the protocol registry.
    pub(super) const fn variant_info(self) -> Variant {
        Mistake::VARIANTS[self as usize]
    }
}

impl Options {
    /// `links`, `resend` and `adaptive-resend`, for the protocols that have no `relay` option.
    pub(super) const LINK_OPTIONS: &'static [Field] = &join_fields::<3>(&[Options::FIELDS.split_at(2).0, &[ADAPTIVE_RESEND]]);

    /// Reads a protocol's options. Options that the protocol does not expose get their defaults.
    pub(super) fn for_guarantee(job: &Job<'_>, guarantee: Guarantee) -> Result<Options, OptionError> {
        let mut values = Values::defaults(Options::FIELDS);
        job.options.iter().for_each(|(name, value)| values.set_value(name, value));
        Ok(Options { guarantee, ..Options::from_job(&Job { options: &values, ..job.clone() })? })
    }

    /// `None` if the protocol never relays.
    pub(super) fn relay_policy(&self) -> Option<Relay> {
        (!matches!(self.guarantee, Guarantee::BestEffort | Guarantee::Total)).then_some(self.relay)
    }

    /// Whether links are assumed lossless, so that messages are neither acknowledged nor retransmitted.
    pub(super) fn assumes_lossless_links(&self) -> bool {
        self.links == Links::Lossless
    }
}
