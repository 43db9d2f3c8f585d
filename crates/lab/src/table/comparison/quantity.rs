//! The quantities that a column of a comparison can show.

use super::probe::Probe;
use crate::metrics::Unit;
use quorate_engine::workload::Access;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum QuantityKind {
    Messages,
    Bytes,
    ForcedWrites,
    Delays,
    Time,
    TimeToAll,
    Copies,
    IdleMessages,
    Dollars,
    Bill,
    Availability(Clients, Access),
    Guarantee,
    Refuted,
    BeatenBy,
}

/// The group of clients whose operations an availability column measures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Clients {
    /// The clients whose home node did not crash. In a cluster of one node, all clients.
    Survivors,
    Majority,
    Minority,
}

/// The names that a column's `shows` key accepts in a comparison file, each with its quantity.
pub(crate) const QUANTITIES: &[(&str, QuantityKind)] = &[
    ("messages", QuantityKind::Messages),
    ("bytes", QuantityKind::Bytes),
    ("forced-writes", QuantityKind::ForcedWrites),
    ("delays", QuantityKind::Delays),
    ("time", QuantityKind::Time),
    ("time-to-all", QuantityKind::TimeToAll),
    ("copies", QuantityKind::Copies),
    ("idle-messages", QuantityKind::IdleMessages),
    ("dollars", QuantityKind::Dollars),
    ("bill", QuantityKind::Bill),
    ("crash-reads", QuantityKind::Availability(Clients::Survivors, Access::Read)),
    ("crash-writes", QuantityKind::Availability(Clients::Survivors, Access::Write)),
    ("majority-reads", QuantityKind::Availability(Clients::Majority, Access::Read)),
    ("majority-writes", QuantityKind::Availability(Clients::Majority, Access::Write)),
    ("minority-reads", QuantityKind::Availability(Clients::Minority, Access::Read)),
    ("minority-writes", QuantityKind::Availability(Clients::Minority, Access::Write)),
    ("guarantee", QuantityKind::Guarantee),
    ("refuted", QuantityKind::Refuted),
    ("beaten-by", QuantityKind::BeatenBy),
];

impl QuantityKind {
    pub(crate) fn name(self) -> &'static str {
        QUANTITIES.iter().find(|(_, kind)| *kind == self).expect("every quantity has a name").0
    }

    pub(crate) fn meaning(self) -> &'static str {
        match self {
            QuantityKind::Messages => "messages between nodes for one change",
            QuantityKind::Bytes => "size of the messages for one change, with packet headers",
            QuantityKind::ForcedWrites => "forced writes to disk for one change, at all nodes",
            QuantityKind::Delays => "message delays from the client's request to its answer",
            QuantityKind::Time => "time from the client's request to its answer",
            QuantityKind::TimeToAll => "time from the change until all replicas have it",
            QuantityKind::Copies => "replicas that have the change in the end",
            QuantityKind::IdleMessages => "messages a second while nothing changes",
            QuantityKind::Dollars => "price of the traffic of a month's changes",
            QuantityKind::Bill => "price of all traffic of a month, with that of idle nodes",
            QuantityKind::Availability(Clients::Survivors, Access::Read) => "reads while the leader, or node 0, is down",
            QuantityKind::Availability(Clients::Survivors, _) => "writes while the leader, or node 0, is down",
            QuantityKind::Availability(Clients::Majority, Access::Read) => "reads on the larger side of a partition",
            QuantityKind::Availability(Clients::Majority, _) => "writes on the larger side of a partition",
            QuantityKind::Availability(Clients::Minority, Access::Read) => "reads on the smaller side of a partition",
            QuantityKind::Availability(Clients::Minority, _) => "writes on the smaller side of a partition",
            QuantityKind::Guarantee => "the strongest guarantee that no run with faults refuted",
            QuantityKind::Refuted => "the weakest check that a run with a partition violated",
            QuantityKind::BeatenBy => "a mechanism that is better in one of some columns and worse in none",
        }
    }

    /// The unit of the column's values, or `None` if its cells hold text instead of numbers.
    pub(crate) fn unit(self) -> Option<Unit> {
        match self {
            QuantityKind::Bytes => Some(Unit::Bytes),
            QuantityKind::Time | QuantityKind::TimeToAll => Some(Unit::Seconds),
            QuantityKind::Availability(..) | QuantityKind::Guarantee | QuantityKind::Refuted | QuantityKind::BeatenBy => None,
            _ => Some(Unit::Count),
        }
    }

    pub(crate) fn is_money(self) -> bool {
        matches!(self, QuantityKind::Dollars | QuantityKind::Bill)
    }

    /// The experiments that a cell needs. The first one is reported as the cell's provenance.
    pub(super) fn probes(self) -> &'static [Probe] {
        match self {
            QuantityKind::Availability(Clients::Survivors, _) => &[Probe::Crash],
            QuantityKind::Availability(..) | QuantityKind::Refuted => &[Probe::Partition],
            QuantityKind::Guarantee => &[Probe::Partition, Probe::Crash, Probe::Liar],
            QuantityKind::BeatenBy => &[],
            _ => &[Probe::Change],
        }
    }
}
