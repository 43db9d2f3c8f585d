//! Lists the quantities that a column of a comparison (a table of protocols) can show. [`QuantityKind::description`] defines
//! each. A *change* is one client operation that modifies the replicated state.

use super::probe::Probe;
use quorate_engine::workload::Access;
use quorate_scenario::metrics::Unit;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum QuantityKind {
    Messages,
    Bytes,
    ForcedWrites,
    MessageDelays,
    Latency,
    ConvergenceTime,
    Copies,
    IdleMessages,
    MonthlyChangePrice,
    MonthlyTotalPrice,
    Availability(ClientGroup, Access),
    Guarantee,
    ViolatedCheck,
    DominatedBy,
}

/// The group of clients whose operations an availability column measures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ClientGroup {
    /// The clients whose nearest replica did not crash. In a cluster of one node, all clients.
    Survivors,
    Majority,
    Minority,
}

/// The names that a column's `shows` key accepts in a comparison file, each with its quantity.
pub(crate) const QUANTITIES: &[(&str, QuantityKind)] = &[
    ("messages", QuantityKind::Messages),
    ("bytes", QuantityKind::Bytes),
    ("forced-writes", QuantityKind::ForcedWrites),
    ("delays", QuantityKind::MessageDelays),
    ("time", QuantityKind::Latency),
    ("time-to-all", QuantityKind::ConvergenceTime),
    ("copies", QuantityKind::Copies),
    ("idle-messages", QuantityKind::IdleMessages),
    ("dollars", QuantityKind::MonthlyChangePrice),
    ("bill", QuantityKind::MonthlyTotalPrice),
    ("crash-reads", QuantityKind::Availability(ClientGroup::Survivors, Access::Read)),
    ("crash-writes", QuantityKind::Availability(ClientGroup::Survivors, Access::Write)),
    ("majority-reads", QuantityKind::Availability(ClientGroup::Majority, Access::Read)),
    ("majority-writes", QuantityKind::Availability(ClientGroup::Majority, Access::Write)),
    ("minority-reads", QuantityKind::Availability(ClientGroup::Minority, Access::Read)),
    ("minority-writes", QuantityKind::Availability(ClientGroup::Minority, Access::Write)),
    ("guarantee", QuantityKind::Guarantee),
    ("refuted", QuantityKind::ViolatedCheck),
    ("beaten-by", QuantityKind::DominatedBy),
];

impl QuantityKind {
    pub(crate) fn name(self) -> &'static str {
        QUANTITIES.iter().find(|(_, kind)| *kind == self).expect("every quantity has a name").0
    }

    pub(crate) fn description(self) -> &'static str {
        match self {
            Self::Messages => "messages between nodes per change",
            Self::Bytes => "bytes sent per change, including packet headers",
            Self::ForcedWrites => "forced writes to disk per change, over all nodes",
            Self::MessageDelays => "message delays from the client's request to the response",
            Self::Latency => "time from the client's request to the response",
            Self::ConvergenceTime => "time from the change until all replicas have it",
            Self::Copies => "replicas that hold the change at the end of the run",
            Self::IdleMessages => "messages per second while nothing changes",
            Self::MonthlyChangePrice => "monthly price of the traffic that changes cause",
            Self::MonthlyTotalPrice => "monthly price of all traffic, including idle traffic",
            Self::Availability(ClientGroup::Survivors, Access::Read) => "read availability while the leader or node 0 is down",
            Self::Availability(ClientGroup::Survivors, _) => "write availability while the leader or node 0 is down",
            Self::Availability(ClientGroup::Majority, Access::Read) => "read availability in the majority of a partition",
            Self::Availability(ClientGroup::Majority, _) => "write availability in the majority of a partition",
            Self::Availability(ClientGroup::Minority, Access::Read) => "read availability in the minority of a partition",
            Self::Availability(ClientGroup::Minority, _) => "write availability in the minority of a partition",
            Self::Guarantee => "the strongest guarantee that no run with faults violated",
            Self::ViolatedCheck => "the weakest check that a run with a partition violated",
            Self::DominatedBy => "a mechanism that Pareto-dominates this one in the chosen columns",
        }
    }

    /// The unit of the column's values, or `None` if its cells hold text instead of numbers.
    pub(crate) fn unit(self) -> Option<Unit> {
        match self {
            Self::Bytes => Some(Unit::Bytes),
            Self::Latency | Self::ConvergenceTime => Some(Unit::Seconds),
            Self::Availability(..) | Self::Guarantee | Self::ViolatedCheck | Self::DominatedBy => None,
            _ => Some(Unit::Count),
        }
    }

    pub(crate) fn is_money(self) -> bool {
        matches!(self, Self::MonthlyChangePrice | Self::MonthlyTotalPrice)
    }

    /// The experiments that a cell needs. The report names the first as the source of the cell's value.
    pub(super) fn probes(self) -> &'static [Probe] {
        match self {
            Self::Availability(ClientGroup::Survivors, _) => &[Probe::Crash],
            Self::Availability(..) | Self::ViolatedCheck => &[Probe::Partition],
            Self::Guarantee => &[Probe::Partition, Probe::Crash, Probe::Byzantine],
            Self::DominatedBy => &[],
            _ => &[Probe::Cost],
        }
    }
}
