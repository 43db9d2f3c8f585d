//! Defines the *probes*: the experiments that a comparison runs on every mechanism (a protocol with options). A probe is a set of
//! overrides for a base scenario, so `quorate run` can reproduce it. A *change* is one client operation that modifies the state.
//! Every time of a probe is multiplied by the scenario's `timer-scale`, so that a slow network gets the same experiment.

use super::{Mechanism, Network};
use quorate_engine::time::{MILLISECOND, Nanos};
use quorate_harness::registry::Protocol;
use quorate_scenario::plan::Plan;
use std::ops::Range;

/// A partition needs a minority and a majority.
pub(crate) const NODES_MIN: u32 = 3;
pub(crate) const NODES_MAX: u32 = 10_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Probe {
    /// No faults. One change warms the system up, and a second one is measured.
    Cost,
    /// Clients read and write while the leader, or else node 0, is down.
    Crash,
    /// Clients read and write on both sides of a partition. Node 0 is on the smaller side.
    Partition,
    /// Clients read and write while node 0 is a "liar": it sends contradictory messages to different nodes.
    Byzantine,
}

/// The time before and between the two changes. Long enough for the first election, even across continents.
pub(super) const CHANGE_GAP_MS: u32 = 9_000;
/// The length of the windows whose traffic is compared. A multiple of common heartbeat intervals, so heartbeats cancel exactly.
pub(super) const WINDOW_MS: u32 = 3_000;

const CLIENTS_START_MS: u32 = 2_000;
pub(super) const FAULT_MS: Range<u32> = 3_400..10_900;
/// Only operations that begin in this period count for availability. It starts late enough for a failover to finish.
pub(super) const OBSERVED_MS: Range<u32> = 6_400..10_400;
const TIMEOUT_MS: u32 = 450;
/// In each round a client writes its own side's key, reads the key of the other side of the partition, and reads its own key.
const ROUND_MS: u32 = 1_500;
const READ_ROUNDS: u32 = 8;
/// Writes stop when the fault ends, so that later reads reveal lost writes.
const WRITE_ROUNDS: u32 = 6;
/// The offset between the schedules of two clients, so that their transactions do not abort each other.
const STAGGER_MS: u32 = 90;
/// Leaves the replicas time to converge after the last operation.
const FAULT_RUN_MS: u32 = 20_000;

/// One of the times above in the runs of `plan`.
pub(super) fn scaled(plan: &Plan, time_ms: u32) -> Nanos {
    Nanos::from(time_ms) * MILLISECOND * Nanos::from(plan.timer_scale)
}

/// One of the times above as the value of a key.
fn scaled_toml(time_ms: u32) -> String {
    format!("\"{time_ms}ms * timer-scale\"")
}

/// The roles of the nodes in a run.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    /// The nodes that can have clients. The other nodes are auxiliary, such as a view server.
    replicas: Range<u32>,
    node_count: u32,
}

impl Cluster {
    pub(super) fn new(mechanism: &Mechanism, nodes: u32) -> Cluster {
        let end = mechanism.nodes_before + mechanism.replicas.unwrap_or(nodes);
        Cluster { replicas: mechanism.nodes_before..end, node_count: end + mechanism.nodes_after }
    }

    pub(super) fn replica_count(&self) -> u32 {
        self.replicas.end - self.replicas.start
    }

    /// Whether a node is on the smaller side of the partition: node 0, and just under half of the replicas.
    pub(super) fn is_in_minority(&self, node: u32) -> bool {
        node == 0 || (self.replicas.start..self.replicas.start + (self.replica_count() - 1) / 2).contains(&node)
    }

    pub(super) fn can_be_partitioned(&self) -> bool {
        self.node_count > 1
    }

    /// Agreement despite f byzantine nodes takes 3f + 1 replicas. Three replicas can stay safe by requiring every vote, but then
    /// one byzantine node can block them, so passing the checks would not show that they tolerate it.
    pub(super) fn can_outvote_liar(&self) -> bool {
        self.replica_count() >= 4
    }

    /// The replicas that get a client: the first two and the last two, so that both sides of the partition have one.
    fn client_homes(&self) -> Vec<u32> {
        self.replicas.clone().filter(|node| *node < self.replicas.start + 2 || node + 2 >= self.replicas.end).collect()
    }
}

impl Probe {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Probe::Cost => "cost",
            Probe::Crash => "crash",
            Probe::Partition => "partition",
            Probe::Byzantine => "byzantine",
        }
    }

    pub(crate) fn description(self) -> &'static str {
        match self {
            Probe::Cost => "a first change warms the system up, and the second one is measured",
            Probe::Crash => "clients read and write while the leader, or else node 0, is down",
            Probe::Partition => "clients read and write on both sides of a partition",
            Probe::Byzantine => "clients read and write while node 0 equivocates",
        }
    }

    /// Returns the scenario keys to override, with their values in TOML syntax.
    pub(super) fn overrides(
        self,
        mechanism: &Mechanism,
        protocol: &Protocol,
        network: &Network,
        cluster: &Cluster,
    ) -> Vec<(&'static str, String)> {
        let (duration_ms, workload) = match self {
            Probe::Cost => (2 * CHANGE_GAP_MS + 2 * WINDOW_MS, two_changes_workload(mechanism, cluster)),
            _ => (FAULT_RUN_MS, fault_workload(mechanism, cluster)),
        };
        let mut overrides = vec![
            ("parameters.n", cluster.replica_count().to_string()),
            ("nodes", format!("\"n + {}\"", cluster.node_count - cluster.replica_count())),
            ("duration", scaled_toml(duration_ms)),
            ("expect", "{}".to_string()),
            ("workload", workload),
            ("regions", regions(network, cluster)),
        ];
        overrides.extend(self.fault(protocol, cluster).map(|fault| ("faults", format!("[{{ {fault} }}]"))));
        if !protocol.records {
            overrides.push(("disks", "[]".to_string()));
        }
        overrides
    }

    fn fault(self, protocol: &Protocol, cluster: &Cluster) -> Option<String> {
        let period = format!("at = {}, for = {}", scaled_toml(FAULT_MS.start), scaled_toml(FAULT_MS.end - FAULT_MS.start));
        match self {
            Probe::Cost => None,
            Probe::Crash if protocol.facts.iter().any(|fact| fact.leads) => Some(format!("{period}, crash = \"leader\"")),
            Probe::Crash => Some(format!("{period}, crash = 0")),
            Probe::Partition => {
                let (minority, majority): (Vec<u32>, Vec<u32>) =
                    (0..cluster.node_count).partition(|node| cluster.is_in_minority(*node));
                Some(format!("{period}, partition = {{ groups = [{minority:?}, {majority:?}] }}"))
            }
            Probe::Byzantine => Some("at = \"0s\", byzantine = { nodes = 0, behaviour = \"equivocating\" }".to_string()),
        }
    }
}

/// Places node k in region k modulo the number of regions.
fn regions(network: &Network, cluster: &Cluster) -> String {
    let entry = |(name, first): (&String, u32)| {
        let nodes: Vec<u32> = (first..cluster.node_count).step_by(network.regions.len()).collect();
        format!("{} = {nodes:?}", toml::Value::String(name.clone()))
    };
    format!("{{ {} }}", network.regions.iter().zip(0..).map(entry).collect::<Vec<_>>().join(", "))
}

fn two_changes_workload(mechanism: &Mechanism, cluster: &Cluster) -> String {
    let home = cluster.replicas.start;
    if mechanism.operation != "updates" {
        let entry = workload_entry(home, CHANGE_GAP_MS, &change_fields(mechanism, cluster, 1), 2, CHANGE_GAP_MS);
        return format!("{{ {} = [{entry}] }}", mechanism.operation);
    }
    // A sticky client remembers the leader from its first change, so that the second change needs no redirect.
    let think = scaled_toml(CHANGE_GAP_MS);
    let keys = if mechanism.is_write_once { 1_000_000 } else { 1 };
    format!(
        "{{ clients = [{{ homes = {home}, think = {think}, operations = 2, ask = \"sticky\", keys = {keys}, \
         mix = {{ updates = 1 }} }}] }}"
    )
}

/// Each side of the partition writes its own key and reads both keys. If both sides stay available, each misses the other's
/// writes, which no total order of the operations can explain.
fn fault_workload(mechanism: &Mechanism, cluster: &Cluster) -> String {
    let (mut writes, mut reads) = (Vec::new(), Vec::new());
    let write_rounds = if mechanism.has_reads { WRITE_ROUNDS } else { READ_ROUNDS };
    for (home, turn) in cluster.client_homes().into_iter().zip(0..) {
        let side = u32::from(cluster.is_in_minority(home));
        // Returns the workload entries for one step of every round: a repeating entry, or one per round if each needs new keys.
        let entries = |step: u32, rounds: u32, fields: &dyn Fn(u32) -> String| -> Vec<String> {
            let (entry_count, repetitions) = if mechanism.is_write_once { (rounds, 1) } else { (1, rounds) };
            let entry = |round: u32| {
                let at_ms = CLIENTS_START_MS + turn * STAGGER_MS + round * ROUND_MS + step * ROUND_MS / 3;
                let first_key = 1 + 2 * round.min(write_rounds - 1);
                let all_fields = format!("{}, timeout = {}", fields(first_key), scaled_toml(TIMEOUT_MS));
                workload_entry(home, at_ms, &all_fields, repetitions, ROUND_MS)
            };
            (0..entry_count).map(entry).collect()
        };
        writes.extend(entries(0, write_rounds, &|first_key| change_fields(mechanism, cluster, first_key + side)));
        for (step, side) in [(1, 1 - side), (2, side)] {
            // A transaction writes a copy at every participant, and a read needs only the copy at its home.
            let key = |first_key: u32| if mechanism.operation == "transactions" { home } else { first_key + side };
            reads.extend(entries(step, READ_ROUNDS, &|first_key| format!("key = {}", key(first_key))));
        }
    }
    let reads = if mechanism.has_reads { format!(", reads = [{}]", reads.join(", ")) } else { String::new() };
    format!("{{ {} = [{}]{reads} }}", mechanism.operation, writes.join(", "))
}

/// Returns the TOML fields of a workload entry that say what to change.
fn change_fields(mechanism: &Mechanism, cluster: &Cluster, key: u32) -> String {
    match mechanism.operation {
        "transactions" => format!("updates = {}", cluster.replica_count()),
        "edits" => "insert = \"a\"".to_string(),
        _ => format!("key = {key}"),
    }
}

fn workload_entry(home: u32, at_ms: u32, fields: &str, count: u32, every_ms: u32) -> String {
    let repetition = if count > 1 { format!(", count = {count}, every = {}", scaled_toml(every_ms)) } else { String::new() };
    format!("{{ at = {}, from = {home}, {fields}{repetition} }}", scaled_toml(at_ms))
}
