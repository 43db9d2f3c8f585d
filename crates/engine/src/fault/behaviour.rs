//! Byzantine behaviours. A byzantine node runs the normal protocol, and the engine tampers with its outgoing messages.

use crate::latency::RandomDuration;
use crate::random::Probability;
use crate::time::{MILLISECOND, Nanos};
use std::fmt;

/// How a byzantine node alters the messages that its protocol sends.
#[derive(Clone, PartialEq, Debug)]
pub enum Behaviour {
    /// Sends nothing and answers no client.
    Silent,
    /// Delays each message by a random duration. This variant also carries [`Behaviour::twins`] and
    /// [`Behaviour::falsifying`], so ask [`Behaviour::as_twins`] and [`Behaviour::as_falsifying`] first.
    Delaying(RandomDuration),
    /// Sends forged messages ([`crate::Message::forge`]) to half of the nodes and the real messages to the other half. A random
    /// draw at the start of the fault decides whether the even or the odd nodes get the forgeries.
    Equivocating,
    /// After each message, with this probability, also sends the receiver a copy of a recent message.
    Replaying(Probability),
    /// With this probability, sends a forged message instead of the real one.
    Forging(Probability),
}

/// All behaviours, including those for which [`Behaviour`] has no variant.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum BehaviourKind {
    Silent,
    Delaying,
    Equivocating,
    Replaying(Probability),
    Forging(Probability),
    Twins(Nanos),
    Falsifying(Probability),
}

impl Behaviour {
    /// The period of `behaviour = "twins"` in a scenario.
    pub const TWINS_PERIOD_DEFAULT: Nanos = 500 * MILLISECOND;

    /// The name in scenario files and reports.
    pub fn name(&self) -> &'static str {
        match self.kind() {
            BehaviourKind::Silent => "silent",
            BehaviourKind::Twins(_) => "twins",
            BehaviourKind::Falsifying(_) => "falsifying",
            BehaviourKind::Delaying => "delaying",
            BehaviourKind::Equivocating => "equivocating",
            BehaviourKind::Replaying(_) => "replaying",
            BehaviourKind::Forging(_) => "forging",
        }
    }
}

impl fmt::Display for Behaviour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
