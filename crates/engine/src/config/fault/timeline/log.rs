//! Logs the changes of a run, and pairs each fault with whatever ended it.

use super::{Episode, FaultTimeline, Impairment, LinkHistory, Period};
use crate::base::activations::EndedActivations;
use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;
use crate::config::fault::{Fault, UnsyncedTail};
use std::collections::VecDeque;

#[derive(Clone, Debug)]
enum Entry {
    /// A node began or ceased to be crashed or paused, for any reason.
    Status(NodeId, Impairment, bool),
    /// Any other fault, with the nodes that it changed.
    Fault(Box<Fault>, EndedActivations),
    /// A relay that is down dropped a message between two running nodes.
    RelayLoss(NodeId),
}

#[derive(Clone, Default, Debug)]
pub(crate) struct FaultLog {
    entries: Vec<(Time, Entry)>,
    /// For each relay, the incarnation in whose outage it last dropped a message.
    lossy_relays: ChunkMap<NodeId, u16>,
    last_fault: Option<Time>,
    stalls: Vec<Period>,
}

impl FaultLog {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn add_status(&mut self, at: Time, node: NodeId, impairment: Impairment, begins: bool) {
        self.entries.push((at, Entry::Status(node, impairment, begins)));
    }

    pub(crate) fn add_relay_loss(&mut self, at: Time, relay: NodeId, incarnation: u16) {
        if self.lossy_relays.insert(relay, incarnation) != Some(incarnation) {
            self.entries.push((at, Entry::RelayLoss(relay)));
        }
    }

    pub(crate) fn add_stall(&mut self, from: Time, until: Time) {
        self.stalls.push(Period { from, until });
    }

    /// Logs a fault of the scenario before the entries that it caused, which begin at `position`. `changed` is `None` if the fault
    /// had no effect.
    pub(crate) fn add_fault(&mut self, at: Time, position: usize, changed: Option<Fault>, ended: EndedActivations) {
        self.last_fault = Some(at);
        let has_own_entries =
            |fault: &Fault| matches!(fault, Fault::Crash(..) | Fault::Restart(_) | Fault::Pause(_) | Fault::Resume(_));
        if let Some(fault) = changed.filter(|fault| !has_own_entries(fault)) {
            self.entries.insert(position, (at, Entry::Fault(Box::new(fault), ended)));
        }
    }

    pub(crate) fn finish(self, node_count: u32, absent_at_start: NodeSet, links: LinkHistory) -> FaultTimeline {
        let last_fault = self.last_fault.max(links.change_times().max());
        let timeline =
            FaultTimeline { node_count, absent_at_start, last_fault, stalls: self.stalls, links, ..FaultTimeline::default() };
        let mut replay = Replay { timeline, open: ChunkMap::new() };
        for node in replay.timeline.absent_at_start.clone().iter() {
            replay.begin(Time::ZERO, Impairment::Absent, node);
        }
        let is_same_change = |(at, first): &(Time, Entry), (next_at, next): &(Time, Entry)| match (first, next) {
            (Entry::Status(_, kind, begins), Entry::Status(_, next_kind, next_begins)) => {
                (at, kind, begins) == (next_at, next_kind, next_begins)
            }
            _ => false,
        };
        for entries in self.entries.chunk_by(is_same_change) {
            match entries[0] {
                (at, Entry::Status(_, impairment, begins)) => replay.apply_statuses(at, impairment, begins, entries),
                (at, Entry::Fault(ref fault, ended)) => replay.apply_fault(at, fault, ended),
                (at, Entry::RelayLoss(relay)) => _ = replay.begin(at, Impairment::RelayDown, relay),
            }
        }
        replay.finish()
    }
}

struct Replay {
    timeline: FaultTimeline,
    /// The indices of the episodes under way, oldest first, by kind and by node or by the id of the fault.
    open: ChunkMap<(Impairment, u32), VecDeque<usize>>,
}

impl Replay {
    fn apply_statuses(&mut self, at: Time, impairment: Impairment, begins: bool, entries: &[(Time, Entry)]) {
        let nodes = entries.iter().filter_map(|(_, entry)| if let Entry::Status(node, ..) = entry { Some(*node) } else { None });
        let changed: NodeSet = nodes.filter(|node| self.set(at, impairment, *node, begins)).collect();
        if !changed.is_empty() {
            let fault = match (impairment, begins) {
                (Impairment::Crashed, true) => Fault::Crash(changed, UnsyncedTail::Lost),
                (Impairment::Crashed, false) => Fault::Restart(changed),
                (_, true) => Fault::Pause(changed),
                (_, false) => Fault::Resume(changed),
            };
            self.timeline.changes.push((at, fault));
        }
    }

    fn apply_fault(&mut self, at: Time, fault: &Fault, ended: EndedActivations) {
        self.timeline.changes.push((at, fault.clone()));
        let (impairment, nodes, begins) = match fault {
            Fault::Partition(id, _) => return self.open_episode(at, Impairment::Partitioned, *id, None),
            Fault::Degrade(id, _) => return self.open_episode(at, Impairment::Degraded, *id, None),
            Fault::Heal(id) => return self.close_episodes(at, Impairment::Partitioned, *id, ended),
            Fault::Mend(id) => return self.close_episodes(at, Impairment::Degraded, *id, ended),
            Fault::Leave(nodes) => (Impairment::Absent, nodes, true),
            Fault::Join(nodes) => (Impairment::Absent, nodes, false),
            Fault::Slow(nodes, factor) => (Impairment::SlowHost, nodes, *factor > Fault::NORMAL_SPEED_PERMILLE),
            Fault::SlowDisk(nodes, factor) => (Impairment::SlowDisk, nodes, *factor > Fault::NORMAL_SPEED_PERMILLE),
            Fault::FullDisk(nodes) => (Impairment::FullDisk, nodes, true),
            Fault::RoomOnDisk(nodes) => (Impairment::FullDisk, nodes, false),
            Fault::Byzantine(nodes, _) => (Impairment::Byzantine, nodes, true),
            Fault::Honest(nodes) => (Impairment::Byzantine, nodes, false),
            Fault::Drift(nodes, _) => (Impairment::Drifting, nodes, true),
            Fault::UsualDrift(nodes) => (Impairment::Drifting, nodes, false),
            _ => return,
        };
        nodes.iter().for_each(|node| _ = self.set(at, impairment, node, begins));
    }

    /// Begins or ends an impairment of a node, and ends those that cannot outlast this change. Returns whether the node changed.
    fn set(&mut self, at: Time, impairment: Impairment, node: NodeId, begins: bool) -> bool {
        use Impairment::*;
        // A node that leaves or joins gets a new disk.
        let also_ended: &[Impairment] = match (impairment, begins) {
            (Crashed, true) if self.open.contains_key(&(Absent, node.0)) => return false,
            (Crashed, true) => &[Paused],
            (Crashed, false) => &[RelayDown],
            (Absent, true) => &[Crashed, Paused, SlowDisk, FullDisk],
            (Absent, false) => &[Crashed, RelayDown, SlowDisk, FullDisk],
            _ => &[],
        };
        also_ended.iter().for_each(|other| _ = self.end(at, *other, node));
        if begins { self.begin(at, impairment, node) } else { self.end(at, impairment, node) }
    }

    fn begin(&mut self, at: Time, impairment: Impairment, node: NodeId) -> bool {
        let is_new = !self.open.contains_key(&(impairment, node.0));
        if is_new {
            self.open_episode(at, impairment, node.0, Some(node));
        }
        is_new
    }

    fn open_episode(&mut self, at: Time, impairment: Impairment, key: u32, node: Option<NodeId>) {
        let FaultTimeline { episodes, changes, .. } = &mut self.timeline;
        self.open.entry((impairment, key)).or_default().push_back(episodes.len());
        let change = node.is_none().then(|| changes.len() - 1);
        episodes.push(Episode { impairment, node, period: Period { from: at, until: Time::NEVER }, change });
    }

    fn end(&mut self, at: Time, impairment: Impairment, node: NodeId) -> bool {
        let was_open = self.open.contains_key(&(impairment, node.0));
        self.close_episodes(at, impairment, node.0, EndedActivations::All);
        was_open
    }

    fn close_episodes(&mut self, at: Time, impairment: Impairment, key: u32, ended: EndedActivations) {
        let Some(open) = self.open.get_mut(&(impairment, key)) else { return };
        let count = if ended == EndedActivations::Oldest { 1 } else { open.len() };
        open.drain(..count).for_each(|index| self.timeline.episodes[index].period.until = at);
        if open.is_empty() {
            self.open.remove(&(impairment, key));
        }
    }

    fn finish(self) -> FaultTimeline {
        let mut timeline = self.timeline;
        for episode in timeline.episodes.iter().filter(|episode| Impairment::DOWN.contains(&episode.impairment)) {
            let outages = timeline.outages.entry(episode.node.expect("only nodes are down")).or_default();
            match outages.last_mut() {
                // A node that leaves after a crash stays down.
                Some(last) if episode.impairment == Impairment::Absent && last.until == episode.period.from => {
                    last.until = episode.period.until;
                }
                _ => outages.push(episode.period),
            }
        }
        timeline
    }
}
