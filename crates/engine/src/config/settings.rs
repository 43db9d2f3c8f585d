//! The parts of a [`Setup`](crate::setup::Setup) that have a default.

use crate::base::id::{NodeId, NodeSet};
use crate::base::latency::RandomDuration;
use crate::base::meter::{MeteredPeriod, WindowMargins};
use crate::base::roles::Roles;
use crate::base::time::{Nanos, Time};
use crate::base::wire::ValueSize;
use crate::config::branch::Branch;
use crate::config::event_queries::{EventQueries, Query};
use crate::config::exploration::Exploration;
use crate::config::extension::{Extension, Pause};
use crate::config::fault::ScheduledFault;
use crate::config::leader_quorum::LeaderQuorum;
use crate::config::monitoring_settings::Monitoring;
use crate::config::named_steps::NamedStep;
use crate::config::nemesis::ReactiveNemesis;
use crate::config::script::Outcomes;
use crate::config::state::initial::Initial;
use crate::config::state::log::StateDetail;
use crate::config::storm_limits::TimerStormLimits;
use crate::config::workload::{LoadModel, Population, RequestTrace};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Optional settings of a run. The default changes nothing.
///
/// ```
/// # use quorate_engine::setup::Settings;
/// let mut settings = Settings { ordered_links: true, ..Settings::default() };
/// settings.ordered_classes.insert("radio".to_string(), false);
/// assert!(settings.is_ordered("plain") && !settings.is_ordered("radio"));
/// ```
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Settings {
    /// Whether links deliver messages in the order of sending, as TCP does. A late message holds back all later ones, and a
    /// duplicate directly follows its original. A lost message is not retransmitted, and holds back nothing.
    pub ordered_links: bool,
    /// Overrides `ordered_links` for the link classes with these names; see [`crate::setup::Network::classes`].
    pub ordered_classes: BTreeMap<String, bool>,
    /// The node that should lead first. Actors read it with [`crate::Context::first_leader`].
    pub first_leader: Option<NodeId>,
    /// The size with which each value of a client counts in messages and log records.
    pub value_size: ValueSize,
    /// The measurement window as a scenario writes it. The engine uses only `metered_periods`.
    pub window: Option<WindowMargins>,
    /// The periods in which the load on queues is metered; see [`crate::outcome::Outcome::host_load`].
    pub metered_periods: Vec<MeteredPeriod>,
    /// The roles that actors read with [`crate::Context::roles`].
    pub roles: Roles,
    /// The region of each group of nodes, for [`crate::Context::region_of`]. The zones of a region repeat its name.
    pub regions: std::sync::Arc<[(String, NodeSet)]>,
    /// The bounds and reductions of an exhaustive search. Runs ignore them.
    pub exploration: Option<Exploration>,
    /// Timers that fire late: the least true duration, by the position among all timers that a node sets. For a client, these are
    /// its timeouts and its waits between requests.
    pub late_timers: BTreeMap<NodeId, Outcomes<Nanos>>,
    /// The nodes among which client populations choose, at random, in turn or for a retry. All nodes if `None`.
    pub contacts: Option<NodeSet>,
    /// The fresh keys of planned operations. Those of the populations follow.
    pub planned_fresh_keys: Range<u32>,
    /// Whether the `amount` of each planned update is the value that it writes, or 0 for a fresh value.
    pub amounts_are_values: bool,
    /// The recorded requests that a population replays, by the population's number. They are no part of [`Population`], because a
    /// trace also counts in a run that leaves its population out: it may give all values their usual size, for example.
    pub request_traces: BTreeMap<u32, Arc<RequestTrace>>,
    /// The bodies of the requests that the workload spells out, in JSON. Only the protocol reads them.
    pub request_bodies: Arc<[String]>,
    /// Random faults in addition to [`crate::setup::Setup::faults`], which depend on the protocol.
    pub nemesis: Option<ReactiveNemesis>,
    /// Delays that links between replicas add to their latency, by the name of a kind of message.
    pub delays_by_kind: BTreeMap<&'static str, RandomDuration>,
    /// The kinds of message that go before others in a TCP connection, the most urgent first.
    pub priorities: Vec<&'static str>,
    /// If set, the run keeps [`crate::outcome::Outcome::samples`].
    pub monitoring: Option<Monitoring>,
    /// The moments at which the run changes its randomness, in strictly ascending order.
    pub branches: Vec<Branch>,
    /// For each branch, what [`crate::setup::Setup::faults`] would be without it and the later ones. A [`ReactiveNemesis`] avoids
    /// faults that lie ahead, so it must know the old future to act as it did before the branch. Empty if branches do not change
    /// the faults.
    pub faults_before_branches: Vec<Vec<ScheduledFault>>,
    /// Whether a trace also keeps the [log of all events](crate::trace::Trace::event_log), whatever it selects.
    pub logs_events: bool,
    /// Whether a trace also keeps the [wait graph](crate::trace::Trace::wait_graph), whatever it selects, and the single waits
    /// behind the run's measures of events.
    pub records_waits: bool,
    /// The checks whose violations are no events of a trace. The run judges them all the same.
    pub untraced_checks: Vec<String>,
    /// See [`crate::stored`].
    pub links_syncs_across_crashes: bool,
    /// The names of the checks of cost that the run judges. Only the [shared engine](crate::erased) does so.
    pub expected_costs: Vec<&'static str>,
    /// The names of the checks of order that the run judges.
    pub expected_orders: Vec<&'static str>,
    /// Whether the run keeps [`crate::observations::Observations::features`]. This slows it down, but does not change it.
    pub records_features: bool,
    /// Whether a node that restarts recovers without the records that its [snapshots have freed](crate::Actor::retention).
    /// [`crate::setup::Setup::verify`] implies this.
    pub withholds_freed_records: bool,
    /// From this time on, all disks have unlimited space.
    pub unlimited_disks_from: Option<Time>,
    /// From this time on, a link loses or changes a message only because of a fault, or if it loses all.
    pub lossless_links_from: Option<Time>,
    pub event_queries: Option<Arc<EventQueries>>,
    pub initial: Option<Initial>,
    pub steps: Vec<NamedStep>,
    /// If set, a trace also keeps a [log of states](crate::trace::Trace::state_log).
    pub traced_states: Option<StateDetail>,
    /// If not empty, that log spends its budget only on these periods, which ascend and include their ends. Each begins with
    /// changes that have no event.
    pub state_periods: Vec<(Time, Time)>,
    /// A recorded run discards its script as soon as the text of that script is certain to be longer than this.
    pub script_bytes_max: Option<usize>,
    /// Lets [`crate::Context::report_fingerprint`] skip the digests. The run must be neither verified nor traced, because traces
    /// and certificates contain them.
    pub allows_fingerprints: bool,
    /// Equal for the measured runs of one scenario, and for their repetitions. It has no effect on a run.
    pub scenario_id: Option<u64>,
    /// Whether the run only measures, so that no check needs to judge its history.
    pub only_measures: bool,
    /// Whether the run judges no invariants either.
    pub skips_invariants: bool,
    /// Whether the run finds its [periodic timers](crate::outcome::Outcome::periodic_timers). This does not change it.
    pub finds_periods: bool,
    /// The stretches for which the run goes on after its duration, in order.
    pub extensions: Vec<Extension>,
    pub pause: Pause,
    /// The run ends with the instant at which a monitor finds this check violated.
    pub final_check: Option<&'static str>,

    // The remaining settings follow from the protocol.
    /// What the protocol declares about its leader. It changes measures, but no run.
    pub leader_quorum: LeaderQuorum,
    /// Whether [falsifying](crate::fault::Behaviour::Falsifying) nodes also send huge numbers, nodes that do not exist, and values
    /// of unrelated fields. These could make a protocol that trusts its peers allocate or loop without bound.
    pub has_bold_lies: bool,
    /// Whether the protocol sends nothing but heartbeats without work. All its other messages then count towards the cost.
    pub is_quiescent: bool,
    /// Lets a panic of the protocol end the run as a violation of [`NO_PANICS`](crate::panics::NO_PANICS).
    pub catches_panics: bool,
    /// Lets a storm of messages end the run. Messages that multiply, but are no copies of each other, may first fill
    /// a queue of this length.
    pub storm_queue_max: Option<u64>,
    /// Lets a [`TimerStorm`](crate::timer_storm::TimerStorm) end the run.
    pub timer_storm_limits: Option<TimerStormLimits>,
}

impl Settings {
    /// The queries of [`Settings::event_queries`].
    pub fn queries(&self) -> &[Query] {
        self.event_queries.as_ref().map_or(&[], |asked| &asked.queries)
    }

    /// The trace that the population replays. A population with a list of operations has none.
    pub fn request_trace(&self, population: &Population) -> Option<&Arc<RequestTrace>> {
        self.request_traces.get(&population.number).filter(|_| !matches!(population.load_model, LoadModel::Listed { .. }))
    }

    /// The size of a value wherever it has none of its own: `value_size` if that is set, or else the mean of the first trace with
    /// sizes.
    pub(crate) fn usual_value_size(&self) -> ValueSize {
        let mean = self.request_traces.values().find_map(|trace| trace.mean_size);
        mean.filter(|_| self.value_size.is_default()).unwrap_or(self.value_size)
    }

    pub(crate) fn may_add_faults(&self) -> bool {
        // The past of an initial state may have had faults.
        self.initial.is_some()
            || !self.steps.is_empty()
            || self.nemesis.as_ref().is_some_and(|nemesis| nemesis.preset.is_some() || !nemesis.kinds.is_empty())
    }

    /// Whether the links of this class keep the order of messages.
    pub fn is_ordered(&self, class: &str) -> bool {
        self.ordered_classes.get(class).copied().unwrap_or(self.ordered_links)
    }
}
