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

impl Behaviour {
    /// The period of `behaviour = "twins"` in a scenario.
    pub const TWINS_PERIOD_DEFAULT: Nanos = 500 * MILLISECOND;

    /// The node runs as two copies of its actor, with one identity (Twins, Bano et al.). Each other node and each client talks to
    /// one copy or to both. These sides are drawn again at each multiple of `period`.
    ///
    /// ```
    /// # use quorate_engine::fault::Behaviour;
    /// let twins = Behaviour::twins(Behaviour::TWINS_PERIOD_DEFAULT);
    /// assert_eq!((twins.name(), twins.as_twins()), ("twins", Some(500_000_000)));
    /// ```
    ///
    /// # Panics
    /// If `period` is 0.
    pub fn twins(period: Nanos) -> Behaviour {
        assert!(period > 0, "the period of twins must not be 0");
        Behaviour::Delaying(RandomDuration::for_twins(period))
    }

    /// The period, if this is [`Behaviour::twins`].
    pub fn as_twins(&self) -> Option<Nanos> {
        if let Behaviour::Delaying(duration) = self { duration.twins_period() } else { None }
    }

    /// With this probability, the node changes one field of a message, or swaps it with a field of a message that byzantine nodes
    /// have seen. [`crate::Wire::wire_fields`] lists the fields. Responses to clients are forged as by [`Behaviour::Forging`].
    ///
    /// ```
    /// # use quorate_engine::{fault::Behaviour, random::Probability};
    /// let liar = Behaviour::falsifying(Probability::always());
    /// assert_eq!((liar.name(), liar.as_falsifying()), ("falsifying", Some(Probability::always())));
    /// ```
    pub fn falsifying(probability: Probability) -> Behaviour {
        Behaviour::Delaying(RandomDuration::for_falsifying(probability))
    }

    /// The probability, if this is [`Behaviour::falsifying`].
    pub fn as_falsifying(&self) -> Option<Probability> {
        if let Behaviour::Delaying(duration) = self { duration.falsifying } else { None }
    }

    /// The name in scenario files and reports.
    pub fn name(&self) -> &'static str {
        match self {
            Behaviour::Silent => "silent",
            Behaviour::Delaying(_) if self.as_twins().is_some() => "twins",
            Behaviour::Delaying(_) if self.as_falsifying().is_some() => "falsifying",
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
