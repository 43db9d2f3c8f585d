//! Tells a machine the tail of each crash, and how many bits have flipped before each start.
//!
//! The engine tells an actor neither. The plan does, unless a fault finds its node or its time only during the run. A run then
//! guesses, and begins again with the facts of its outcome if a guess was wrong. Each attempt is right for longer than the last.

use crate::abort::Abort;
use crate::options::Options;
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail, absent_at_start};
use quorate_engine::outcome::{FaultRecord, Outcome};
use quorate_engine::setup::Setup;
use quorate_engine::{NodeId, NodeSet, Time};

/// A node, and the number of its earlier crashes.
type LifeId = (NodeId, u32);

/// What happens to the lives of nodes.
#[derive(Clone, Default)]
pub(crate) struct Fates {
    /// Whether the crash that ends the life has a torn tail.
    torn: ChunkMap<LifeId, bool>,
    /// The number of bits that have flipped since the previous start.
    bits: ChunkMap<LifeId, u64>,
}

impl Fates {
    fn of_faults(faults: impl Iterator<Item = Fault>, absent: &NodeSet) -> Fates {
        let mut fates = Fates::default();
        // For each node: its crashes, whether it is down, and the bits that have flipped since its last start.
        let mut nodes: ChunkMap<NodeId, (u32, bool, u64)> = ChunkMap::new();
        for fault in faults {
            for node in fault.affected_nodes().into_iter().flat_map(NodeSet::iter) {
                let (crash_count, is_down, bits) = nodes.entry(node).or_insert((0, absent.contains(node), 0));
                match fault {
                    Fault::Corrupt(_, count) => *bits += u64::from(count),
                    Fault::Wipe(_) | Fault::Leave(_) => *bits = 0,
                    Fault::Join(_) if *is_down => *bits = 0,
                    _ => {}
                }
                match fault {
                    Fault::Crash(..) | Fault::Leave(_) if !*is_down => {
                        fates.torn.insert((node, *crash_count), is_torn(&fault));
                        (*crash_count, *is_down) = (*crash_count + 1, true);
                    }
                    Fault::Restart(_) | Fault::Join(_) if *is_down => {
                        fates.bits.insert((node, *crash_count), std::mem::take(bits));
                        *is_down = false;
                    }
                    _ => {}
                }
            }
        }
        fates
    }

    /// Knows nothing if only a run can tell.
    fn of_plan(setup: &Setup) -> Fates {
        let is_relevant = |planned: &&ScheduledFault| matches!(planned.fault, Fault::Crash(..) | Fault::Corrupt(..));
        if setup.faults.iter().filter(is_relevant).any(|planned| planned.trigger.is_some() || planned.target.is_some()) {
            return Fates::default();
        }
        let mut faults: Vec<_> = setup.faults.iter().enumerate().collect();
        faults.compact_sort_by_key(|(index, planned)| (planned.at, *index));
        Fates::of_faults(faults.into_iter().map(|(_, planned)| planned.fault.clone()), &absent_at_start(&setup.faults))
    }

    /// The timeline has every crash, but only the records of the faults have the tails.
    fn of_outcome(outcome: &Outcome) -> Fates {
        let mut torn: ChunkMap<Time, Vec<&FaultRecord>> = ChunkMap::new();
        for record in outcome.strikes.iter().filter(|record| is_torn(&record.planned.fault)) {
            record.instants.iter().for_each(|(at, _)| torn.entry(*at).or_default().push(record));
        }
        let with_tails = |(at, fault): &(Time, Fault)| {
            let Fault::Crash(nodes, _) = fault else { return vec![fault.clone()] };
            let is_torn = |node| torn.get(at).into_iter().flatten().any(|record| record.changed_nodes.nodes().contains(node));
            let tail = |node| if is_torn(node) { UnsyncedTail::Torn } else { UnsyncedTail::Lost };
            nodes.iter().map(|node| Fault::Crash(NodeSet::one(node), tail(node))).collect()
        };
        Fates::of_faults(outcome.faults().changes().iter().flat_map(with_tails), outcome.faults().absent_at_start())
    }
}

fn is_torn(fault: &Fault) -> bool {
    matches!(fault, Fault::Crash(_, UnsyncedTail::Torn))
}

#[derive(Default)]
pub(crate) struct Foresight {
    known: Fates,
    /// What the run has acted on.
    used: Fates,
    /// The guesses, which are those of the first such faults. Without a fault `corrupt`, there are no bits.
    is_usually_torn: bool,
    usual_bits: Option<u32>,
}

impl Foresight {
    pub(crate) fn new(setup: &Setup, options: &Options, earlier: Option<&Fates>) -> Foresight {
        if !options.has_disks() {
            return Foresight::default();
        }
        let faults = || setup.faults.iter().map(|planned| &planned.fault);
        Foresight {
            known: earlier.cloned().unwrap_or_else(|| Fates::of_plan(setup)),
            used: Fates::default(),
            is_usually_torn: faults().find(|fault| matches!(fault, Fault::Crash(..))).is_none_or(is_torn),
            usual_bits: faults().find_map(|fault| if let Fault::Corrupt(_, bits) = fault { Some(*bits) } else { None }),
        }
    }

    pub(crate) fn has_corruptions(&self) -> bool {
        self.usual_bits.is_some()
    }

    pub(crate) fn ends_torn(&mut self, life: LifeId) -> bool {
        *self.used.torn.entry(life).or_insert(self.known.torn.get(&life).copied().unwrap_or(self.is_usually_torn))
    }

    /// `has_damage` says whether the engine has found damage among the node's records.
    pub(crate) fn flipped_bits(&mut self, life: LifeId, has_damage: bool) -> u64 {
        let Some(usual) = self.usual_bits else { return 0 };
        let guess = if has_damage { u64::from(usual) } else { 0 };
        *self.used.bits.entry(life).or_insert(self.known.bits.get(&life).copied().unwrap_or(guess))
    }

    /// Fails if the run must begin again.
    pub(crate) fn confirm(&self, outcome: &Outcome) -> Result<(), Abort> {
        fn agree<T: PartialEq>(used: &ChunkMap<LifeId, T>, actual: &ChunkMap<LifeId, T>) -> bool {
            used.iter().all(|(life, value)| actual.get(life).is_none_or(|actual| actual == value))
        }
        if self.used.torn.is_empty() && self.used.bits.is_empty() {
            return Ok(());
        }
        let actual = Fates::of_outcome(outcome);
        let is_right = agree(&self.used.torn, &actual.torn) && agree(&self.used.bits, &actual.bits);
        if is_right { Ok(()) } else { Err(Abort::Unforeseen(actual)) }
    }
}
