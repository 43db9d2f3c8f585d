//! The released [`Behaviour`] cannot get a variant, so later behaviours travel in a private field of the duration of `Delaying`.

use crate::fault::{Behaviour, BehaviourKind};
use crate::latency::RandomDuration;
use crate::random::Probability;
use crate::time::Nanos;

impl Behaviour {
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
        Behaviour::added(BehaviourKind::Twins(period), period)
    }

    /// The period, if this is [`Behaviour::twins`].
    pub fn as_twins(&self) -> Option<Nanos> {
        if let BehaviourKind::Twins(period) = self.kind() { Some(period) } else { None }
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
        Behaviour::added(BehaviourKind::Falsifying(probability), 0)
    }

    /// The probability, if this is [`Behaviour::falsifying`].
    pub fn as_falsifying(&self) -> Option<Probability> {
        if let BehaviourKind::Falsifying(probability) = self.kind() { Some(probability) } else { None }
    }

    fn added(kind: BehaviourKind, delay: Nanos) -> Behaviour {
        let mut duration = RandomDuration::constant(delay);
        duration.stands_for = Some(kind);
        Behaviour::Delaying(duration)
    }

    pub(crate) fn kind(&self) -> BehaviourKind {
        match self {
            Behaviour::Silent => BehaviourKind::Silent,
            Behaviour::Delaying(duration) => duration.stands_for.unwrap_or(BehaviourKind::Delaying),
            Behaviour::Equivocating => BehaviourKind::Equivocating,
            Behaviour::Replaying(probability) => BehaviourKind::Replaying(*probability),
            Behaviour::Forging(probability) => BehaviourKind::Forging(*probability),
        }
    }
}
