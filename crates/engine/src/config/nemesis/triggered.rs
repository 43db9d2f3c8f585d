//! Random faults that fire on the protocol's own events. Their times are unknown before the run, so a [`Reactor`] creates them
//! during the run.
//!
//! Each *strike* becomes ordinary [`ScheduledFault`]s with a trigger: "the third `vote` that is sent after 2.1 s". A scenario that
//! lists these faults therefore has the same run, and can be shrunk.

use super::admission::admits;
use super::branches::BranchKey;
use super::draws::{self, EpisodeDraws};
use super::planned_fault::Aspect;
use super::reaction::{Occasion, Step};
use super::scenario_faults::{ScenarioFaults, first_free_number};
use super::{IntervalFactor, Preset, Reaction, add_duration, swarm_factor};
use crate::base::fact::FactKind;
use crate::base::id::NodeId;
use crate::base::latency::RandomDuration;
use crate::base::message::MessageKind;
use crate::base::random::{Purpose, RandomStreams, StreamKey};
use crate::base::time::Time;
use crate::config::fault::{DynamicTarget, Fault, ScheduledFault, TargetSelector, Trigger, TriggerEvent};
use crate::config::setup::Setup;

/// The part of a nemesis that depends on the protocol. The other part is a [`super::Nemesis`].
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct ReactiveNemesis {
    /// See [`super::Nemesis::from`], and likewise for the next two fields.
    pub from: Time,
    pub until: Time,
    pub max_unavailable: Option<u32>,
    pub kinds: Vec<TriggeredKind>,
    /// The engine ignores a preset, until [`super::expand_preset`] replaces it with faults.
    pub preset: Option<Preset>,
}

/// A kind of fault that waits for an event, again and again.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct TriggeredKind {
    /// See [`super::FaultKind::number`].
    pub number: u32,
    /// Time from the end of one episode, or from the start of the nemesis, until the kind waits for its event again.
    pub interval: RandomDuration,
    /// How long each strike lasts.
    pub duration: RandomDuration,
    /// Each run draws one of these. Not empty.
    pub events: Vec<TriggerEvent>,
    /// Each run draws one of these. Not empty, and none has an [obstacle](Reaction::obstacle).
    pub reactions: Vec<Reaction>,
    /// An episode has from one to this many strikes, each at a later occurrence of the event.
    pub strikes_max: u32,
    interval_factor: IntervalFactor,
}

impl TriggeredKind {
    /// A kind with one strike in each episode.
    pub fn new(
        number: u32,
        (interval, duration): (RandomDuration, RandomDuration),
        events: Vec<TriggerEvent>,
        reactions: Vec<Reaction>,
    ) -> TriggeredKind {
        TriggeredKind { number, interval, duration, events, reactions, strikes_max: 1, interval_factor: IntervalFactor::ONE }
    }

    /// Maps random bits to the start of the episode that follows `after`.
    fn start_after(&self, after: Time, bits: u64) -> Time {
        add_duration(after, self.interval_factor.scale(self.interval.sample(bits)))
    }

    /// The number of an episode's strikes after its first.
    fn further_strikes(&self, draws: EpisodeDraws) -> u32 {
        draws.below(draws::STRIKES_LANE, u64::from(self.strikes_max)) as u32
    }
}

/// All events of a protocol that can trigger a fault.
pub fn protocol_events(facts: &[FactKind], messages: &[MessageKind], has_disk: bool) -> Vec<TriggerEvent> {
    let facts = facts.iter().map(|fact| TriggerEvent::Fact(fact.name));
    let messages = messages.iter().flat_map(|kind| [TriggerEvent::Sent(kind.name), TriggerEvent::Received(kind.name)]);
    let syncs = [TriggerEvent::SyncStarted, TriggerEvent::SyncCompleted].into_iter().filter(|_| has_disk);
    facts.chain(messages).chain(syncs).collect()
}

impl ReactiveNemesis {
    /// A reactive part without faults, for the period and the limit of `nemesis`.
    pub fn beside(nemesis: &super::Nemesis) -> ReactiveNemesis {
        let super::Nemesis { from, until, max_unavailable, .. } = *nemesis;
        ReactiveNemesis { from, until, max_unavailable, kinds: Vec::new(), preset: None }
    }

    /// Applies [swarm testing](super::Nemesis::swarm) for a seed. Returns what remains, and whether the run also uses the kinds of
    /// `nemesis`. A preset beside other patterns runs alone in a third of the seeds, and not at all in another third.
    pub fn for_seed(&self, seed: u64, nemesis: &super::Nemesis) -> (ReactiveNemesis, bool) {
        if !nemesis.swarm {
            return (self.clone(), true);
        }
        let key = RandomStreams::from_seed(seed).stream(Purpose::Nemesis);
        let has_both = self.preset.is_some() && !(self.kinds.is_empty() && nemesis.kinds.is_empty());
        let mix = has_both.then(|| EpisodeDraws::once_per_run(key, draws::PRESET_KIND).below(draws::MIX_LANE, 3));
        let (uses_patterns, uses_preset) = (mix != Some(0), mix != Some(1));
        let enable =
            |kind: &TriggeredKind| Some(TriggeredKind { interval_factor: swarm_factor(key, kind.number)?, ..kind.clone() });
        let kinds = self.kinds.iter().filter(|_| uses_patterns).filter_map(enable).collect();
        (ReactiveNemesis { kinds, preset: self.preset.clone().filter(|_| uses_preset), ..*self }, uses_patterns)
    }
}

/// Decides which events of a run are struck.
#[derive(Clone, Debug)]
pub(crate) struct Reactor {
    nemesis: ReactiveNemesis,
    /// The source of the draws that a kind makes once per run.
    run_key: StreamKey,
    /// The source of the strikes' draws, which a branch replaces.
    key: StreamKey,
    node_count: u32,
    has_clients: bool,
    /// One for each of the nemesis's kinds.
    waits: Vec<Wait>,
    /// The faults of the setup and the earlier strikes.
    known_faults: ScenarioFaults,
    /// The id of the next strike's partition, degradation and target.
    next_number: u32,
    /// The index that the next strike's first fault will have in the run's faults.
    next_index: usize,
    /// The faults of strikes that may not have ended, each with its index in the run's faults.
    open_faults: Vec<(usize, (Time, Time, Fault))>,
}

/// The next strike of a kind.
#[derive(Clone, Debug)]
struct Wait {
    event: TriggerEvent,
    reaction: Reaction,
    /// Counts the kind's strikes, and selects their random draws.
    strike_index: u32,
    /// Strikes of this episode after the next one.
    strikes_left: u32,
    armed_at: Time,
    /// When the previous episode ended; `None` within an episode.
    idle_since: Option<Time>,
    /// Occurrences of the event since `armed_at`.
    seen: u32,
}

impl Reactor {
    /// `None` if the setup has no triggered kinds.
    pub(crate) fn new(run: &Setup) -> Option<Box<Reactor>> {
        let nemesis = run.settings.nemesis.as_ref().filter(|nemesis| !nemesis.kinds.is_empty())?;
        let key = RandomStreams::from_seed(run.seed).stream(Purpose::Nemesis);
        let first_wait = |kind: &TriggeredKind| {
            let draws = EpisodeDraws::once_per_run(key, kind.number);
            let (event, reaction) =
                (*draws.pick(draws::EVENT_LANE, &kind.events), *draws.pick(draws::REACTION_LANE, &kind.reactions));
            let mut wait =
                Wait { event, reaction, strike_index: 0, strikes_left: 0, armed_at: nemesis.from, idle_since: None, seen: 0 };
            wait.begin_episode(kind, key, nemesis.from);
            wait
        };
        Some(Box::new(Reactor {
            nemesis: nemesis.clone(),
            run_key: key,
            key,
            node_count: run.nodes,
            has_clients: run.clients > 0 || !run.populations.is_empty(),
            waits: nemesis.kinds.iter().map(first_wait).collect(),
            known_faults: ScenarioFaults::of_run(run, 0),
            next_number: first_free_number(&run.faults),
            next_index: run.faults.len(),
            open_faults: Vec::new(),
        }))
    }

    /// Takes all further draws from the setup's branch with this index. Returns the indices of the strikes' faults that conflict
    /// with the timed faults of the branch, and must therefore end now.
    pub(crate) fn start_branch(&mut self, run: &Setup, index: usize) -> Vec<usize> {
        let branch = BranchKey::new(&run.settings.branches[index], run.seed);
        self.key = branch.key;
        self.waits.iter_mut().zip(&self.nemesis.kinds).for_each(|(wait, kind)| wait.redraw_episode(kind, branch));
        self.known_faults = ScenarioFaults::of_run(run, index + 1);
        let mut displaced = Vec::new();
        for (fault_index, (start, end, fault)) in std::mem::take(&mut self.open_faults) {
            let rest = (start.max(branch.at), end, fault);
            match end > branch.at {
                true if self.admits(&rest) => self.add_known(fault_index, rest),
                true => displaced.push(fault_index),
                false => {}
            }
        }
        displaced
    }

    /// The event that each kind waits for.
    pub(crate) fn events(&self) -> impl Iterator<Item = TriggerEvent> + '_ {
        self.waits.iter().map(|wait| wait.event)
    }

    /// Counts an occurrence of the event of the kind with this index. Returns the faults that it triggers, each followed by its end.
    pub(crate) fn react(&mut self, index: usize, now: Time, node: NodeId, is_up: &dyn Fn(NodeId) -> bool) -> Vec<ScheduledFault> {
        let (kind, wait) = (&self.nemesis.kinds[index], &mut self.waits[index]);
        if now < wait.armed_at || now >= self.nemesis.until {
            return Vec::new();
        }
        let draws = EpisodeDraws::new(self.key, kind.number, wait.strike_index);
        wait.seen += 1;
        // Letting some messages pass strikes in the middle of a broadcast, or at the answer that completes a quorum.
        let is_message = matches!(wait.event, TriggerEvent::Sent(_) | TriggerEvent::Received(_));
        if is_message && u64::from(wait.seen) <= draws.below(draws::OCCURRENCE_LANE, u64::from(self.node_count)) {
            return Vec::new();
        }
        let fired = wait.clone();
        let duration = kind.duration.sample(draws.lane(draws::DURATION_LANE)).max(1);
        wait.advance(kind, self.run_key, self.key, now, duration);

        let (time_left, id) = (self.nemesis.until.since(now), self.next_number);
        let running = || {
            let claimed = self.known_faults.nodes(Aspect::Presence, now, add_duration(now, duration.saturating_mul(2)));
            (0..self.node_count).map(NodeId).filter(|node| is_up(*node) && !claimed.contains(*node)).collect()
        };
        let occasion = Occasion { draws, duration, time_left, node_count: self.node_count, running: &running, id };
        let Some(steps) = fired.reaction.steps(&occasion).filter(|_| is_up(node)) else { return Vec::new() };
        if !self.admit(&steps, now, node) {
            return Vec::new();
        }
        self.next_number += 1;
        steps.into_iter().flat_map(|step| fired.schedule(step, id)).collect()
    }

    /// Records the steps as known faults, unless one conflicts with a known fault or exceeds the limit on unavailable nodes.
    fn admit(&mut self, steps: &[Step], now: Time, node: NodeId) -> bool {
        let resolve = |step: &Step| {
            let fault = match step.target(0) {
                Some(target) => step.fault.with_target(&target, node, self.node_count),
                None => step.fault.clone(),
            };
            (now + step.delay, now + step.delay + step.duration, fault)
        };
        let faults: Vec<(Time, Time, Fault)> = steps.iter().map(resolve).collect();
        let is_admitted = faults.iter().all(|fault| self.admits(fault));
        if is_admitted {
            self.known_faults.forget_ended(now);
            self.open_faults.retain(|(_, (_, end, _))| *end > now);
            for fault in faults {
                self.add_known(self.next_index, fault);
                // The fault's end has the index in between.
                self.next_index += 2;
            }
        }
        is_admitted
    }

    fn admits(&self, fault: &(Time, Time, Fault)) -> bool {
        admits(&self.known_faults, (self.node_count, self.has_clients), self.nemesis.max_unavailable, fault)
    }

    fn add_known(&mut self, index: usize, (start, end, fault): (Time, Time, Fault)) {
        self.known_faults.add(start, end, fault.clone());
        self.open_faults.push((index, (start, end, fault)));
    }
}

impl Wait {
    fn begin_episode(&mut self, kind: &TriggeredKind, key: StreamKey, after: Time) {
        let draws = EpisodeDraws::new(key, kind.number, self.strike_index);
        self.armed_at = kind.start_after(after, draws.lane(draws::INTERVAL_LANE));
        self.strikes_left = kind.further_strikes(draws);
        self.idle_since = Some(after);
    }

    /// Draws the next episode again, unless it has begun.
    fn redraw_episode(&mut self, kind: &TriggeredKind, branch: BranchKey) {
        let Some(after) = self.idle_since.filter(|_| self.armed_at > branch.at) else { return };
        let draws = EpisodeDraws::new(branch.key, kind.number, self.strike_index);
        let start = branch.redraw_start(draws, draws::INTERVAL_LANE, |bits| kind.start_after(after, bits));
        self.armed_at = start.unwrap_or(self.armed_at);
        self.strikes_left = kind.further_strikes(draws);
    }

    /// Prepares the strike after the one that begins now and lasts for `duration`.
    fn advance(&mut self, kind: &TriggeredKind, run_key: StreamKey, key: StreamKey, now: Time, duration: u64) {
        (self.strike_index, self.seen, self.idle_since) = (self.strike_index + 1, 0, None);
        if self.strikes_left == 0 {
            return self.begin_episode(kind, key, add_duration(now, duration));
        }
        self.strikes_left -= 1;
        // The gap skips the echoes of the same event at other nodes, but not the work of the struck node's successor.
        let halvings = EpisodeDraws::once_per_run(run_key, kind.number).below(draws::GAP_LANE, 5);
        self.armed_at = add_duration(now, duration >> halvings);
    }

    /// The start and the end of a step, as faults whose trigger fires at the latest occurrence.
    fn schedule(&self, step: Step, id: u32) -> [ScheduledFault; 2] {
        let target = step.target(id);
        [(step.delay, step.fault), (step.delay + step.duration, step.end)].map(|(delay, fault)| ScheduledFault {
            at: self.armed_at,
            trigger: Some(Trigger { event: self.event, nodes: None, occurrence: Some(self.seen), delay }),
            target: target.clone(),
            fault,
        })
    }
}

impl Step {
    fn target(&self, number: u32) -> Option<DynamicTarget> {
        let members = self.members.clone();
        (!members.is_empty()).then_some(DynamicTarget { selector: TargetSelector::TriggeringNode, number, members })
    }
}
