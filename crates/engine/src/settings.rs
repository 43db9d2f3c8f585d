//! The settings of a run that [`Setup`] and a protocol's options have no field for. Programs build those types by listing all
//! their fields, so they cannot grow; [`Settings`] can.

use crate::bottlenecks::Bottlenecks;
use crate::branch::Branch;
use crate::events::EventQueries;
use crate::explore::{Exploration, SearchBounds};
use crate::fault::ScheduledFault;
use crate::id::{NodeId, NodeSet};
use crate::latency::RandomDuration;
use crate::meter::{MeteredPeriod, WindowMargins};
use crate::monitoring::Monitoring;
use crate::named_steps::NamedStep;
use crate::nemesis::ReactiveNemesis;
use crate::roles::Roles;
use crate::script::Outcomes;
use crate::setup::Setup;
use crate::state::initial::Initial;
use crate::state::log::StateDetail;
use crate::time::Nanos;
use crate::wire::ValueSize;
use crate::workload::Writes;
use crate::workload::{LoadModel, Population, RequestTrace};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Further settings of a run. The default changes nothing.
///
/// ```
/// use quorate_engine::latency::Distribution;
/// use quorate_engine::setup::{Settings, Setup};
///
/// let setup = Setup::plain(1, 3, 1_000_000_000, Distribution::Constant { ns: 1_000 });
/// let setup = setup.with_settings(Settings::default().with_ordered_links(true).with_ordered_class("radio", false));
/// assert!(setup.settings().is_ordered("plain") && !setup.settings().is_ordered("radio"));
/// ```
#[derive(Clone, PartialEq, Default, Debug)]
#[non_exhaustive]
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
    /// The periods in which the load on queues is metered; see [`crate::ledger::Ledger::host_load`].
    pub metered_periods: Vec<MeteredPeriod>,
    /// The roles that actors read with [`crate::Context::roles`].
    pub roles: Roles,
    /// The region of each group of nodes, for [`crate::Context::region_of`]. The zones of a region repeat its name.
    pub regions: std::sync::Arc<[(String, NodeSet)]>,
    /// Further bounds of an exhaustive search, and its reductions. Runs ignore them.
    pub exploration: Option<Exploration>,
    /// The bounds that a scenario gives its search. The engine uses only those that are passed to [`crate::explore::explore`].
    pub search_bounds: Option<SearchBounds>,
    /// Timers that fire late: the least true duration, by the position among all timers that a node sets. For a client, these are
    /// its timeouts and its waits between requests.
    pub late_timers: BTreeMap<NodeId, Outcomes<Nanos>>,
    /// The nodes among which client populations choose, at random, in turn or for a retry. All nodes if `None`.
    pub contacts: Option<NodeSet>,
    /// Exceptions from [`crate::setup::HostGroup::service`].
    pub services_by_kind: Vec<KindService>,
    /// The numbers of the open-loop populations whose clients send one operation at a time. Each arrival goes to a random idle
    /// client. While all are busy, the arrivals pause.
    pub one_at_a_time: BTreeSet<u32>,
    /// The lowest key that a population draws, by the population's number. Default: 0.
    pub first_keys: BTreeMap<u32, u32>,
    /// The recorded requests that a population replays, by the population's number.
    #[doc(hidden)]
    pub request_traces: BTreeMap<u32, Arc<RequestTrace>>,
    /// The bodies of the requests that the workload spells out, in JSON. Only the protocol reads them.
    pub request_bodies: Arc<[String]>,
    /// Random faults in addition to [`Setup::faults`], which depend on the protocol.
    pub nemesis: Option<ReactiveNemesis>,
    /// Delays that links between replicas add to their latency, by the name of a kind of message.
    pub delays_by_kind: BTreeMap<&'static str, RandomDuration>,
    /// If set, the run keeps [`crate::ledger::Ledger::samples`].
    pub monitoring: Option<Monitoring>,
    /// The moments at which the run changes its randomness, in strictly ascending order.
    pub branches: Vec<Branch>,
    /// For each branch, what [`Setup::faults`] would be without it and the later ones. A [`ReactiveNemesis`] avoids faults that
    /// lie ahead, so it must know the old future to act as it did before the branch. Empty if branches do not change the faults.
    pub faults_before_branches: Vec<Vec<ScheduledFault>>,
    /// Whether a trace also keeps the log of all events.
    pub(crate) logs_events: bool,
    /// Whether a trace also keeps the wait graph.
    pub(crate) records_waits: bool,
    pub(crate) links_syncs_across_crashes: bool,
    /// The names of the checks of cost that the run judges.
    pub(crate) expected_costs: Vec<&'static str>,
    pub(crate) expected_orders: Vec<&'static str>,
    /// Whether the run keeps [`crate::observations::Observations::features`]. This slows it down, but does not change it.
    pub records_features: bool,
    /// Whether a node that restarts recovers without the records that its [snapshots have freed](crate::Actor::retention).
    /// [`Setup::verify`] implies this.
    pub withholds_freed_records: bool,
    /// See [`crate::internal::lift_disk_capacities`].
    pub(crate) unlimited_disks_from: Option<crate::Time>,
    /// See [`crate::internal::lift_link_losses`].
    pub(crate) lossless_links_from: Option<crate::Time>,
    pub(crate) event_queries: Option<Arc<EventQueries>>,
    pub(crate) bottlenecks: Bottlenecks,
    pub(crate) writes: Writes,
    pub(crate) initial: Option<Box<Initial>>,
    pub(crate) steps: Vec<NamedStep>,
    pub(crate) traced_states: Option<StateDetail>,
    /// See [`crate::state::log::limit_states`].
    pub(crate) state_periods: Vec<(crate::Time, crate::Time)>,
    /// See [`crate::internal::limit_recorded_script`].
    pub(crate) script_bytes_max: Option<usize>,
    /// See [`crate::internal::set_leader_quorum`].
    pub(crate) leader_quorum: crate::LeaderQuorum,
    /// See [`crate::internal::allow_fingerprints`].
    pub(crate) allows_fingerprints: bool,
    /// See [`crate::internal::scenario_id`].
    pub(crate) scenario_id: Option<u64>,
    /// See [`crate::internal::only_measures`].
    pub(crate) only_measures: bool,
}

/// How a group of hosts serves one kind of message.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct KindService {
    /// The nodes of one [`crate::setup::HostGroup`] that has a service time.
    pub nodes: NodeSet,
    /// The name of a kind of message, or [`KindService::CLIENT_REQUEST`].
    pub kind: &'static str,
    /// If `None`, the message bypasses the inbox: its handler runs on arrival.
    pub service: Option<RandomDuration>,
}

impl KindService {
    /// Stands for the requests of clients. Several protocols have a kind of message that is called `request`.
    pub const CLIENT_REQUEST: &'static str = "client-request";

    pub fn new(nodes: NodeSet, kind: &'static str, service: Option<RandomDuration>) -> KindService {
        KindService { nodes, kind, service }
    }
}

impl Settings {
    #[must_use]
    pub fn with_ordered_links(mut self, is_ordered: bool) -> Settings {
        self.ordered_links = is_ordered;
        self
    }

    #[must_use]
    pub fn with_ordered_class(mut self, class: &str, is_ordered: bool) -> Settings {
        self.ordered_classes.insert(class.to_string(), is_ordered);
        self
    }

    #[must_use]
    pub fn with_first_leader(mut self, node: Option<NodeId>) -> Settings {
        self.first_leader = node;
        self
    }

    #[must_use]
    pub fn with_window(mut self, window: Option<WindowMargins>) -> Settings {
        self.window = window;
        self
    }

    #[must_use]
    pub fn with_metered_periods(mut self, periods: Vec<MeteredPeriod>) -> Settings {
        self.metered_periods = periods;
        self
    }

    #[must_use]
    pub fn with_roles(mut self, roles: Roles) -> Settings {
        self.roles = roles;
        self
    }

    #[must_use]
    pub fn with_exploration(mut self, exploration: Option<Exploration>) -> Settings {
        self.exploration = exploration;
        self
    }

    #[must_use]
    pub fn with_late_timers(mut self, timers: BTreeMap<NodeId, Outcomes<Nanos>>) -> Settings {
        self.late_timers = timers;
        self
    }

    #[must_use]
    pub fn with_branches(mut self, branches: Vec<Branch>) -> Settings {
        self.branches = branches;
        self
    }

    /// The lowest key that the population draws.
    pub fn first_key(&self, population: &Population) -> u32 {
        self.first_keys.get(&population.number).copied().unwrap_or(0)
    }

    /// The trace that the population replays. A population with a list of operations has none.
    #[doc(hidden)]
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

impl Setup {
    pub fn settings(&self) -> &Settings {
        self.network.settings()
    }

    #[doc(hidden)]
    pub fn settings_mut(&mut self) -> &mut Settings {
        self.network.settings_mut()
    }

    /// Whether the run has faults, or may get some from a [`ReactiveNemesis`].
    pub fn may_have_faults(&self) -> bool {
        !self.faults.is_empty() || self.settings().may_add_faults()
    }

    /// Replaces the settings. They belong to [`Setup::network`], so assign that field first.
    #[must_use]
    pub fn with_settings(self, settings: Settings) -> Setup {
        Setup { network: self.network.with_settings(settings), ..self }
    }
}
