//! The presets. `harsh` has a few patterns for each seed, drawn from all that the protocol's fault model allows; `classic` builds on it.
//!
//! A preset does not know the protocol's timeouts. Each seed therefore draws a *timescale*, and all its durations and intervals
//! are multiples of that.

use super::classic::Situation;
use super::draws::{self, EpisodeDraws};
use super::scenario_faults::{ScenarioFaults, first_free_number};
use super::{
    FaultClass, FaultKind, FaultModel, Nemesis, NemesisContext, PartitionShape, Pattern, Reaction, ReactiveNemesis, TargetNodes,
    TriggeredKind, protocol_events,
};
use crate::base::collections::{ChunkMap, CompactSort};
use crate::base::fact::FactKind;
use crate::base::id::NodeSet;
use crate::base::latency::{Distribution, RandomDuration};
use crate::base::message::MessageKind;
use crate::base::random::{Probability, Purpose, RandomStreams, StreamKey};
use crate::base::spread::Spread;
use crate::base::time::{Nanos, Time};
use crate::config::fault::{Behaviour, Degradation, Fault, ScheduledFault, TriggerEvent, UnsyncedTail};
use crate::config::setup::{DiskGroup, Reordering, Setup};

/// The settings of the preset.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Preset {
    /// Classes of faults to omit although the protocol tolerates them.
    pub without: Vec<FaultClass>,
    /// The typical duration of a fault. If `None`, each seed draws one from 1/96 to 1/8 of the nemesis's period.
    pub timescale: Option<Nanos>,
    /// Whether this is the preset `classic`, and not `harsh`.
    pub is_classic: bool,
    /// Whether up to a minority of the nodes crashes for good when the nemesis ends, in half of the seeds.
    pub leaves_nodes_down: bool,
}

/// What the preset must know about a protocol.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ProtocolProfile<'a> {
    pub facts: &'a [FactKind],
    pub messages: &'a [MessageKind],
    pub has_disk: bool,
    pub model: FaultModel,
}

impl<'a> ProtocolProfile<'a> {
    pub fn new(facts: &'a [FactKind], messages: &'a [MessageKind], has_disk: bool, model: FaultModel) -> ProtocolProfile<'a> {
        ProtocolProfile { facts, messages, has_disk, model }
    }
}

/// Whether forced writes take time on every node, so that a fault can slow them down.
pub fn all_disks_have_latency(disks: &[DiskGroup], node_count: u32) -> bool {
    disks.iter().filter(|group| group.sync.is_some()).map(|group| group.nodes.len()).sum::<u64>() == u64::from(node_count)
}

/// A seed has at most this many triggered patterns, and at least one. It has at most as many timed patterns.
const PATTERNS_MAX: u32 = 3;

/// Replaces the setup's preset with the faults that it draws for the setup's seed. The timed faults follow the setup's own in
/// [`Setup::faults`]. Does nothing if the setup has no preset.
pub fn expand_preset(run: &mut Setup, protocol: ProtocolProfile<'_>) {
    let Some(nemesis) = &run.settings.nemesis else { return };
    let Some(preset) = &nemesis.preset else { return };
    let key = RandomStreams::from_seed(run.seed).stream(Purpose::Nemesis);
    let draws = EpisodeDraws::once_per_run(key, draws::PRESET_KIND);
    let period = nemesis.until.since(nemesis.from);
    let timescale =
        preset.timescale.unwrap_or_else(|| period / draws.pick(draws::TIMESCALE_LANE, &[8, 12, 16, 24, 32, 48, 64, 96]));
    let model = preset.without.iter().fold(protocol.model, |model, class| model.without(*class));
    let drawer = Drawer { run, nemesis, protocol: ProtocolProfile { model, ..protocol }, key, timescale: timescale.max(1_000) };

    let situation = if preset.is_classic { drawer.main_situation() } else { Situation::Harsh };
    let (triggered, mut timed) = if situation == Situation::Harsh { drawer.harsh_kinds(draws) } else { Default::default() };
    if preset.is_classic {
        timed.extend(drawer.classic_kinds(situation));
    }
    // The liars come first, so that the limit on unavailable nodes admits them.
    let kinds = drawer.liars(kind_number(2 * PATTERNS_MAX)).into_iter().chain(timed).collect();

    let ReactiveNemesis { from, until, max_unavailable, .. } = *nemesis;
    let timed_nemesis = Nemesis { from, until, swarm: false, max_unavailable, kinds };
    let branches = &run.settings.branches;
    let moments = [Time::ZERO].into_iter().chain(branches.iter().map(|branch| branch.at));
    let known: Vec<_> = moments.zip(0..).map(|(moment, count)| (moment, ScenarioFaults::of_run(run, count))).collect();
    let faults_with_branches = |count: usize| {
        let own_faults = run.faults_with_branches(count);
        let context = NemesisContext {
            node_count: run.nodes,
            has_clients: run.clients > 0 || !run.populations.is_empty(),
            regions: &[],
            clocks: &run.clocks,
            scenario_faults: own_faults,
            first_number: first_free_number(own_faults),
        };
        let mut timed_faults = timed_nemesis.schedule_around(run.seed, &branches[..count], &context, &known[..=count]);
        if preset.is_classic {
            drawer.remove_late_degradations(&mut timed_faults);
        } else {
            drawer.limit_lateness(&mut timed_faults);
        }
        if preset.leaves_nodes_down {
            let id = first_free_number(own_faults).max(first_free_number(&timed_faults));
            timed_faults.extend(drawer.final_crash(draws, id));
            timed_faults.compact_sort_by_key(|scheduled| scheduled.at);
        }
        own_faults.iter().cloned().chain(timed_faults).collect()
    };
    let (faults, earlier_faults) =
        (faults_with_branches(branches.len()), (0..branches.len()).map(faults_with_branches).collect());
    let nemesis = ReactiveNemesis { kinds: [&nemesis.kinds[..], &triggered].concat(), preset: None, ..*nemesis };
    run.faults = faults;
    run.settings.faults_before_branches = earlier_faults;
    run.settings.nemesis = Some(nemesis);
}

/// The numbers of a scenario's own kinds are at most 20 modulo 32.
fn kind_number(slot: u32) -> u32 {
    31 + 32 * slot
}

/// Draws the patterns of one seed.
pub(super) struct Drawer<'a> {
    pub(super) run: &'a Setup,
    pub(super) nemesis: &'a ReactiveNemesis,
    protocol: ProtocolProfile<'a>,
    pub(super) key: StreamKey,
    pub(super) timescale: Nanos,
}

impl Drawer<'_> {
    fn harsh_kinds(&self, draws: EpisodeDraws) -> (Vec<TriggeredKind>, Vec<FaultKind>) {
        let triggered_count = 1 + draws.below(draws::TRIGGERED_COUNT_LANE, u64::from(PATTERNS_MAX)) as u32;
        let triggered: Vec<_> = (0..triggered_count).filter_map(|slot| self.triggered_kind(kind_number(slot))).collect();
        let timed_count = draws.below(draws::TIMED_COUNT_LANE, u64::from(PATTERNS_MAX) + 1) as u32;
        let slots = 0..timed_count.max(u32::from(triggered.is_empty()));
        (triggered, slots.filter_map(|slot| self.timed_kind(kind_number(PATTERNS_MAX + slot))).collect())
    }

    /// The faults of the nodes that stay down. Their last messages reach only some of the others, which must finish that work.
    fn final_crash(&self, draws: EpisodeDraws, id: u32) -> Vec<ScheduledFault> {
        let ReactiveNemesis { from, until, max_unavailable, .. } = *self.nemesis;
        let count_max = ((self.run.nodes - 1) / 2).min(max_unavailable.unwrap_or(u32::MAX));
        if count_max == 0 || !self.tolerates(FaultClass::Crashes) || draws.below(draws::STAY_DOWN_LANE, 2) == 0 {
            return Vec::new();
        }
        let all = NodeSet::range(0, self.run.nodes);
        let count = 1 + draws.below(draws::DOWN_COUNT_LANE, u64::from(count_max)) as u32;
        let nodes: NodeSet = draws.choose_nodes(&all, count).into_iter().collect();
        let mut faults = Vec::new();
        if self.tolerates(FaultClass::Loss) {
            let lossy = Degradation { loss: percent(50), both_ways: false, ..Degradation::without_effect(nodes.clone(), all) };
            let start = Time(until.0.saturating_sub(self.timescale)).max(from);
            faults.extend([ScheduledFault::new(start, Fault::Degrade(id, lossy)), ScheduledFault::new(until, Fault::Mend(id))]);
        }
        // Other faults may restart these nodes up to the last instant.
        faults.push(ScheduledFault::new(until + 1, Fault::Crash(nodes, UnsyncedTail::Lost)));
        faults
    }

    /// Uniform between two multiples of the timescale, given in 64ths.
    fn between(&self, low: u64, high: u64) -> RandomDuration {
        Distribution::Uniform { low_ns: self.scaled(low), high_ns: self.scaled(high) }.into()
    }

    fn scaled(&self, sixty_fourths: u64) -> Nanos {
        (self.timescale / 64).saturating_mul(sixty_fourths)
    }

    fn late_messages(&self, lateness_max: Nanos) -> Reordering {
        let high_ns = self.scaled(256).min(lateness_max);
        Reordering { probability: percent(10), extra: Distribution::Uniform { low_ns: high_ns / 32, high_ns }.into() }
    }

    /// Lets late messages arrive before the nemesis ends. Otherwise they would disturb the quiet period, in which liveness is judged.
    fn limit_lateness(&self, faults: &mut [ScheduledFault]) {
        let mut time_left = ChunkMap::new();
        for ScheduledFault { at, fault, .. } in faults.iter_mut().rev() {
            match fault {
                Fault::Mend(id) => _ = time_left.insert(*id, self.nemesis.until.since(*at)),
                Fault::Degrade(id, Degradation { reordering: Some(late), .. }) => {
                    *late = self.late_messages(time_left.get(id).copied().unwrap_or(0).max(1));
                }
                _ => {}
            }
        }
    }

    /// The interval and the duration of a kind. Half of the crashes are brief, so that the node returns in the same round.
    fn timing(&self, draws: EpisodeDraws, is_crash: bool) -> (RandomDuration, RandomDuration) {
        let is_brief = is_crash && draws.below(draws::BREVITY_LANE, 2) == 0;
        let interval = self.between(0, *draws.pick(draws::INTERVAL_FACTOR_LANE, &[64, 128, 256, 512]));
        (interval, if is_brief { self.between(1, 8) } else { self.between(16, 160) })
    }

    pub(super) fn tolerates(&self, class: FaultClass) -> bool {
        self.protocol.model.tolerates(class)
    }

    fn has_slow_disks(&self) -> bool {
        self.protocol.has_disk && all_disks_have_latency(&self.run.disks, self.run.nodes)
    }

    pub(super) fn leader_facts(&self) -> impl Iterator<Item = &'static str> + '_ {
        self.protocol.facts.iter().filter(|fact| fact.leads).map(|fact| fact.name)
    }

    fn triggered_kind(&self, number: u32) -> Option<TriggeredKind> {
        use Reaction::*;
        let ProtocolProfile { facts, messages, has_disk, .. } = self.protocol;
        let events = protocol_events(facts, messages, has_disk);
        let (facts, messages) = (protocol_events(facts, &[], false), protocol_events(&[], messages, false));
        let (leaders, syncs) = (self.leader_facts().map(TriggerEvent::Fact).collect(), protocol_events(&[], &[], has_disk));
        let any_reaction: Vec<Reaction> = Reaction::NAMES.iter().map(|(_, reaction)| *reaction).collect();
        // Each theme has its events, its reactions, and the most strikes in a row.
        let themes: [(&Vec<TriggerEvent>, &[Reaction], u32); 8] = [
            (&leaders, &[Isolate, OneWay, Split, Crash], 5),
            (&facts, &[Isolate, OneWay, Split, Pause], 4),
            (&messages, &[Isolate, OneWay, Split], 4),
            (&syncs, &[Crash, Outage, CrashBeforeSync, OutageBeforeSync], 2),
            (&events, &[CrashBeforeSync, OutageBeforeSync], 2),
            (&events, &[Crash, Outage], 3),
            (&events, &[Hold, RestartAndHold], 3),
            (&events, &any_reaction, 3),
        ];
        let is_possible = |reaction: &Reaction| {
            reaction.classes().iter().all(|class| self.tolerates(*class))
                && reaction.obstacle(self.run.nodes, self.has_slow_disks(), self.nemesis.max_unavailable).is_none()
        };
        let possible =
            themes.map(|(events, reactions, most)| (events, reactions.iter().copied().filter(is_possible).collect(), most));
        let possible: Vec<(_, Vec<Reaction>, _)> = possible
            .into_iter()
            .filter(|(events, reactions, _): &(_, Vec<_>, _)| !events.is_empty() && !reactions.is_empty())
            .collect();
        if possible.is_empty() {
            return None;
        }
        let draws = EpisodeDraws::once_per_run(self.key, number);
        let (events, reactions, strikes_max) = draws.pick(draws::THEME_LANE, &possible);
        let reaction = *draws.pick(draws::REACTION_LANE, reactions);
        let timing = self.timing(draws, matches!(reaction, Crash | Outage | CrashBeforeSync | OutageBeforeSync));
        let mut kind = TriggeredKind::new(number, timing, (*events).clone(), vec![reaction]);
        kind.strikes_max = *strikes_max;
        Some(kind)
    }

    fn timed_kind(&self, number: u32) -> Option<FaultKind> {
        use PartitionShape::*;
        let draws = EpisodeDraws::once_per_run(self.key, number);
        let node_count = self.run.nodes;
        let (anyone, minority) = (TargetNodes::Nodes(NodeSet::range(0, node_count)), ((node_count - 1) / 2).max(1));
        let leader = self.leader_facts().next().map_or(anyone.clone(), TargetNodes::LastToState);
        let links = Degradation::without_effect(NodeSet::default(), NodeSet::default());
        let late = self.late_messages(Nanos::MAX);
        let jump = (self.timescale.min(1 << 58) * 4) as i64;
        let is_linked = node_count > 1;
        let (loss, delays) = (is_linked && self.tolerates(FaultClass::Loss), self.tolerates(FaultClass::Delays));
        let (crashes, tail) = (self.tolerates(FaultClass::Crashes), UnsyncedTail::Torn);
        // A jump would break the bound that the scenario promises for a clock.
        let jumps = self.tolerates(FaultClass::ClockJumps) && self.run.clocks.iter().all(|group| group.bound_ns.is_none());
        let duplicates = Degradation { duplication: percent(20), reordering: delays.then(|| late.clone()), ..links.clone() };
        let patterns = [
            (loss, Pattern::Partition(vec![Halves, Isolate, OneWay, Bridge, Partial]), &anyone, 1),
            (loss, Pattern::Partition(vec![Isolate, Halves, OneWay]), &leader, 1),
            (loss, Pattern::Degrade(Degradation { loss: percent(30), ..links.clone() }), &anyone, node_count),
            (crashes, Pattern::Crash(tail), &anyone, *draws.pick(draws::REACTION_LANE, &[1, minority])),
            (crashes, Pattern::Crash(tail), &leader, 1),
            (crashes && self.nemesis.max_unavailable.is_none(), Pattern::Outage { of_region: false, tail }, &anyone, 1),
            (delays, Pattern::Pause, *draws.pick(draws::REACTION_LANE, &[&anyone, &leader]), 1),
            (delays && is_linked, Pattern::Degrade(Degradation { reordering: Some(late), ..links }), &anyone, node_count),
            (delays && self.has_slow_disks(), Pattern::SlowDisk(30_000), &anyone, node_count / 2 + 1),
            (is_linked && self.tolerates(FaultClass::Duplicates), Pattern::Degrade(duplicates), &anyone, node_count),
            (jumps, Pattern::ClockJump { by_ns: Spread::Uniform(-jump, jump), back: true }, &anyone, 1),
        ];
        let possible: Vec<_> = patterns.into_iter().filter(|(is_possible, ..)| *is_possible).collect();
        if possible.is_empty() {
            return None;
        }
        let (_, pattern, targets, node_count) = draws.pick(draws::THEME_LANE, &possible).clone();
        let (interval, duration) = self.timing(draws, matches!(pattern, Pattern::Crash(_) | Pattern::Outage { .. }));
        Some(FaultKind { number, interval, duration, targets: targets.clone(), node_count, pattern })
    }

    /// As many byzantine nodes as the protocol tolerates, unless the scenario has its own.
    fn liars(&self, number: u32) -> Option<FaultKind> {
        let has_own = self.run.faults.iter().any(|scheduled| matches!(scheduled.fault, Fault::Byzantine(..)));
        if has_own || !self.tolerates(FaultClass::Byzantine) {
            return None;
        }
        let behaviours = [
            Behaviour::Equivocating,
            Behaviour::Forging(percent(20)),
            Behaviour::Forging(percent(80)),
            Behaviour::Replaying(percent(50)),
            Behaviour::Delaying(self.between(0, 128)),
            Behaviour::Twins(self.timescale),
            Behaviour::Silent,
        ];
        Some(FaultKind {
            number,
            interval: RandomDuration::constant(0),
            duration: RandomDuration::constant(0),
            targets: TargetNodes::Nodes(NodeSet::range(0, self.run.nodes)),
            node_count: self.protocol.model.byzantine_count,
            pattern: Pattern::Byzantine(
                EpisodeDraws::once_per_run(self.key, number).pick(draws::THEME_LANE, &behaviours).clone(),
            ),
        })
    }
}

pub(super) fn percent(value: u32) -> Probability {
    Probability::from_f64(f64::from(value) / 100.0).expect("the percentage is at most 100")
}
