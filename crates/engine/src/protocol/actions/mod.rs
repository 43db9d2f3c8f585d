//! Checks of what nodes do. A [monitor](crate::Monitor) trusts the facts that a node reports, so it misses a node that sends a
//! message too early, or acts without reporting. The checks of this module look at each message and reply as it leaves.
//!
//! A protocol describes what its messages mean, as a function of their content, and lists the checks in
//! [`Actor::RULES`]. The code that sends the messages takes no part.
//!
//! | check | the protocol implements | a node fails if it |
//! |---|---|---|
//! | [`DURABLE_PROMISES`] | [`DurableState`] | sends a promise whose records are not on its disk |
//! | [`LEADER_ACTIONS`] | [`LeaderActions`] | acts as a leader that it has not announced to be, or is no longer |
//! | of its own | [`Invariant`] | sends or answers what the invariant forbids |
//! | of [cost](Cost), in [`Actor::COST_CHECKS`] | [`CostModel`] | sends or forces more than the protocol needs |
//!
//! Byzantine nodes are exempt. Each check reports only the first violation of each node.

#![warn(missing_docs)]

pub mod costs;
mod invariants;
mod leaders;
mod promises;

use crate::base::fact::Leadership;
use crate::base::id::{NodeId, OpId};
use crate::base::time::Time;
use crate::config::setup::Setup;
use crate::protocol::actor::Actor;
use crate::protocol::rules::action_checks;
pub use costs::{Audit, Cost, CostChecks, CostEvent, CostModel};
pub use invariants::{Input, Invariant, Step};
pub use leaders::{LeaderActions, LeaderClaim};
pub use promises::{DurableState, PromiseResult, require_durable};
use std::hash::Hasher;

/// The name of the check that [`ActionCheck::durable_promises`] adds.
pub const DURABLE_PROMISES: &str = "durable-promises";

/// The name of the check that [`ActionCheck::leader_actions`] adds.
pub const LEADER_ACTIONS: &str = "leader-actions";

/// A check of messages and replies in [`Actor::RULES`].
pub struct ActionCheck<A: Actor> {
    name: &'static str,
    summary: &'static str,
    pub(crate) constructor: Constructor<A>,
}

pub(crate) enum Constructor<A: Actor> {
    Checker(fn() -> Box<dyn Checker<A>>),
    Invariant(fn() -> Box<dyn Invariant<A>>),
}

impl<A: Actor> ActionCheck<A> {
    /// Checks that the records behind each promise are durable when the promise leaves.
    pub const fn durable_promises<D: DurableState<A>>() -> ActionCheck<A> {
        ActionCheck {
            name: DURABLE_PROMISES,
            summary: "a node sends a vote, an acknowledgement or another promise only when the records that keep it are on its disk",
            constructor: Constructor::Checker(|| Box::new(promises::PromiseChecker::<D>::default())),
        }
    }

    /// Checks that only an announced leader acts as one.
    pub const fn leader_actions<L: LeaderActions<A>>() -> ActionCheck<A> {
        ActionCheck {
            name: LEADER_ACTIONS,
            summary: "a node acts as the leader only between its election and its stepping down, and serves nothing under a lease or term that had ended before the request",
            constructor: Constructor::Checker(|| Box::new(leaders::LeaderChecker::<L>::new())),
        }
    }

    /// Checks an invariant of the protocol. `summary` states it, such as `a node's term never falls`.
    pub const fn invariant<I: Invariant<A> + Default>(name: &'static str, summary: &'static str) -> ActionCheck<A> {
        ActionCheck { name, summary, constructor: Constructor::Invariant(|| Box::new(I::default())) }
    }

    /// Whether [`ActionCheck::invariant`] has declared the check.
    pub const fn is_invariant(&self) -> bool {
        matches!(self.constructor, Constructor::Invariant(_))
    }

    /// The name in reports.
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// What the check requires, for help texts.
    pub const fn summary(&self) -> &'static str {
        self.summary
    }
}

/// A node's response to a client, as it leaves the node.
#[non_exhaustive]
pub struct Reply<'a, A: Actor> {
    /// The node that responds.
    pub from: NodeId,
    /// The client's operation.
    pub operation: OpId,
    /// The first request of the operation.
    pub request: &'a A::Request,
    /// The response.
    pub response: &'a A::Response,
    /// The run, with its settings.
    pub run: &'a Setup,
    /// When the client began the operation.
    pub(crate) invoked_at: Time,
}

impl<A: Actor> Reply<'_, A> {
    /// When the client began the operation.
    pub fn invoked_at(&self) -> Time {
        self.invoked_at
    }
}

/// The state of one check during a run. An error completes the sentence "n1 sends MESSAGE to n2, but …".
pub(crate) trait Checker<A: Actor> {
    fn boxed_clone(&self) -> Box<dyn Checker<A>>;
    fn on_durable(&mut self, _node: NodeId, _records: &[A::Record]) {}
    fn on_restart(&mut self, node: NodeId, recovered_count: usize);
    fn on_leadership(&mut self, _now: Time, _node: NodeId, _change: Leadership) {}
    fn check_message(
        &mut self,
        options: &A::Options,
        now: Time,
        from: NodeId,
        to: NodeId,
        message: &A::Message,
    ) -> Result<(), String>;
    fn check_reply(&self, options: &A::Options, reply: &Reply<'_, A>) -> Result<(), String>;
    /// Hashes the state that exploration must distinguish, and that the disks do not determine.
    fn hash_state(&self, _hasher: &mut dyn Hasher) {}
}

/// The checks of one run, each with its name.
pub struct Checkers<A: Actor> {
    pub(crate) shared: Vec<(&'static str, Box<dyn Checker<A>>)>,
    pub(crate) invariants: Vec<(&'static str, Box<dyn Invariant<A>>)>,
}

impl<A: Actor> Checkers<A> {
    pub(crate) fn declared() -> Checkers<A> {
        let mut checkers = Checkers { shared: Vec::new(), invariants: Vec::new() };
        for check in action_checks::<A>() {
            match check.constructor {
                Constructor::Checker(new) => checkers.shared.push((check.name, new())),
                Constructor::Invariant(new) => checkers.invariants.push((check.name, new())),
            }
        }
        checkers
    }
}

impl<A: Actor> Clone for Checkers<A> {
    /// The copy has no invariants, because they need not be `Clone`.
    fn clone(&self) -> Checkers<A> {
        let shared = self.shared.iter().map(|(name, checker)| (*name, checker.boxed_clone())).collect();
        Checkers { shared, invariants: Vec::new() }
    }
}

/// The entry of `node`. The list grows on demand.
#[inline]
pub(crate) fn entry_of<T: Default>(by_node: &mut Vec<T>, node: NodeId) -> &mut T {
    if by_node.len() <= node.index() {
        extend_to(by_node, node);
    }
    &mut by_node[node.index()]
}

#[cold]
#[inline(never)]
fn extend_to<T: Default>(by_node: &mut Vec<T>, node: NodeId) {
    by_node.resize_with(node.index() + 1, T::default);
}
