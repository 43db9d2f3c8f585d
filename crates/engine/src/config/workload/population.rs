//! Configuration of client populations: load model, operation mix, key distribution and retries.

use super::{ClientOperation, Zipf};
use crate::base::id::{NodeId, NodeSet};
use crate::base::latency::RandomDuration;
use crate::base::random::{Draw, Probability};
use crate::base::time::{Nanos, Time};

/// A group of clients with the same behaviour.
#[derive(Clone, PartialEq, Debug)]
pub struct Population {
    /// The population's id, which selects its own independent random streams. Must be unique.
    pub number: u32,
    /// The number of clients: at least 1.
    pub clients: u32,
    /// The home replicas: each client is located next to one of them, assigned round robin. Must not be empty. See
    /// [`crate::setup::Network::clients_at_sites`].
    pub homes: NodeSet,
    /// When the population starts. The first operation follows after one interval or think time.
    pub from: Time,
    /// No operation starts after this time. Clients still wait for pending operations until [`crate::setup::Setup::duration`].
    pub until: Time,
    /// Maximum number of operations per client; `None`: no limit.
    pub operations: Option<u32>,
    pub load_model: LoadModel,
    /// Whether the clients of an open loop send one operation at a time. Each arrival then goes to a random idle client. While all
    /// are busy, the arrivals pause.
    pub is_one_at_a_time: bool,
    pub mix: OperationMix,
    pub keys: KeyDistribution,
    /// The lowest key that clients draw.
    pub first_key: u32,
    /// Whether each update takes a key that no update has had.
    pub has_fresh_keys: bool,
    pub replica_choice: ReplicaChoice,
    /// How long a client waits for an operation, including retries, before its outcome counts as unknown. `None`: until the end
    /// of the run.
    pub timeout: Option<Nanos>,
    /// `None`: clients never retry.
    pub retries: Option<RetryPolicy>,
}

impl Population {
    /// Clients that read and update one register at their home replica, without retries. For use with struct update syntax.
    pub fn plain(number: u32, clients: u32, homes: NodeSet, load_model: LoadModel) -> Population {
        Population {
            number,
            clients,
            homes,
            from: Time::ZERO,
            until: Time(u64::MAX),
            operations: None,
            load_model,
            is_one_at_a_time: false,
            mix: OperationMix::READS_AND_UPDATES,
            keys: KeyDistribution::Uniform { keys: 1 },
            first_key: 0,
            has_fresh_keys: false,
            replica_choice: ReplicaChoice::Home,
            timeout: None,
            retries: None,
        }
    }

    /// The client's home replica, next to which the client is located.
    pub(crate) fn home(&self, client: u32) -> NodeId {
        let mut index = u64::from(client) % self.homes.len();
        for &(low, high) in self.homes.ranges() {
            match u64::from(high - low) {
                count if index < count => return NodeId(low + index as u32),
                count => index -= count,
            }
        }
        unreachable!("the index is below the number of homes")
    }
}

#[derive(Clone, PartialEq, Debug)]
pub enum LoadModel {
    /// Open loop: operations arrive at random intervals, regardless of earlier operations, and go to the clients round robin.
    Open {
        /// Time between two operations of the whole population: at least 1 ns.
        interval: RandomDuration,
    },
    /// Closed loop: each client waits for an operation's outcome and a think time before it sends the next operation.
    Closed {
        /// Time between an outcome and the client's next operation.
        think_time: RandomDuration,
    },
    /// The clients send exactly these operations at their given times, regardless of earlier operations.
    Listed {
        /// In ascending order of time.
        operations: Vec<ListedOperation>,
    },
}

/// An operation that a client of a population starts at a given time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedOperation {
    pub at: Time,
    /// The client's index within its population.
    pub client: u32,
    /// The replica to contact first.
    pub to: NodeId,
    /// When the operation starts, the client fills in the expected value of a compare-and-set, and decides whether a lock
    /// operation acquires or releases.
    pub operation: ClientOperation,
}

/// The relative weight of each kind of operation. At least one weight must be positive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OperationMix {
    pub reads: u32,
    pub updates: u32,
    /// Removals with an amount of 1.
    pub removes: u32,
    /// Compare-and-set operations.
    pub cas: u32,
    pub transactions: u32,
    /// Lock operations, which alternate between acquire and release. A client that does not know whether it holds the lock
    /// repeats its request, and a client that finds the lock taken tries another key. Requires a closed loop and `cas == 0`,
    /// because [`crate::Actor::observed_value`] then carries the lock's token.
    pub locks: u32,
    /// Commands that add a random node to the cluster.
    pub joins: u32,
    /// Commands that remove a random node from the cluster.
    pub leaves: u32,
    /// Commands that transfer leadership to a random node.
    pub transfers: u32,
    /// The minimum (at least 1) and maximum number of operations in a transaction. These are reads and updates in the ratio of
    /// `reads` to `updates`, or 1:1 if both weights are 0.
    pub transaction_length: (u32, u32),
}

impl OperationMix {
    pub const READS_AND_UPDATES: OperationMix = OperationMix { reads: 1, updates: 1, ..OperationMix::EMPTY };

    /// All weights are 0. For use with struct update syntax.
    pub const EMPTY: OperationMix = OperationMix {
        reads: 0,
        updates: 0,
        removes: 0,
        cas: 0,
        transactions: 0,
        locks: 0,
        joins: 0,
        leaves: 0,
        transfers: 0,
        transaction_length: (1, 1),
    };

    /// The weights, in the order of the fields.
    pub const fn weights(&self) -> [u32; 9] {
        [self.reads, self.updates, self.removes, self.cas, self.transactions, self.locks, self.joins, self.leaves, self.transfers]
    }
}

#[derive(Clone, PartialEq, Debug)]
pub enum KeyDistribution {
    Uniform {
        /// The number of keys: at least 1.
        keys: u32,
    },
    /// The k-th most popular key has a probability proportional to `1 / k^skew`.
    Zipf(Zipf),
}

/// The replica that a client contacts first for an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReplicaChoice {
    /// The replica next to which the client is located.
    Home,
    Random,
    /// Round robin, starting at the home replica.
    RoundRobin,
    /// The replica that last answered the client, or to which the client was last redirected. Initially the home replica.
    Sticky,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct RetryPolicy {
    /// Maximum number of attempts per operation, including the first: at least 2.
    pub attempts: u32,
    /// How long a client waits before an attempt counts as failed. The timer restarts at each new request round and redirect.
    pub attempt_timeout: Nanos,
    pub backoff: Backoff,
    /// Whether the next attempt goes to the next replica rather than to the same one.
    pub use_next_replica: bool,
    /// Whether clients also retry operations that were refused, that is, certainly had no effect.
    pub retry_refused: bool,
    /// The population's retry budget, as a fraction of first attempts; `None` means no limit. The budget is a token bucket that
    /// starts full with ten tokens: each first attempt adds this fraction of a token, and each retry takes a whole token. When
    /// the bucket is empty, clients give up (Beyer et al., Site Reliability Engineering, 2016, ch. 21, "client-side retry
    /// budget"; gRPC proposal A6, "retry throttling").
    pub budget: Option<Probability>,
}

/// Exponential backoff. Jitter is the "full jitter" of Brooker, "Exponential Backoff and Jitter", AWS Architecture Blog, 2015.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Backoff {
    pub initial: Nanos,
    /// The factor by which the wait grows with each attempt, in thousandths: at least 1000.
    pub factor: u32,
    pub max: Nanos,
    /// Whether each wait is drawn uniformly between 0 and the computed backoff, so that clients do not retry in lockstep.
    pub jitter: bool,
}

impl Backoff {
    /// The wait before attempt number `attempt`, where the first retry is attempt 2. `draw` provides the jitter.
    pub(crate) fn delay_before(&self, attempt: u32, draw: u64) -> Nanos {
        let mut wait = u128::from(self.initial.min(self.max));
        for _ in 2..attempt {
            let next = (wait * u128::from(self.factor) / 1_000).min(u128::from(self.max));
            if next == wait || wait == u128::from(self.max) {
                break; // the wait no longer changes
            }
            wait = next;
        }
        let wait = wait as Nanos;
        if !self.jitter {
            return wait;
        }
        wait.checked_add(1).map_or(draw, |bound| Draw(draw).below(bound))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_grow_by_the_factor_up_to_the_maximum() {
        let backoff = Backoff { initial: 100, factor: 2_500, max: 1_000, jitter: false };
        let waits: Vec<Nanos> = (2..8).map(|attempt| backoff.delay_before(attempt, 0)).collect();
        assert_eq!(waits, [100, 250, 625, 1_000, 1_000, 1_000]);
        let unlimited = Backoff { initial: 1, factor: u32::MAX, max: Nanos::MAX, jitter: true };
        assert_eq!((unlimited.delay_before(u32::MAX, 77), unlimited.delay_before(2, u64::MAX)), (77, 1));
        let constant = Backoff { initial: 7, factor: 1_001, max: 1_000, jitter: false };
        assert_eq!(constant.delay_before(u32::MAX, 0), 7, "the growth of 0.007 ns is rounded down to 0");
    }

    #[test]
    fn clients_are_assigned_to_homes_in_turn() {
        let homes = NodeSet::from_ranges([(1, 3), (7, 8)]);
        let population = Population::plain(0, 5, homes, LoadModel::Closed { think_time: RandomDuration::constant(0) });
        assert_eq!([0, 1, 2, 3, 4].map(|client| population.home(client).0), [1, 2, 7, 1, 2]);
    }
}
