//! The preset `classic`: each seed builds one of the situations in which the textbook mistakes of distributed protocols show.

use super::draws::{self, EpisodeDraws};
use super::preset::{Drawer, percent};
use super::{FaultClass, FaultKind, PartitionShape, Pattern, TargetNodes};
use crate::base::collections::ChunkMap;
use crate::base::id::NodeSet;
use crate::base::latency::{Distribution, RandomDuration};
use crate::base::random::Draw;
use crate::base::time::{Nanos, Time};
use crate::config::fault::{Degradation, Fault, ScheduledFault, UnsyncedTail};
use crate::config::setup::Reordering;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Situation {
    /// The draws of the preset `harsh`, which strike at the protocol's own events.
    Harsh,
    /// One node loses most of what it sends, so each phase reaches another majority.
    LossySender,
    /// Two sides reach only one node, which keeps restarting: it must remember what it told either side.
    RestartingBridge,
    /// Nodes restart before the messages in flight arrive, at times all at once.
    QuickRestarts,
    /// Half of the messages arrive up to several timeouts late, and so in a later term or ballot.
    LateMessages,
    /// One node's messages are all held back, and overtaken by its later ones.
    HeldMessages,
    /// Partitions follow each other too quickly for the nodes to catch up in between.
    ShiftingPartitions,
    /// Each new leader is cut off or crashes in turn, and leaves unfinished work behind.
    Depositions,
    /// A crash or a partition lasts until the nemesis ends.
    LongFault,
    /// Slow links widen every race, and duplicate messages.
    SlowLinks,
    Loss,
}

use Situation::*;

/// A situation that stands twice is drawn twice as often.
const MAIN: [Situation; 13] = [
    Harsh,
    LossySender,
    RestartingBridge,
    LateMessages,
    ShiftingPartitions,
    LossySender,
    QuickRestarts,
    Depositions,
    RestartingBridge,
    HeldMessages,
    LossySender,
    LongFault,
    Harsh,
];
/// Most seeds add one of these to their main situation.
const ADDED: [Option<Situation>; 8] =
    [None, None, Some(SlowLinks), Some(SlowLinks), Some(SlowLinks), Some(LateMessages), Some(QuickRestarts), Some(Loss)];

/// 2^64 divided by the golden ratio. Its multiples spread evenly, so any 30 consecutive seeds draw every main situation.
const GOLDEN_STEP: u64 = 0x9E37_79B9_7F4A_7C15;

/// A range of times, in 256ths of the timescale.
type Span = (u64, u64);
const AT_ONCE: Span = (0, 1);
const MOMENT: Span = (1, 6);
/// Degradations that seem continuous are renewed this often, so that the last ones can be left out.
const RENEWAL: Span = (128, 384);

/// A fault that recurs after `gap`.
struct Recurring {
    gap: RandomDuration,
    duration: RandomDuration,
    targets: TargetNodes,
    node_count: u32,
    pattern: Pattern,
}

impl Recurring {
    fn on(self, targets: TargetNodes) -> Recurring {
        Recurring { targets, ..self }
    }
}

impl Drawer<'_> {
    /// The seed's main situation, among those that the protocol tolerates.
    pub(super) fn main_situation(&self) -> Situation {
        let is_possible = |situation: &Situation| *situation == Harsh || !self.faults_of(*situation).is_empty();
        let possible: Vec<Situation> = MAIN.into_iter().filter(is_possible).collect();
        possible[Draw(self.run.seed.wrapping_mul(GOLDEN_STEP)).below(possible.len() as u64) as usize]
    }

    /// The timed patterns of the main situation, and of the one that the seed adds.
    pub(super) fn classic_kinds(&self, main: Situation) -> Vec<FaultKind> {
        let added = self.classic_draws().pick(draws::THEME_LANE, &ADDED).filter(|added| *added != main);
        let faults = [main].into_iter().chain(added).flat_map(|situation| self.faults_of(situation));
        let kind = |(Recurring { gap, duration, targets, node_count, pattern }, slot)| FaultKind {
            number: kind_number(slot),
            interval: gap,
            duration,
            targets,
            node_count,
            pattern,
        };
        faults.zip(0..).map(kind).collect()
    }

    fn classic_draws(&self) -> EpisodeDraws {
        EpisodeDraws::once_per_run(self.key, kind_number(0))
    }

    fn span(&self, (low, high): Span) -> RandomDuration {
        let scaled = |part: u64| (self.timescale / 256).saturating_mul(part);
        Distribution::Uniform { low_ns: scaled(low), high_ns: scaled(high) }.into()
    }

    /// Empty unless the protocol tolerates the situation's first fault. Any further one that it does not tolerate is left out.
    fn faults_of(&self, situation: Situation) -> Vec<Recurring> {
        use PartitionShape::*;
        let (draws, node_count) = (self.classic_draws(), self.run.nodes);
        let all = NodeSet::range(0, node_count);
        let on_one = |gap, duration, pattern| Recurring {
            gap: self.span(gap),
            duration: self.span(duration),
            targets: TargetNodes::Nodes(all.clone()),
            node_count: 1,
            pattern,
        };
        let links = Degradation::without_effect(NodeSet::default(), NodeSet::default());
        let on_all_links = |degradation| Recurring { node_count, ..on_one(AT_ONCE, RENEWAL, Pattern::Degrade(degradation)) };
        let tail = *draws.pick(draws::TAIL_LANE, &[UnsyncedTail::Lost, UnsyncedTail::Torn]);
        let restart = |gap| on_one(gap, MOMENT, Pattern::Crash(tail));
        let outage = on_one((0, 1024), MOMENT, Pattern::Outage { of_region: false, tail });
        let period = self.nemesis.until.since(self.nemesis.from);
        let lasting =
            |gap, pattern| Recurring { gap, duration: RandomDuration::constant(period), ..on_one(AT_ONCE, AT_ONCE, pattern) };
        let cut_or_crash = match draws.below(draws::SHAPE_LANE, 3) == 0 || !self.tolerates(FaultClass::Loss) {
            true if self.tolerates(FaultClass::Crashes) => Pattern::Crash(tail),
            _ => Pattern::Partition(vec![Isolate, OneWay, Halves]),
        };
        let mut faults = match situation {
            Harsh => Vec::new(),
            LossySender => {
                let lossy = Degradation { loss: percent(60), both_ways: false, ..links };
                vec![on_one(AT_ONCE, (512, 1024), Pattern::Degrade(lossy))]
            }
            RestartingBridge if node_count < 3 => Vec::new(),
            RestartingBridge => {
                let bridge: NodeSet = draws.choose_nodes(&all, 1).into_iter().collect();
                let split = lasting(self.span(AT_ONCE), Pattern::Partition(vec![Halves]));
                let sides = TargetNodes::Nodes(all.without(&bridge));
                vec![restart((0, 32)).on(TargetNodes::Nodes(bridge)), split.on(sides), outage]
            }
            QuickRestarts => vec![restart((0, 128)), outage],
            LateMessages => {
                let extra = self.span((0, *draws.pick(draws::DELAY_LANE, &[512, 1024])));
                vec![on_all_links(Degradation { reordering: Some(Reordering { probability: percent(60), extra }), ..links })]
            }
            HeldMessages => {
                let held = Degradation { delay: Some(self.span((384, 896))), ..links };
                vec![on_one((0, 128), (128, 640), Pattern::Degrade(held))]
            }
            ShiftingPartitions => vec![on_one((0, 32), (32, 640), Pattern::Partition(vec![Halves, OneWay, Bridge]))],
            Depositions => {
                let leader = self.leader_facts().next().map(TargetNodes::LastToState);
                Vec::from_iter(leader.map(|leader| on_one((0, 16), (256, 768), cut_or_crash).on(leader)))
            }
            LongFault => vec![lasting(Distribution::Uniform { low_ns: 0, high_ns: period / 3 }.into(), cut_or_crash)],
            SlowLinks => vec![
                on_all_links(Degradation { delay: Some(self.span((0, 128))), ..links.clone() }),
                on_all_links(Degradation { duplication: percent(30), ..links }),
            ],
            Loss => vec![on_all_links(Degradation { loss: percent(20), ..links })],
        };
        let is_possible = faults.first().is_some_and(|first| self.permits(&first.pattern));
        faults.retain(|fault| is_possible && self.permits(&fault.pattern));
        faults
    }

    fn permits(&self, pattern: &Pattern) -> bool {
        let class = match pattern {
            Pattern::Crash(_) => return self.tolerates(FaultClass::Crashes),
            Pattern::Outage { .. } => return self.tolerates(FaultClass::Crashes) && self.nemesis.max_unavailable.is_none(),
            Pattern::Degrade(links) if lateness_of(links) > 0 => FaultClass::Delays,
            Pattern::Degrade(links) if links.loss.is_never() => FaultClass::Duplicates,
            _ => FaultClass::Loss,
        };
        self.run.nodes > 1 && self.tolerates(class)
    }

    /// Leaves out each degradation that could delay a message into the quiet period, in which liveness is judged.
    pub(super) fn remove_late_degradations(&self, faults: &mut Vec<ScheduledFault>) {
        let mut ends: ChunkMap<u32, Time> = ChunkMap::new();
        let mut too_late = Vec::new();
        for scheduled in faults.iter().rev() {
            match &scheduled.fault {
                Fault::Mend(id) => _ = ends.insert(*id, scheduled.at),
                Fault::Degrade(id, links) if lateness_of(links) > self.nemesis.until.since(ends[id]) => too_late.push(*id),
                _ => {}
            }
        }
        faults.retain(|scheduled| !matches!(scheduled.fault, Fault::Degrade(id, _) | Fault::Mend(id) if too_late.contains(&id)));
    }
}

fn lateness_of(links: &Degradation) -> Nanos {
    let delays = links.delay.iter().chain(links.reordering.iter().map(|reordering| &reordering.extra));
    delays.map(|delay| delay.sample(u64::MAX)).sum()
}

/// Neither a scenario's own kinds nor those of `harsh` have these numbers.
fn kind_number(slot: u32) -> u32 {
    30 + 32 * slot
}
