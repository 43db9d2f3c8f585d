//! Monitors check safety properties during the run. Their input is the *facts* that actors announce about themselves, such as
//! "elected in term 4". A violation is therefore found at the event that caused it, and exploration can search for violations.
//! Checks that need the complete history of a run are in `quorate-check`.

#![warn(missing_docs)]

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::violation::PropertyViolation;
use crate::config::setup::Setup;
use crate::protocol::actor::Actor;
use std::fmt::Debug;
use std::hash::Hash;

/// Checks the facts of one protocol. Exploration copies and compares the monitor along with the nodes, hence the trait bounds.
pub trait Monitor<A: Actor>: Clone + Eq + Hash + Default + Debug + 'static {
    /// The names of the properties that the monitor checks, beyond those in [`Actor::RULES`].
    #[doc(hidden)]
    const PROPERTIES: &'static [&'static str] = &[];

    /// Whether this is `()`, which can judge nothing.
    #[doc(hidden)]
    const IS_ABSENT: bool = false;

    /// Whether the engine calls [`Monitor::message_sent`].
    const SEES_MESSAGES: bool = false;

    /// Called before the run, so that the monitor can read its settings.
    fn start(&mut self, _run: &Setup) {}

    /// Checks a fact that `node` has just announced.
    ///
    /// # Errors
    /// Returns the violated check, as in `Rule::OneLeader.violated(evidence)`. It fails the run, whatever its name.
    fn fact(&mut self, _options: &A::Options, _node: NodeId, _fact: &A::Fact) -> Result<(), PropertyViolation> {
        Ok(())
    }

    /// Checks a fact with the true time, which no node knows. The engine calls this method; a monitor that judges deadlines
    /// overrides it. Keep `now` out of `Hash`, or exploration never meets a state twice.
    ///
    /// # Errors
    /// As for [`Monitor::fact`].
    fn fact_at(&mut self, options: &A::Options, _now: Time, node: NodeId, fact: &A::Fact) -> Result<(), PropertyViolation> {
        self.fact(options, node, fact)
    }

    /// Called with the records of `node` that have become durable since the previous call, so that the monitor can check facts
    /// against the durable state. A later loss or corruption of the disk is not reported, because the protocol was right to rely
    /// on a durable record.
    fn durable(&mut self, _node: NodeId, _records: &[A::Record]) {}

    /// Called for each recipient of each message as it leaves, if [`Monitor::SEES_MESSAGES`] is set. A report can then judge what
    /// nodes did. Keep `at` out of `Hash`, or exploration never meets a state twice.
    fn message_sent(&mut self, _at: Time, _from: NodeId, _to: NodeId, _message: &A::Message) {}

    /// Called when `node` becomes byzantine for the first time. Properties of honest nodes must ignore it from then on.
    fn byzantine(&mut self, _node: NodeId) {}

    /// Whether the engine calls [`Monitor::crashed`]. A search is faster if crashes do not depend on the monitor.
    fn sees_crashes(&self) -> bool {
        false
    }

    /// Called at each crash of a node, if [`Monitor::sees_crashes`].
    fn crashed(&mut self, _node: NodeId) {}
}

impl<A: Actor> Monitor<A> for () {
    const IS_ABSENT: bool = true;
}

/// The only property that the engine checks for every protocol: no two operations share an update id (see [`crate::Context::report_accepted`]).
pub const UNIQUE_UPDATES: &str = "unique-updates";
