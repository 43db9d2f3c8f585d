//! Shared fixtures for the tests that run every protocol of a family. A [`World`] is a fault schedule with a workload. Both
//! depend only on the seed, so a correct protocol and the deliberately broken variants of it face the same conditions.

use crate::script::{Key, ToNode, crash_at, fault_at, job, operation_at, read_at, restart_at, single_node, with_disks};
use quorate_engine::fault::{Fault, Partition, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::random::{Probability, StreamKey};
use quorate_engine::setup::{ClockGroup, Link, Network, Setup};
use quorate_engine::spread::Spread;
use quorate_engine::time::{MICROSECOND, MILLISECOND, Nanos, SECOND};
use quorate_engine::workload::{KeyDistribution, LoadModel, OperationMix, Population, ReplicaChoice};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_harness::job::{ClientOperation, Job, Report, ScheduledOperation};
use quorate_harness::options::{OptionValue, Values};
use quorate_harness::registry::Protocol;

/// The number of replicas in each world.
pub const NODE_COUNT: u32 = 5;

/// A set of faults and a workload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum World {
    /// Clock skew, message loss, duplication, a partition, a crash, a pause and a clock jump. The fault schedule is the same for
    /// every seed.
    Partition,
    /// Slow disks, and crashes of one, some or all nodes at random times, some of them during a partition.
    Crashes,
    FaultFree,
}

pub const FAULTY_WORLDS: [World; 2] = [World::Partition, World::Crashes];

impl World {
    pub fn setup(self, seed: u64) -> Setup {
        let latency = Distribution::Uniform { low_ns: MILLISECOND, high_ns: 20 * MILLISECOND };
        let skew = Spread::Uniform(-300 * MILLISECOND as i64, 300 * MILLISECOND as i64);
        let fault_free = Setup {
            clients: 1,
            clocks: ClockGroup::of_all(NODE_COUNT, skew, Spread::Uniform(-50_000, 50_000)),
            round: 200 * MILLISECOND,
            verify: true,
            ..Setup::plain(seed, NODE_COUNT, 20 * SECOND, latency.clone())
        };
        let five_percent = Probability::from_f64(0.05).expect("0.05 is a valid probability");
        let lossy = Network::mesh(Link { loss: five_percent, duplication: five_percent, ..Link::faultless(latency) });
        match self {
            World::FaultFree => fault_free,
            World::Partition => Setup { network: lossy, faults: partition_faults(), ..fault_free },
            World::Crashes => {
                let sync_time = Distribution::Uniform { low_ns: 2 * MILLISECOND, high_ns: 15 * MILLISECOND };
                with_disks(Setup { clients: CLIENT_COUNT, network: lossy, faults: random_crashes(seed), ..fault_free }, sync_time)
            }
        }
    }

    pub fn workload(self, seed: u64) -> Vec<ScheduledOperation> {
        match self {
            World::Partition | World::FaultFree => scripted_workload(),
            World::Crashes => random_workload(seed),
        }
    }

    /// Runs `variant` of `protocol` in this world. If the option `object` is "lock", locking clients replace the workload.
    pub fn run(self, protocol: &Protocol, seed: u64, values: &Values, variant: &str) -> Report {
        self.run_from(self.setup(seed), protocol, values, variant)
    }

    /// Runs the right variant, and judges the protocol's checks of cost too. Their rules about time need clocks without drift.
    pub(crate) fn run_with_costs(self, protocol: &Protocol, seed: u64, values: &Values) -> Report {
        let mut setup = self.setup(seed);
        setup.clocks.iter_mut().for_each(|group| group.drift_ppb = Spread::ZERO);
        setup.settings.expected_costs = protocol.cost_checks.iter().map(|check| check.name).collect();
        self.run_from(setup, protocol, values, "right")
    }

    fn run_from(self, mut setup: Setup, protocol: &Protocol, values: &Values, variant: &str) -> Report {
        let (seed, mut workload) = (setup.seed, self.workload(setup.seed));
        if values.get("object") == Some(OptionValue::Choice("lock")) {
            setup.populations.push(locking_clients());
            workload.clear();
        }
        let job = Job { variant, ..job(&setup, values, &workload) };
        let case = || format!("{} {variant} in {self:?} seed {seed}", protocol.name);
        let report = (protocol.run)(&job).unwrap_or_else(|error| panic!("{}: {error:?}", case()));
        assert_eq!(report.outcome.panic(), None, "{}", case());
        report
    }
}

/// The faults of [`World::Partition`].
fn partition_faults() -> Vec<ScheduledFault> {
    let sides = vec![NodeSet::range(0, 3), NodeSet::range(3, 5)];
    vec![
        fault_at(4_000, Fault::Pause(single_node(1))),
        fault_at(5_000, Fault::Resume(single_node(1))),
        fault_at(5_500, Fault::ClockJump(single_node(2), -250 * MILLISECOND as i64)),
        fault_at(6_000, Fault::Partition(0, Partition::Groups(sides))),
        crash_at(9_000, 0),
        restart_at(10_000, 0),
        fault_at(12_000, Fault::Heal(0)),
    ]
}

/// The workload of [`World::Partition`] and [`World::FaultFree`]: sequential writes to different replicas, two concurrent writes,
/// writes on both sides of the partition, and reads.
fn scripted_workload() -> Vec<ScheduledOperation> {
    let update = |at_ms, to, key, amount| operation_at(at_ms, to, ClientOperation::Update { key, amount });
    vec![
        update(1_000, 0, 1, 5),
        update(1_300, 1, 1, 3),
        update(1_600, 2, 1, 2),
        update(2_000, 3, 2, 7),
        update(2_000, 4, 2, 1),
        update(3_000, 0, 3, 4),
        update(3_300, 4, 3, 6),
        update(7_000, 0, 4, 2),
        update(7_100, 4, 4, 9),
        update(8_000, 1, 1, 1),
        update(8_200, 3, 4, 3),
        read_at(8_500, ToNode(0), Key(4)),
        read_at(8_500, ToNode(3), Key(4)),
        update(13_000, 3, 5, 8),
        read_at(14_000, ToNode(2), Key(1)),
        update(14_000, 2, 5, 3),
    ]
}

/// The number of clients in [`World::Crashes`].
const CLIENT_COUNT: u32 = 6;
/// The time after which there are no more faults.
pub const FAULTS_END: Nanos = 13 * SECOND;

/// A deterministic random stream. Streams with different `stream_id`s are independent.
struct RandomStream {
    key: StreamKey,
    draw_count: u32,
}

impl RandomStream {
    fn new(seed: u64, stream_id: u64) -> RandomStream {
        RandomStream { key: StreamKey::new(seed, stream_id), draw_count: 0 }
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.draw_count += 1;
        self.key.below(0, self.draw_count, bound)
    }

    /// Draws the duration of a crash or partition, from 20 ms to about 1.5 s.
    fn outage_duration(&mut self) -> Nanos {
        20 * MILLISECOND + self.below(1_500) * MILLISECOND
    }
}

/// Schedules a crash of `node` at time `at`, and a restart after a random delay.
fn crash_and_restart(faults: &mut Vec<ScheduledFault>, random: &mut RandomStream, node: u32, at: Nanos) {
    let tail = [UnsyncedTail::Lost, UnsyncedTail::Torn][random.below(2) as usize];
    faults.push(ScheduledFault::new(Time(at), Fault::Crash(single_node(node), tail)));
    faults.push(ScheduledFault::new(Time(at + random.outage_duration()), Fault::Restart(single_node(node))));
}

/// The faults of [`World::Crashes`], one every 0.7 s on average. Each fault either crashes and restarts nodes (one, all but one,
/// or all), or isolates one node.
fn random_crashes(seed: u64) -> Vec<ScheduledFault> {
    let mut random = RandomStream::new(seed, 1);
    let mut faults = Vec::new();
    let mut next_at = SECOND;
    for partition_number in 0.. {
        next_at += 200 * MILLISECOND + random.below(SECOND);
        if next_at >= FAULTS_END - 3 * SECOND {
            break;
        }
        match random.below(6) {
            0..3 => {
                let node = random.below(u64::from(NODE_COUNT)) as u32;
                crash_and_restart(&mut faults, &mut random, node, next_at);
            }
            3 => (0..NODE_COUNT).for_each(|node| crash_and_restart(&mut faults, &mut random, node, next_at)),
            4 => (0..NODE_COUNT - 1).for_each(|node| {
                let delay = random.below(100) * MILLISECOND;
                crash_and_restart(&mut faults, &mut random, node, next_at + delay);
            }),
            _ => {
                let isolated = random.below(u64::from(NODE_COUNT)) as u32;
                let others = NodeSet::range(0, NODE_COUNT).without(&single_node(isolated));
                let sides = Partition::Groups(vec![single_node(isolated), others]);
                faults.push(ScheduledFault::new(Time(next_at), Fault::Partition(partition_number, sides)));
                faults.push(ScheduledFault::new(Time(next_at + random.outage_duration()), Fault::Heal(partition_number)));
            }
        }
    }
    faults.sort_by_key(|fault| fault.at);
    faults
}

/// The workload of [`World::Crashes`]: updates and reads of a few keys at random times, most of them sent to the first nodes, and
/// reads of all keys at the end.
fn random_workload(seed: u64) -> Vec<ScheduledOperation> {
    let mut random = RandomStream::new(seed, 2);
    let mut operations = Vec::new();
    let mut next_request_at = [500 * MILLISECOND; CLIENT_COUNT as usize];
    while let Some(client) = (0..CLIENT_COUNT)
        .filter(|client| next_request_at[*client as usize] < FAULTS_END)
        .min_by_key(|client| next_request_at[*client as usize])
    {
        let request_at = &mut next_request_at[client as usize];
        *request_at += 50 * MILLISECOND + random.below(500_000) * MICROSECOND;
        let to = NodeId([0, 0, 0, 1, 2, 3][random.below(6) as usize]);
        let key = random.below(3) as u32;
        let operation =
            if random.below(3) == 0 { ClientOperation::Read { key } } else { ClientOperation::Update { key, amount: 1 } };
        operations.push(ScheduledOperation { at: Time(*request_at), client, to, ask: operation, timeout: None });
    }
    for (node, key) in (0..NODE_COUNT).flat_map(|node| (0..3).map(move |key| (node, key))) {
        let at_ms = (FAULTS_END + 5 * SECOND) / MILLISECOND + u64::from(node * 3 + key);
        operations.push(ScheduledOperation { client: node, ..read_at(at_ms, ToNode(node), Key(key)) });
    }
    operations
}

/// Clients that take locks and release them.
fn locking_clients() -> Population {
    let load_model = LoadModel::Closed { think_time: Distribution::Exponential { mean_ns: 100 * MILLISECOND }.into() };
    Population {
        mix: OperationMix { reads: 0, updates: 0, locks: 1, ..OperationMix::READS_AND_UPDATES },
        keys: KeyDistribution::Uniform { keys: 3 },
        replica_choice: ReplicaChoice::Sticky,
        until: Time(FAULTS_END + 2 * SECOND),
        timeout: Some(SECOND),
        ..Population::plain(1, CLIENT_COUNT, NodeSet::range(0, NODE_COUNT - 1), load_model)
    }
}
