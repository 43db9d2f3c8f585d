//! What the results of a run have gained beside their released fields.

use crate::closed_form::ClosedForm;
use crate::collections::{ChunkMap, ChunkSet};
use crate::counters::Exhaustion;
use crate::deliveries::Deliveries;
use crate::drivers::storm::Storm;
use crate::drivers::timer_storm::TimerStorm;
use crate::events::EventValues;
use crate::fault::timeline::FaultTimeline;
use crate::finding::Finding;
use crate::headlines::Headlines;
use crate::id::{NodeId, OpId};
use crate::meter::MeteredLoad;
use crate::monitoring::Sample;
use crate::named_steps::StepEffect;
use crate::observations::Observations;
use crate::omissions::Omission;
use crate::outcome::FormerTarget;
use crate::retries::RetryCounts;
use crate::rivals::ContestedAnswer;
use crate::roles::Roles;
use crate::time::{Nanos, Time};
use crate::waiting::{Doubt, Lag};
use std::collections::BTreeMap;

/// A released type with data that only quorate's own crates see.
pub trait HasAdditions {
    type Additions;

    fn additions(&self) -> &Self::Additions;
    fn additions_mut(&mut self) -> &mut Self::Additions;
}

/// The further fields of an [`Outcome`](crate::outcome::Outcome). Its methods and those of its ledger describe them.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct OutcomeAdditions {
    pub findings: Vec<Finding>,
    /// The number of cases that each expected check of cost has judged, or why it had none.
    pub cost_cases: Vec<Finding>,
    pub faults: FaultTimeline,
    /// Facts without a kind have the name "".
    pub fact_counts: Vec<(&'static str, u64)>,
    pub first_leader: Option<(NodeId, Time)>,
    pub last_timer: Option<Time>,
    pub other_responders: ChunkMap<OpId, NodeId>,
    /// Ordered by operation, and then by time.
    pub former_targets: Vec<FormerTarget>,
    pub late_responses: BTreeMap<OpId, Time>,
    /// The operations that ended with the refusal of a replica that was down.
    pub refused_while_down: ChunkSet<OpId>,
    pub contested_answers: Vec<ContestedAnswer>,
    pub host_load: MeteredLoad,
    pub signature_load: MeteredLoad,
    pub link_load: MeteredLoad,
    pub protocol_load: MeteredLoad,
    /// The disk whose forced writes took the longest in total, with their waits.
    pub slowest_disk: Option<(NodeId, DiskLoad)>,
    /// When a full disk first stopped each node.
    pub full_disk_stops: BTreeMap<NodeId, Time>,
    /// The freed records that recoveries did not get, summed over all restarts.
    pub records_withheld: u64,
    /// Each time that another node became the leader, from the first leader on.
    pub leader_changes: Vec<(Time, NodeId)>,
    pub retries: RetryCounts,
    pub closed_form: Option<ClosedForm>,
    pub observations: Observations,
    pub samples: Vec<Sample>,
    pub step_effects: Vec<StepEffect>,
    /// If `converges` found different states: how they differ.
    pub state_difference: Option<String>,
    /// Empty if the run has too many nodes to name them.
    pub lags: Vec<Lag>,
    /// The long doubts of running participants, and those that last until the end.
    pub doubts: Vec<Doubt>,
    /// What the family says about the final states, as a clause in the present tense. Only a run with evidence has it.
    pub ending: Option<String>,
    /// The roles that the protocol gave its nodes without the scenario's `roles`, for pictures.
    pub implied_roles: Roles,
    /// The answer to each of the run's queries about events.
    pub event_answers: Vec<EventValues>,
    /// `None` unless the run was asked to measure them.
    pub headlines: Option<Box<Headlines>>,
    pub end: Time,
    /// For each response that a retry has led to: the length of its chain, with the messages before the retry.
    pub retried_delays: ChunkMap<OpId, u16>,
    /// What the protocol says about the values of metrics, by their names.
    pub omissions: Vec<(&'static str, Omission)>,
    /// An option that has bounded the latency although few requests waited for it, and the words for how.
    pub bounding_option: Option<(&'static str, &'static str)>,
    /// Whether the recorded script passed [its limit](crate::internal::limit_recorded_script), and was discarded.
    pub is_script_too_long: bool,
    pub cut_short: Option<CutShort>,
    /// `None` unless the run [expects an order](crate::deliveries::expected_orders).
    pub deliveries: Option<Box<Deliveries>>,
}

/// Why the simulator has ended a run that it could not finish.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CutShort {
    Storm(Storm),
    TimerStorm(TimerStorm),
    Exhaustion(Exhaustion),
}

/// Sums over the forced writes that one disk has started.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct DiskLoad {
    pub writes: u64,
    pub busy: Nanos,
    pub waited: Nanos,
    /// The duration of the longest write.
    pub longest: Nanos,
}

/// The further fields of a [`Finding`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct FindingAdditions {
    /// The violation fails the run only because the scenario expects the check: it is not promised, or a fault prevents progress.
    pub is_excused: bool,
    /// The run is too short, and a longer one decides the check only if the clients stop before its end.
    pub needs_quiet_clients: bool,
    /// Only an obstacle or a crash excuses the violation. Further runs must tell whether that is its cause.
    pub is_obstructed: bool,
    /// If replicas have not converged: each live one, with a number that is equal for equal states.
    pub final_states: Vec<(NodeId, u64)>,
}

impl HasAdditions for Finding {
    type Additions = FindingAdditions;

    fn additions(&self) -> &FindingAdditions {
        &self.additions
    }

    fn additions_mut(&mut self) -> &mut FindingAdditions {
        &mut self.additions
    }
}
