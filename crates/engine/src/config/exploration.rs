//! The settings of an exhaustive search, and the interface through which its caller supervises it.

use crate::base::violation::Violation;
use crate::config::moment_watcher::WatcherRef;
use crate::config::state::log::StatePath;
use crate::config::timetable::Timetable;
use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

/// The settings of a search; see [`crate::setup::Settings::exploration`].
///
/// With these settings, a search follows the simulator more closely than without. The choices of starting nodes are enumerated.
/// What takes no time in a run comes before everything else: a node's messages to itself, forced writes on disks without a
/// latency, and a client's next round of requests.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Exploration {
    /// The bounds that a scenario gives its search, for the caller of [`crate::explore::explore`] to pass on.
    pub bounds: SearchBounds,
    /// The maximum number of timers that fire on a path, including the timeouts of clients. `u32::MAX` is no limit.
    pub timers: u32,
    /// The maximum number of client operations on a path.
    pub operations: u32,
    /// The maximum number of messages on a path that [`crate::Message::forge`] falsifies. Only the nodes that the setup's
    /// byzantine faults name can lie. They count as byzantine from the start.
    pub lies: u32,
    /// Whether a message stays in flight while its delivery would change nothing.
    pub skips_idle_deliveries: bool,
    pub hints: Hints,
    /// Whether the supervisor judges each state in which only timers and faults remain.
    pub judges_final_states: bool,
    /// Whether a crashed node may restart. Otherwise it stays down.
    pub allows_restarts: bool,
    pub supervisor: Option<SupervisorRef>,
    pub fixation: Option<Fixation>,
    pub(crate) watcher: Option<WatcherRef>,
}

impl Default for Exploration {
    fn default() -> Exploration {
        Exploration {
            bounds: SearchBounds { depth: u32::MAX, states: u64::MAX, losses: 0, duplications: 0, crashes: 0 },
            timers: u32::MAX,
            operations: u32::MAX,
            lies: 0,
            skips_idle_deliveries: true,
            hints: Hints::Trust,
            judges_final_states: true,
            allows_restarts: true,
            supervisor: None,
            fixation: None,
            watcher: None,
        }
    }
}

/// What a search does with the hint [`crate::Actor::is_obsolete`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Hints {
    Ignore,
    /// Discards obsolete messages once no crash can follow.
    Trust,
    /// Keeps those messages, and tests in every later state that their delivery changes nothing.
    Verify,
}

/// Watches a search, and judges paths by running them in simulated time. A setup holds it, and must stay unwind-safe.
pub trait Supervisor: Send + Sync + RefUnwindSafe {
    /// Called every few milliseconds, and once more at the end, when [`Coverage::stop`] is set. Returns whether to go on.
    fn proceed(&self, coverage: &Coverage) -> bool;

    /// Judges a path that ends with the `violation` of a monitor, or else with a new history or in a final state.
    fn judge(&self, timetable: &Timetable, violation: Option<&Violation>) -> Judgement;

    /// Takes a sentence about what the protocol keeps the search from covering.
    fn leave_out(&self, _gap: &str) {}
}

/// Two references are equal if they point to the same supervisor.
#[derive(Clone)]
pub struct SupervisorRef(pub Arc<dyn Supervisor>);

impl PartialEq for SupervisorRef {
    fn eq(&self, other: &SupervisorRef) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for SupervisorRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SupervisorRef")
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Judgement {
    Holds,
    /// The path is a counterexample, and the search ends.
    Fails,
    /// The run did not follow the path, or a check could not decide.
    Unknown,
}

/// What a search has covered so far.
#[derive(Clone, PartialEq, Default, Debug)]
#[non_exhaustive]
pub struct Coverage {
    pub states: u64,
    pub transitions: u64,
    /// The number of steps to the deepest state.
    pub depth: u32,
    /// Whether the bound on the depth has cut off a path.
    pub has_reached_depth_bound: bool,
    /// The numbers of distinct histories and final states that the supervisor has found to hold.
    pub histories: u64,
    pub final_states: u64,
    /// The histories and final states on which it has no verdict.
    pub unjudged: u64,
    /// The violations that did not recur when their paths were run.
    pub unconfirmed: u64,
    /// Whether a handler had random choices that were not all tried.
    pub has_untried_choices: bool,
    /// Whether a handler drew a fraction or a duration, of which only the extremes or the median were tried.
    pub has_coarse_draws: bool,
    pub reads_clocks: bool,
    /// The checks that see every step.
    pub monitored_checks: Vec<&'static str>,
    /// An upper bound on the probability that two different states, parts of states or transitions got the same 64-bit hash.
    pub collision_chance: f64,
    /// `None` while the search is running.
    pub stop: Option<SearchStop>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SearchStop {
    /// No state within the bounds is left.
    Exhausted,
    Violation,
    StateLimit,
    /// [`Supervisor::proceed`] returned `false`.
    Interrupted,
    /// Too many violations did not recur.
    Unconfirmed,
    /// [`crate::Actor::is_obsolete`] is wrong, as the text explains.
    WrongHint(String),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SearchBounds {
    /// The maximum length of a path.
    pub depth: u32,
    /// The search stops when it finds more distinct states than this.
    pub states: u64,
    /// The maximum number of messages lost on a path.
    pub losses: u32,
    /// The maximum number of messages duplicated on a path.
    pub duplications: u32,
    /// The maximum number of crashes on a path. Each crashed node may restart, unless [`Exploration::allows_restarts`] is off.
    pub crashes: u32,
}

/// What fixes the outcome of a path.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Fixation {
    FirstLeader,
    /// Some node has a value here, other than a map or a list, which may still grow.
    Decision(StatePath),
}
