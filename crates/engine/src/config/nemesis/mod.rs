//! A nemesis generates a random fault schedule from a seed and a [`NemesisContext`]. The generated faults are then merged with
//! the scenario's own faults.
//!
//! Generation has three steps. First, each fault kind plans its episodes (occurrences) independently, so adding a kind does not
//! change the draws of other kinds. Second, `admission` drops faults that conflict or would make too many nodes unavailable.
//! Third, `timeline` turns the remaining, possibly overlapping intervals into start and end events that do not undo each other.
//!
//! The patterns of `triggered` wait for events of the protocol instead, and `preset` draws patterns of both sorts.
//!
//! To add a pattern, add a variant in `pattern.rs` and a generator in the file of its family, such as `crashes.rs`. The compiler
//! points out the remaining places.

mod admission;
mod branches;
mod churn;
mod classic;
mod crashes;
mod draws;
mod links;
mod model;
mod nodes;
mod partitions;
mod pattern;
mod planned_fault;
mod preset;
mod reaction;
mod scenario_faults;
mod timeline;
mod triggered;

use crate::base::id::{NodeId, NodeSet};
use crate::base::latency::RandomDuration;
use crate::base::random::{Purpose, RandomStreams, StreamKey};
use crate::base::time::Time;
use crate::config::branch::Branch;
use crate::config::fault::ScheduledFault;
use crate::config::setup::ClockGroup;
use branches::BranchKey;
use draws::EpisodeDraws;
pub use model::{FaultClass, FaultModel};
pub use partitions::{PartitionShape, RING_MAX};
pub use pattern::{Absence, PATTERNS, Pattern, TargetNodes};
use planned_fault::{FaultEffect, PlannedFault};
pub use preset::{Preset, ProtocolProfile, all_disks_have_latency, expand_preset};
pub use reaction::Reaction;
use scenario_faults::ScenarioFaults;
pub(crate) use triggered::Reactor;
pub use triggered::{ReactiveNemesis, TriggeredKind, protocol_events};

/// The configuration of a nemesis: when it is active, and which kinds of faults it injects.
#[derive(Clone, PartialEq, Debug)]
pub struct Nemesis {
    /// No fault starts before this time.
    pub from: Time,
    /// All faults end by this time, which must be after `from`. The rest of the run is quiet, so that liveness can be checked.
    pub until: Time,
    /// Enables swarm testing: each run disables each fault kind with probability 1/2, and scales the intervals of the enabled
    /// kinds by a random factor from 1/4 to 4 (A. Groce et al., "Swarm Testing", ISSTA 2012: runs that omit features find more
    /// bugs than runs that combine all features).
    pub swarm: bool,
    /// The maximum number of simultaneously unavailable replicas; `None` means no limit. A replica is unavailable if it is down,
    /// paused, removed, byzantine, or cut off from the replica with the most two-way connections. The scenario's own faults count
    /// if their times and nodes are known in advance. Faults that would exceed the limit are dropped. This limit is the only
    /// coupling between fault kinds.
    pub max_unavailable: Option<u32>,
    pub kinds: Vec<FaultKind>,
}

/// A kind of fault that recurs in random episodes.
#[derive(Clone, PartialEq, Debug)]
pub struct FaultKind {
    /// The kind's id, which selects its random draws. Must be unique and below [`FAULT_KINDS_MAX`].
    pub number: u32,
    /// Time from the end of one episode, or from the start of the nemesis, to the next episode. At least 1 ns.
    pub interval: RandomDuration,
    /// Duration of an episode: at least 1 ns. Unused by patterns that define their own durations (see [`Pattern::has_duration`]).
    pub duration: RandomDuration,
    pub targets: TargetNodes,
    /// The number of nodes that each episode affects. A chosen node that cannot be affected is not replaced by another.
    pub node_count: u32,
    pub pattern: Pattern,
}

pub const FAULT_KINDS_MAX: u32 = 256;

/// The parts of a scenario that a nemesis has to know.
#[derive(Clone, Copy, Debug)]
pub struct NemesisContext<'a> {
    pub node_count: u32,
    /// Whether the run has clients. The engine supports at most 64 partition classes (groups of nodes that are on the same sides
    /// of every partition), and the clients may need a class of their own.
    pub has_clients: bool,
    pub regions: &'a [NodeSet],
    /// The scenario's clock settings. When a drift fault ends, the node's clock returns to the drift configured here.
    pub clocks: &'a [ClockGroup],
    /// The scenario's own faults, in ascending order of time. The nemesis does not interfere with them.
    pub scenario_faults: &'a [ScheduledFault],
    /// The first id for generated partitions, degradations and [`crate::fault::DynamicTarget`]s. Must exceed the scenario's ids.
    pub first_number: u32,
}

impl Nemesis {
    /// Generates the faults of the run with this seed and these branches, in ascending order of time. A branch changes no fault up
    /// to its moment.
    pub fn schedule(&self, seed: u64, branches: &[Branch], context: &NemesisContext<'_>) -> Vec<ScheduledFault> {
        self.schedule_around(seed, branches, context, &[(Time::ZERO, ScenarioFaults::new(context.scenario_faults))])
    }

    /// `known` has the faults to avoid, each with the moment after which it replaces the entry before.
    fn schedule_around(
        &self,
        seed: u64,
        branches: &[Branch],
        context: &NemesisContext<'_>,
        known: &[(Time, ScenarioFaults)],
    ) -> Vec<ScheduledFault> {
        assert!(self.from < self.until, "a nemesis must start before it ends, but runs from {} until {}", self.from, self.until);
        let key = RandomStreams::from_seed(seed).stream(Purpose::Nemesis);
        let branches: Vec<BranchKey> = branches.iter().map(|branch| BranchKey::new(branch, seed)).collect();
        let mut planned_faults: Vec<PlannedFault> = Vec::new();
        for kind in &self.kinds {
            let number = kind.number;
            assert!(number < FAULT_KINDS_MAX, "fault kind id {number} exceeds the maximum of {}", FAULT_KINDS_MAX - 1);
            if let Some(interval_factor) = if self.swarm { swarm_factor(key, number) } else { Some(IntervalFactor::ONE) } {
                let (from, until, branches) = (self.from, self.until, &branches[..]);
                let mut generator =
                    PatternGenerator { kind, context, from, until, key, branches, interval_factor, planned_faults: Vec::new() };
                kind.pattern.generate(&mut generator);
                generator.planned_faults.sort_by_key(|fault| fault.start);
                planned_faults.extend(generator.planned_faults);
            }
        }
        planned_faults.sort_by_key(|fault| (fault.start, fault.kind));
        assign_indices(&mut planned_faults);
        timeline::build(&admission::admit_faults(planned_faults, context, known, self.max_unavailable), context, seed)
    }
}

/// Draws a kind's interval factor in a run with swarm testing. Returns `None` if the run disables the kind.
fn swarm_factor(key: StreamKey, kind: u32) -> Option<IntervalFactor> {
    let draws = EpisodeDraws::once_per_run(key, kind);
    (draws.below(draws::ENABLED_LANE, 2) == 1).then(|| *draws.pick(draws::INTERVAL_FACTOR_LANE, &IntervalFactor::ALL))
}

/// Indexes the faults of each kind separately, so that adding a kind does not change the indices of the others.
fn assign_indices(planned_faults: &mut [PlannedFault]) {
    let mut counts = [0; FAULT_KINDS_MAX as usize];
    for fault in planned_faults {
        fault.index_in_kind = counts[fault.kind as usize];
        counts[fault.kind as usize] += 1;
    }
}

/// A factor on the time between episodes, in units of 1/4: 4 leaves the time unchanged, 2 halves it, and 8 doubles it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct IntervalFactor(u64);

impl IntervalFactor {
    const ONE: IntervalFactor = IntervalFactor(4);
    const ALL: [IntervalFactor; 5] =
        [IntervalFactor(1), IntervalFactor(2), IntervalFactor(4), IntervalFactor(8), IntervalFactor(16)];

    fn scale(self, nanos: u64) -> u64 {
        u64::try_from(u128::from(nanos) * u128::from(self.0) / 4).unwrap_or(u64::MAX)
    }
}

/// Generates the planned faults of one kind in one run.
struct PatternGenerator<'a> {
    kind: &'a FaultKind,
    context: &'a NemesisContext<'a>,
    /// The period in which the nemesis is active.
    from: Time,
    until: Time,
    key: StreamKey,
    branches: &'a [BranchKey],
    interval_factor: IntervalFactor,
    planned_faults: Vec<PlannedFault>,
}

impl PatternGenerator<'_> {
    /// Calls `episode` with the random draws, the start and the end of each episode.
    fn for_each_episode(&mut self, mut episode: impl FnMut(&mut Self, EpisodeDraws, Time, Time)) {
        self.for_each_self_timed_episode(|generator, draws, start| {
            let end = generator.episode_end(draws, start);
            episode(generator, draws, start, end);
            end
        });
    }

    /// Like [`PatternGenerator::for_each_episode`], but `episode` decides when the episode ends and returns that time.
    fn for_each_self_timed_episode(&mut self, mut episode: impl FnMut(&mut Self, EpisodeDraws, Time) -> Time) {
        let mut time = self.from;
        for episode_index in 0.. {
            let (draws, start) = self.draw_start(episode_index, draws::INTERVAL_LANE, time, &self.kind.interval);
            if start >= self.until {
                return;
            }
            time = episode(self, draws, start).min(self.until);
        }
    }

    /// Draws the start of an episode, an `interval` later than `after`. Also returns the source of the episode's other draws.
    fn draw_start(&self, episode: u32, interval_lane: u32, after: Time, interval: &RandomDuration) -> (EpisodeDraws, Time) {
        let start_of = |bits| add_duration(after, self.interval_factor.scale(interval.sample(bits)));
        let mut draws = EpisodeDraws::new(self.key, self.kind.number, episode);
        let mut start = start_of(draws.lane(interval_lane));
        for branch in self.branches {
            if start > branch.at {
                draws = EpisodeDraws::new(branch.key, self.kind.number, episode);
                start = branch.redraw_start(draws, interval_lane, start_of).unwrap_or(start);
            }
        }
        (draws, start)
    }

    /// The end of an episode according to [`FaultKind::duration`], but not after the end of the nemesis.
    fn episode_end(&self, draws: EpisodeDraws, start: Time) -> Time {
        add_duration(start, self.kind.duration.sample(draws.lane(draws::DURATION_LANE))).min(self.until)
    }

    /// Plans a fault, unless it would start after the end of the nemesis.
    fn plan(&mut self, start: Time, end: Time, effect: FaultEffect) {
        self.plan_repetition(start, end, 0, effect);
    }

    /// Like [`PatternGenerator::plan`], but reuses the dynamic target of the fault that was planned `repetition` faults earlier.
    fn plan_repetition(&mut self, start: Time, end: Time, repetition: u32, effect: FaultEffect) {
        if start < self.until {
            let end = end.min(self.until);
            let effect = match self.kind.targets {
                TargetNodes::Nodes(_) => effect,
                TargetNodes::LastToState(fact) => FaultEffect::OnDynamicTarget(fact, Box::new(effect)),
            };
            self.planned_faults.push(PlannedFault { start, end, kind: self.kind.number, index_in_kind: 0, repetition, effect });
        }
    }

    /// The nodes that the kind may affect. If the target is dynamic (looked up during the run), node ids are offsets from the
    /// target, so node 0 is the target itself.
    fn candidates(&self) -> NodeSet {
        match &self.kind.targets {
            TargetNodes::Nodes(nodes) => nodes.clone(),
            TargetNodes::LastToState(_) => NodeSet::one(NodeId(0)),
        }
    }
}

/// Adds `nanos`, but at least 1 ns so that time advances. Saturates.
fn add_duration(at: Time, nanos: u64) -> Time {
    Time(at.0.saturating_add(nanos.max(1)))
}
