//! The description of a run that the code inside works with.

use crate::fault::ScheduledFault;
use crate::id::NodeSet;
use crate::script::Script;
use crate::setup::{ClockGroup, DiskGroup, HostGroup, Network, Population, Settings, StopCondition, TieBreak};
use crate::time::Nanos;
use std::sync::Arc;

/// All that the engine knows about a run, apart from the protocol's actor, options and workload. Unlike `Setup`, which documents
/// the fields that both have, this type can grow.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct RunDescription {
    pub seed: u64,
    pub nodes: u32,
    pub clients: u32,
    pub populations: Vec<Population>,
    pub duration: Nanos,
    pub until: StopCondition,
    pub ties: TieBreak,
    /// Carries no settings.
    pub network: Network,
    pub hosts: Vec<HostGroup>,
    pub disks: Vec<DiskGroup>,
    pub clocks: Vec<ClockGroup>,
    pub faults: Vec<ScheduledFault>,
    pub script: Arc<Script>,
    pub records: bool,
    pub round: Nanos,
    pub verify: bool,
    /// The further settings that a `Setup` can carry. It has no place for the fields below, which follow from the protocol.
    pub settings: Arc<Settings>,
    /// Whether [falsifying](crate::fault::Behaviour::falsifying) nodes also send huge numbers, nodes that do not exist, and values
    /// of unrelated fields. These could make a protocol that trusts its peers allocate or loop without bound.
    pub has_bold_lies: bool,
    /// Whether the protocol sends nothing but heartbeats without work. All its other messages then count towards the cost.
    pub is_quiescent: bool,
    /// See [`crate::internal::end_storms`].
    pub(crate) storm_queue_max: Option<u64>,
    pub(crate) timer_storm_limits: Option<crate::drivers::timer_storm::TimerStormLimits>,
}

impl RunDescription {
    pub fn settings_mut(&mut self) -> &mut Settings {
        Arc::make_mut(&mut self.settings)
    }

    /// The faults that the run would have with only its first `branch_count` branches.
    pub(crate) fn faults_with_branches(&self, branch_count: usize) -> &[ScheduledFault] {
        self.settings.faults_before_branches.get(branch_count).unwrap_or(&self.faults)
    }

    /// All sets of replicas that the description names, except in faults and network changes.
    pub(crate) fn node_sets(&self) -> impl Iterator<Item = &NodeSet> {
        let clocks_and_hosts = self.clocks.iter().map(|clocks| &clocks.nodes).chain(self.hosts.iter().map(|hosts| &hosts.nodes));
        let disks = self.disks.iter().map(|disks| &disks.nodes);
        let homes = self.populations.iter().map(|population| &population.homes);
        let roles_and_contacts = self.settings.roles.iter().map(|(_, nodes)| nodes).chain(&self.settings.contacts);
        clocks_and_hosts.chain(disks).chain(&self.network.sites.members).chain(homes).chain(roles_and_contacts)
    }
}
