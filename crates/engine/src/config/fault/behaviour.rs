//! Byzantine behaviours. A byzantine node runs the normal protocol, and the engine tampers with its outgoing messages.

use crate::base::latency::RandomDuration;
use crate::base::random::Probability;
use crate::base::time::{MILLISECOND, Nanos};
use std::fmt;

/// How a byzantine node alters the messages that its protocol sends.
#[derive(Clone, PartialEq, Debug)]
pub enum Behaviour {
    /// Sends nothing and answers no client.
    Silent,
    /// Delays each message by a random duration.
    Delaying(RandomDuration),
    /// Sends forged messages ([`crate::Message::forge`]) to half of the nodes and the real messages to the other half. A random
    /// draw at the start of the fault decides whether the even or the odd nodes get the forgeries.
    Equivocating,
    /// After each message, with this probability, also sends the receiver a copy of a recent message.
    Replaying(Probability),
    /// With this probability, sends a forged message instead of the real one.
    Forging(Probability),
    /// Runs as two copies of its actor, with one identity (Twins, Bano et al.). Each other node and each client talks to one copy
    /// or to both. These sides are drawn again at each multiple of this period, which must not be 0.
    Twins(Nanos),
    /// With this probability, changes one field of a message, or swaps it with a field of a message that byzantine nodes have
    /// seen. [`crate::Wire::wire_fields`] lists the fields. Responses to clients are forged as by [`Behaviour::Forging`].
    Falsifying(Probability),
}

impl Behaviour {
    /// The period of `behaviour = "twins"` in a scenario.
    pub const TWINS_PERIOD_DEFAULT: Nanos = 500 * MILLISECOND;

    /// The name in scenario files and reports.
    pub fn name(&self) -> &'static str {
        match self {
            Behaviour::Silent => "silent",
            Behaviour::Twins(_) => "twins",
            Behaviour::Falsifying(_) => "falsifying",
            Behaviour::Delaying(_) => "delaying",
            Behaviour::Equivocating => "equivocating",
            Behaviour::Replaying(_) => "replaying",
            Behaviour::Forging(_) => "forging",
        }
    }
}

impl fmt::Display for Behaviour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
