//! Generates the operations of a population (a group of clients), with their timing and their first replica. Each random draw
//! depends only on the population, the client and the operation's sequence number. The operations are therefore independent of
//! what happens in the run, except for the expected value of a compare-and-set and whether a lock operation acquires or releases.

use super::{AdminCommand, ClientOperation, KeyDistribution, LoadModel, Population, ReplicaChoice, RequestTrace};
use crate::base::id::{NodeId, NodeSet};
use crate::base::latency::{RandomDuration, Sampler};
use crate::base::random::{Draw, Purpose, RandomStreams, StreamKey, lane};
use crate::base::time::Nanos;
use crate::config::setup::Setup;
use std::ops::Range;
use std::sync::Arc;

// Lanes are independent random values derived from an operation's draw. The think time uses the draw itself.
const OPERATION_KIND_LANE: u32 = 1;
const KEY_LANE: u32 = 2;
const REPLICA_LANE: u32 = 3;
const TRANSACTION_LENGTH_LANE: u32 = 4;
const NODE_LANE: u32 = 5;
/// Backoff jitter: one lane per attempt.
const FIRST_BACKOFF_LANE: u32 = 1 << 16;
/// The parts of a transaction: two lanes each, for the kind and the key.
const FIRST_PART_LANE: u32 = 1 << 30;

/// A pseudo client id whose random draws give the arrival times of an open loop.
const ARRIVALS_CLIENT: u32 = u32::MAX;

#[derive(Clone, Debug)]
pub(crate) struct RequestGenerator {
    pub(crate) population: Population,
    /// Random stream for the operations and their times.
    workload_key: StreamKey,
    /// Random stream for the network delays and losses of the clients' messages.
    pub(crate) network_key: StreamKey,
    /// Think times, or the intervals of an open loop.
    interval_sampler: Sampler,
    node_count: u32,
    /// The replicas among which clients choose. Not empty.
    contacts: NodeSet,
    pub(crate) trace: Option<Arc<RequestTrace>>,
}

impl RequestGenerator {
    pub(crate) fn new(population: &Population, streams: &RandomStreams, run: &Setup) -> RequestGenerator {
        let mix = &population.mix;
        assert!(population.clients > 0 && !population.homes.is_empty(), "a population needs clients and homes: {population:?}");
        let is_listed = matches!(population.load_model, LoadModel::Listed { .. });
        assert!(is_listed || mix.weights().iter().any(|weight| *weight > 0), "all weights of a population are 0: {population:?}");
        let (shortest, longest) = mix.transaction_length;
        assert!(1 <= shortest && shortest <= longest, "invalid transaction length: {shortest} to {longest} operations");
        let is_closed = !matches!(population.load_model, LoadModel::Open { .. });
        assert!(mix.locks == 0 || is_closed && mix.cas == 0, "locks need a closed loop without compare-and-set: {population:?}");
        let interval_sampler = match &population.load_model {
            LoadModel::Open { interval } | LoadModel::Closed { think_time: interval } => interval.sampler(),
            LoadModel::Listed { .. } => RandomDuration::constant(0).sampler(),
        };
        let contacts = run.settings.contacts.clone().unwrap_or_else(|| NodeSet::range(0, run.nodes));
        assert!(!contacts.is_empty(), "clients need at least one contact");
        RequestGenerator {
            workload_key: derive_key(population, streams, Purpose::Workload),
            network_key: derive_key(population, streams, Purpose::Network),
            interval_sampler,
            node_count: run.nodes,
            contacts,
            trace: run.settings.request_trace(population).cloned(),
            population: population.clone(),
        }
    }

    pub(crate) fn reseed(&mut self, streams: &RandomStreams) {
        self.workload_key = derive_key(&self.population, streams, Purpose::Workload);
        self.network_key = derive_key(&self.population, streams, Purpose::Network);
    }

    pub(crate) fn think_time(&self, client: u32, sequence: u32) -> Nanos {
        self.interval_sampler.sample(self.workload_key.draw(client, sequence))
    }

    /// The time from the previous open-loop arrival to arrival `sequence`, counted from 0.
    pub(crate) fn arrival_interval(&self, sequence: u32) -> Nanos {
        self.interval_sampler.sample(self.workload_key.draw(ARRIVALS_CLIENT, sequence)).max(1)
    }

    /// Which of `idle_count` clients sends arrival `sequence`.
    pub(crate) fn choose_client(&self, sequence: u32, idle_count: usize) -> usize {
        Draw(lane(self.workload_key.draw(ARRIVALS_CLIENT, sequence), NODE_LANE)).below(idle_count as u64) as usize
    }

    /// Generates the client's operation `sequence`. `last_seen` returns the value that the client last observed for a key. `lock`
    /// is the (key, token) of the lock that the client last requested as `owner`; the token is 0 if unknown. `row` counts the
    /// earlier operations of the whole population, and selects the row of its trace.
    pub(crate) fn next_operation(
        &self,
        client: u32,
        sequence: u32,
        row: usize,
        last_seen: impl Fn(u32) -> Option<u64>,
        owner: u32,
        lock: Option<(u32, u64)>,
    ) -> ClientOperation {
        let draw = self.workload_key.draw(client, sequence);
        let mix = &self.population.mix;
        let recorded_key = self.trace.as_ref().and_then(|trace| trace.keys.get(row).copied());
        let key = recorded_key.unwrap_or_else(|| self.choose_key(lane(draw, KEY_LANE)));
        let weights = mix.weights().map(u64::from);
        let position = Draw(lane(draw, OPERATION_KIND_LANE)).below(weights.iter().sum());
        let mut cumulative_weight = 0;
        let kind = weights.iter().position(|weight| {
            cumulative_weight += weight;
            position < cumulative_weight
        });
        let recorded_kind = self.trace.as_ref().and_then(|trace| trace.operations.get(row));
        // Indices into `OperationMix::weights`, with which `RecordedOperation` begins too.
        match recorded_kind.map(|kind| *kind as usize).or(kind) {
            Some(0) => ClientOperation::Read { key },
            Some(1) => ClientOperation::Update { key, amount: 1 },
            Some(2) => ClientOperation::Remove { key, amount: 1 },
            Some(3) => ClientOperation::CompareAndSet { key, expected: last_seen(key) },
            Some(4) => self.transaction(draw),
            Some(5) => lock_operation(lock.unwrap_or((key, 0)), owner),
            kind => {
                let node = self.random_node(draw, NODE_LANE);
                ClientOperation::Administer(match kind {
                    Some(6) => AdminCommand::AddMembers(NodeSet::one(node)),
                    Some(7) => AdminCommand::RemoveMembers(NodeSet::one(node)),
                    _ => AdminCommand::TransferLeadership(node),
                })
            }
        }
    }

    /// Gives each write of a generated operation the key that follows `used`, and its other accesses one of the `used` keys.
    pub(crate) fn assign_fresh_keys(&self, client: u32, sequence: u32, operation: &mut ClientOperation, used: &mut Range<u32>) {
        let draw = self.workload_key.draw(client, sequence);
        let parts = match operation {
            ClientOperation::Transaction(parts) => &mut parts[..],
            single => std::slice::from_mut(single),
        };
        for (index, part) in (0..).zip(parts) {
            match part {
                ClientOperation::Update { key, .. } => {
                    *key = used.end;
                    used.end += 1;
                }
                ClientOperation::Read { key } | ClientOperation::Remove { key, .. } => {
                    let draw = Draw(lane(draw, FIRST_PART_LANE + 2 * index + 1));
                    *key = used.start + draw.below(used.len().max(1) as u64) as u32;
                }
                _ => {}
            }
        }
    }

    /// Fills in a listed operation's expected value or lock state. The parameters are as in [`RequestGenerator::next_operation`].
    pub(crate) fn listed_operation(
        &self,
        listed: &ClientOperation,
        last_seen: impl Fn(u32) -> Option<u64>,
        owner: u32,
        lock: Option<(u32, u64)>,
    ) -> ClientOperation {
        match *listed {
            ClientOperation::CompareAndSet { key, .. } => ClientOperation::CompareAndSet { key, expected: last_seen(key) },
            ClientOperation::Acquire { key, .. } => lock_operation(lock.unwrap_or((key, 0)), owner),
            _ => listed.clone(),
        }
    }

    /// A transaction of random length, made of reads and updates.
    fn transaction(&self, draw: u64) -> ClientOperation {
        let mix = &self.population.mix;
        let (shortest, longest) = mix.transaction_length;
        let length = shortest + Draw(lane(draw, TRANSACTION_LENGTH_LANE)).below(u64::from(longest - shortest) + 1) as u32;
        let (read_weight, total_weight) = match u64::from(mix.reads) + u64::from(mix.updates) {
            0 => (1, 2),
            total_weight => (u64::from(mix.reads), total_weight),
        };
        let part = |index: u32| {
            let key = self.choose_key(lane(draw, FIRST_PART_LANE + 2 * index + 1));
            let is_read = Draw(lane(draw, FIRST_PART_LANE + 2 * index)).below(total_weight) < read_weight;
            if is_read { ClientOperation::Read { key } } else { ClientOperation::Update { key, amount: 1 } }
        };
        ClientOperation::Transaction((0..length).map(part).collect())
    }

    fn random_node(&self, draw: u64, lane_number: u32) -> NodeId {
        NodeId(Draw(lane(draw, lane_number)).below(u64::from(self.node_count)) as u32)
    }

    fn choose_key(&self, draw: u64) -> u32 {
        let index = match &self.population.keys {
            KeyDistribution::Uniform { keys } => Draw(draw).below(u64::from(*keys)) as u32,
            KeyDistribution::Zipf(zipf) => zipf.key(draw),
        };
        self.population.first_key.wrapping_add(index)
    }

    /// The first replica to contact for the client's operation `sequence`. `preferred_replica` is used only by
    /// [`ReplicaChoice::Sticky`].
    pub(crate) fn first_replica(&self, client: u32, sequence: u32, preferred_replica: NodeId) -> NodeId {
        match self.population.replica_choice {
            ReplicaChoice::Home => self.population.home(client),
            ReplicaChoice::Random => {
                self.contact_at(Draw(lane(self.workload_key.draw(client, sequence), REPLICA_LANE)).below(self.contacts.len()))
            }
            ReplicaChoice::RoundRobin => {
                self.contact_at(self.contacts.count_below(self.population.home(client)) + u64::from(sequence))
            }
            ReplicaChoice::Sticky => preferred_replica,
        }
    }

    /// The replica to try after an attempt at `failed`.
    pub(crate) fn next_replica(&self, failed: NodeId) -> NodeId {
        self.contact_at(self.contacts.count_below(NodeId(failed.0 + 1)))
    }

    /// The contact at this position, which wraps around.
    fn contact_at(&self, position: u64) -> NodeId {
        self.contacts.nth(position % self.contacts.len()).expect("the position is below the number of contacts")
    }

    /// The random draw for the wait before a retry. `attempt` is at least 2.
    pub(crate) fn backoff_draw(&self, client: u32, sequence: u32, attempt: u32) -> u64 {
        self.workload_key.draw_lane(client, sequence, FIRST_BACKOFF_LANE + (attempt & 0xffff))
    }
}

fn derive_key(population: &Population, streams: &RandomStreams, purpose: Purpose) -> StreamKey {
    let parent_key = streams.stream(purpose);
    // `u32::MAX` is not the id of any node, so these draws are independent of other uses.
    let key_half = |lane| parent_key.draw_lane(u32::MAX, population.number, lane);
    StreamKey::new(key_half(0), key_half(1))
}

/// Returns a release if the client has the lock's token (non-zero), and an acquire otherwise.
fn lock_operation((key, token): (u32, u64), owner: u32) -> ClientOperation {
    match token {
        0 => ClientOperation::Acquire { key, owner },
        token => ClientOperation::Release { key, owner, token },
    }
}
