//! Byzantine behaviours. A byzantine node runs the normal protocol, and the engine tampers with its outgoing messages.

use crate::latency::RandomDuration;
use crate::random::Probability;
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
}

impl Behaviour {
    /// The name in scenario files and reports.
    pub fn name(&self) -> &'static str {
        match self {
            Behaviour::Silent => "silent",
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
