//! Tracks the active partitions. They divide the nodes into at most 65 equivalence classes: two nodes share a class if every
//! partition puts them on the same sides. A bit matrix over the classes then tells in constant time whether a message is blocked.
//! The classes are rebuilt whenever a partition starts or ends.

use crate::base::activations::{Activations, EndedActivations};
use crate::base::collections::ChunkMap;
use crate::base::id::NodeId;
use crate::config::fault::Partition;

/// The most groups of one partition, and the nodes and clients in none of them.
pub(crate) const PARTITION_CLASSES_MAX: usize = 65;

/// A set of classes, as a bitmask.
pub(crate) type Classes = u128;

/// The active partitions, and the classes of nodes that they define.
#[derive(Clone, Debug)]
pub(crate) struct Partitions {
    /// The fast path: if `false`, no message is blocked.
    pub(crate) any_active: bool,
    /// The class of each node, including clients.
    classes: Vec<u8>,
    /// Bit `b` of `blocked[a]` is set if messages from class `a` to class `b` are blocked. Empty until a partition starts.
    blocked: Vec<Classes>,
    class_count: usize,
    active: Vec<ActivePartition>,
    /// The number of partitions started so far, which orders their activations.
    start_count: u64,
    /// See [`Partitions::epoch`].
    epoch: u8,
}

/// The nodes that one sender cannot reach.
#[derive(Clone, Copy)]
pub(crate) struct BlockedRecipients<'p> {
    /// The class of each node. Empty if no partition is active.
    classes: &'p [u8],
    blocked_classes: Classes,
}

impl BlockedRecipients<'_> {
    #[inline(always)]
    pub(crate) fn contains(self, node: NodeId) -> bool {
        self.classes.get(node.index()).is_some_and(|class| self.blocked_classes.wrapping_shr(u32::from(*class)) & 1 != 0)
    }
}

/// The greatest epoch that fits the six bits which an entry of the event queue has for it. 0 means no epoch.
const EPOCH_MAX: u8 = 63;
/// Follows [`EPOCH_MAX`], and equals no epoch that a message can carry.
const EPOCHS_EXHAUSTED: u8 = u8::MAX;

#[derive(Clone, Debug)]
struct ActivePartition {
    /// Links the fault that starts this partition to the fault that heals it.
    id: u32,
    partition: Partition,
    activations: Activations,
    /// The fault to which messages lost to this partition are attributed.
    fault_index: usize,
    /// For each class, a bitmask of the partition's node sets that contain the class; see [`Partition::containing_sets`].
    sets_by_class: Vec<u64>,
}

impl Partitions {
    /// Starts without partitions. `node_count` includes clients.
    pub(crate) fn new(node_count: usize) -> Partitions {
        Partitions {
            any_active: false,
            classes: vec![0; node_count],
            blocked: Vec::new(),
            class_count: 1,
            active: Vec::new(),
            start_count: 0,
            epoch: 1,
        }
    }

    /// Whether a partition currently blocks messages from `from` to `to`.
    #[inline]
    pub(crate) fn blocks(&self, from: NodeId, to: NodeId) -> bool {
        self.blocked_from(from).contains(to)
    }

    /// Whether the nodes are the same, or can exchange messages in both directions.
    pub(crate) fn are_linked(&self, one: NodeId, other: NodeId) -> bool {
        one == other || !self.blocks(one, other) && !self.blocks(other, one)
    }

    #[inline(always)]
    pub(crate) fn blocked_from(&self, from: NodeId) -> BlockedRecipients<'_> {
        if !self.any_active {
            return BlockedRecipients { classes: &[], blocked_classes: 0 };
        }
        let blocked_classes = self.blocked[usize::from(self.classes[from.index()])];
        BlockedRecipients { classes: &self.classes, blocked_classes }
    }

    /// A counter that starts at 1 and is incremented whenever a partition starts, up to [`EPOCH_MAX`]. Messages carry the epoch
    /// in which they were sent, so that most can skip the partition check on arrival.
    #[inline]
    pub(crate) fn epoch(&self) -> u8 {
        self.epoch & EPOCH_MAX
    }

    /// Makes [`Partitions::none_started_since`] return `false` for the rest of the run.
    pub(crate) fn exhaust_epochs(&mut self) {
        self.epoch = EPOCHS_EXHAUSTED;
    }

    /// Returns `true` only if no partition has started since `epoch`. A message that was not blocked then is not blocked now.
    #[inline]
    pub(crate) fn none_started_since(&self, epoch: u8) -> bool {
        epoch == self.epoch
    }

    /// Nodes of one class are cut off from the same others.
    pub(crate) fn class_of(&self, node: NodeId) -> usize {
        self.classes[node.index()].into()
    }

    pub(crate) fn class_count(&self) -> usize {
        self.class_count
    }

    fn blocks_class(&self, from: usize, to: usize) -> bool {
        self.any_active && self.blocked[from] >> to & 1 != 0
    }

    /// A bitmask of the classes with which this one can exchange messages in both directions.
    pub(crate) fn linked_classes(&self, class: usize) -> Classes {
        let is_linked = |other: &usize| !self.blocks_class(class, *other) && !self.blocks_class(*other, class);
        (0..self.class_count).filter(is_linked).fold(0, |mask, other| mask | 1 << other)
    }

    /// A bitmask of the classes with which this one can exchange messages in at least one direction.
    pub(crate) fn adjacent_classes(&self, class: usize) -> Classes {
        let is_adjacent = |other: &usize| !self.blocks_class(class, *other) || !self.blocks_class(*other, class);
        (0..self.class_count).filter(is_adjacent).fold(0, |mask, other| mask | 1 << other)
    }

    /// The index of the fault behind the first active partition that blocks messages from `from` to `to`.
    pub(crate) fn responsible_fault(&self, from: NodeId, to: NodeId) -> usize {
        let (from, to) = (usize::from(self.classes[from.index()]), usize::from(self.classes[to.index()]));
        let blocking =
            self.active.iter().find(|active| active.partition.blocks(active.sets_by_class[from], active.sets_by_class[to]));
        blocking.expect("a blocked message has an active partition that blocks it").fault_index
    }

    /// Activates a partition. If an equal partition with this id is already active, adds an activation to it instead.
    ///
    /// # Errors
    /// Returns the number of classes, if it would exceed [`PARTITION_CLASSES_MAX`].
    pub(crate) fn add(&mut self, id: u32, partition: Partition, fault_index: usize) -> Result<(), usize> {
        self.start_count += 1;
        self.epoch = if self.epoch < EPOCH_MAX { self.epoch + 1 } else { EPOCHS_EXHAUSTED };
        let is_same = |active: &&mut ActivePartition| active.id == id && active.partition == partition;
        if let Some(existing) = self.active.iter_mut().find(is_same) {
            existing.activations.begin(self.start_count);
            return Ok(());
        }
        let activations = Activations::new(self.start_count);
        self.active.push(ActivePartition { id, partition, activations, fault_index, sets_by_class: Vec::new() });
        let rebuilt = self.rebuild_classes();
        if rebuilt.is_err() {
            self.active.pop();
        }
        rebuilt
    }

    /// Ends all activations with this id, or only the oldest. Returns whether any was active.
    pub(crate) fn remove(&mut self, id: u32, to_end: EndedActivations) -> bool {
        let count_before = self.active.len();
        match to_end {
            EndedActivations::All => self.active.retain(|active| active.id != id),
            EndedActivations::Oldest => {
                let matching = self.active.iter_mut().filter(|active| active.id == id);
                let Some(oldest) = matching.min_by_key(|active| active.activations.oldest_start_number()) else { return false };
                if !oldest.activations.end_oldest() {
                    return true;
                }
                let ended = oldest.partition.clone();
                self.active.retain(|active| active.id != id || active.partition != ended);
            }
        }
        self.rebuild_classes().expect("removing partitions cannot add classes");
        self.active.len() < count_before
    }

    /// Splits the nodes into classes: two nodes share a class if every active partition has them in the same sets.
    ///
    /// # Errors
    /// Returns a lower bound on the number of classes, if there are too many. The state is then unchanged.
    fn rebuild_classes(&mut self) -> Result<(), usize> {
        let mut classes = vec![0; self.classes.len()];
        // Refine the classes by one partition at a time. `class_sets[class][i]` is the bitmask of the sets of partition `i` that
        // contain the class.
        let mut class_sets: Vec<Vec<u64>> = vec![Vec::new()];
        for active in &self.active {
            assert!(active.partition.set_count() <= 64, "a partition has at most 64 groups");
            let mut class_index: ChunkMap<(u8, u64), usize> = ChunkMap::new();
            let mut new_class_sets: Vec<Vec<u64>> = Vec::new();
            for (node, class) in classes.iter_mut().enumerate() {
                let containing_sets = active.partition.containing_sets(NodeId(node as u32));
                let index = *class_index.entry((*class, containing_sets)).or_insert_with(|| {
                    let mut sets = class_sets[usize::from(*class)].clone();
                    sets.push(containing_sets);
                    new_class_sets.push(sets);
                    new_class_sets.len() - 1
                });
                if index >= PARTITION_CLASSES_MAX {
                    return Err(index + 1);
                }
                *class = index as u8;
            }
            class_sets = new_class_sets;
        }
        self.classes = classes;
        for (index, active) in self.active.iter_mut().enumerate() {
            active.sets_by_class = class_sets.iter().map(|sets| sets[index]).collect();
        }
        let blocks = |active: &ActivePartition, from: usize, to| {
            active.partition.blocks(active.sets_by_class[from], active.sets_by_class[to])
        };
        let is_blocked = |from: usize, to: usize| self.active.iter().any(|active| blocks(active, from, to));
        let blocked_from = |from| (0..class_sets.len()).fold(0, |bits, to| bits | Classes::from(is_blocked(from, to)) << to);
        self.blocked = (0..class_sets.len()).map(blocked_from).collect();
        self.class_count = class_sets.len();
        self.any_active = !self.active.is_empty();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::NodeSet;

    fn groups(sets: &[(u32, u32)]) -> Partition {
        Partition::Groups(sets.iter().map(|&(low, high)| NodeSet::range(low, high)).collect())
    }

    /// The reference implementation: applies the definition directly to a pair of nodes, without classes.
    fn is_blocked_by_definition(active: &[Partition], from: u32, to: u32) -> bool {
        active.iter().any(|partition| match partition {
            Partition::Groups(groups) => {
                let groups_of = |node| groups.iter().filter(move |group| group.contains(NodeId(node)));
                groups_of(from).count() > 0
                    && groups_of(to).count() > 0
                    && !groups_of(from).any(|group| group.contains(NodeId(to)))
            }
            Partition::OneWay(senders, receivers) => senders.contains(NodeId(from)) && receivers.contains(NodeId(to)),
        })
    }

    #[test]
    fn classes_agree_with_the_definition_as_partitions_come_and_go() {
        let partitions = [
            groups(&[(0, 6), (6, 10)]),
            groups(&[(0, 4), (3, 8)]), // 3 is in both groups, 8 and 9 are in none
            Partition::OneWay(NodeSet::range(2, 5), NodeSet::range(4, 9)),
        ];
        let mut state = Partitions::new(10);
        for active_bits in 0u32..8 {
            for (id, partition) in partitions.iter().enumerate() {
                state.remove(id as u32, EndedActivations::All);
                if active_bits >> id & 1 != 0 {
                    state.add(id as u32, partition.clone(), id).unwrap();
                }
            }
            let active: Vec<_> = (0..3).filter(|bit| active_bits >> bit & 1 != 0).map(|bit| partitions[bit].clone()).collect();
            for from in 0..10 {
                for to in 0..10 {
                    let is_blocked = is_blocked_by_definition(&active, from, to);
                    assert_eq!(state.blocks(NodeId(from), NodeId(to)), is_blocked, "{from} to {to} under {active:?}");
                    if is_blocked {
                        let responsible = &partitions[state.responsible_fault(NodeId(from), NodeId(to))];
                        assert!(is_blocked_by_definition(std::slice::from_ref(responsible), from, to));
                    }
                }
            }
        }
    }

    #[test]
    fn starting_a_partition_invalidates_earlier_epochs() {
        let mut state = Partitions::new(2);
        assert!(state.none_started_since(state.epoch()) && !state.none_started_since(0));
        let mut earlier_epochs = Vec::new();
        for _ in 0..300 {
            earlier_epochs.push(state.epoch());
            state.add(0, groups(&[(0, 1), (1, 2)]), 0).unwrap();
            assert!(!earlier_epochs.iter().any(|epoch| state.none_started_since(*epoch)));
            assert!(u32::from(state.epoch()) <= crate::base::queue::Tag::TIMER_MAX);
        }
    }

    #[test]
    fn too_many_classes_are_reported() {
        let mut state = Partitions::new(200);
        let slices: Vec<_> = (0..64).map(|slice| (slice * 3, slice * 3 + 3)).collect();
        assert_eq!(state.add(0, groups(&slices), 0), Ok(()), "64 groups, and one class for nodes in no group");
        assert!(state.blocks(NodeId(0), NodeId(191)) && state.are_linked(NodeId(0), NodeId(199)));
        assert_eq!(state.add(1, groups(&[(0, 1), (1, 200)]), 0), Err(66));
    }

    #[test]
    fn a_rejected_partition_changes_nothing() {
        let mut state = Partitions::new(100);
        let split_after = |node: u32| groups(&[(node, node + 1), (node + 1, 100)]);
        let first_rejected = (0..100).find(|node| state.add(*node, split_after(*node), 0).is_err()).unwrap();
        assert_eq!(first_rejected, 64, "each partition adds one class");
        for node in 0..99 {
            assert_eq!(state.blocks(NodeId(node), NodeId(99)), node < first_rejected);
        }
    }

    #[test]
    fn activations_with_the_same_id_end_oldest_first() {
        let mut state = Partitions::new(3);
        let (first, second) = (groups(&[(0, 1), (1, 3)]), groups(&[(0, 2), (2, 3)]));
        for partition in [&first, &second, &first] {
            state.add(7, partition.clone(), 0).unwrap();
        }
        let blocked = |state: &Partitions| [state.blocks(NodeId(0), NodeId(1)), state.blocks(NodeId(1), NodeId(2))];
        let mut blocked_pairs = vec![blocked(&state)];
        while state.remove(7, EndedActivations::Oldest) {
            blocked_pairs.push(blocked(&state));
        }
        assert_eq!(blocked_pairs, [[true, true], [true, true], [true, false], [false, false]]);
        state.add(7, first.clone(), 0).unwrap();
        state.add(7, first, 0).unwrap();
        assert!(state.remove(7, EndedActivations::All) && !state.any_active);
    }
}
