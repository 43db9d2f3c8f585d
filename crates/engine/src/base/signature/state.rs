//! The signature state of a run: the time that each node spends on signing and verifying, and the keys and signatures that the
//! adversary holds.

use super::{SignatureCosts, SignatureTotals, Signed};
use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::{NodeId, OpId};
use crate::base::meter::{Meter, QueueId};
use crate::base::time::{Nanos, Time};
use crate::base::wire::Wire;
use std::any::Any;
use std::collections::VecDeque;
use std::rc::Rc;

/// How many signed values the adversary remembers. Forgeries need only recent messages, and the limit bounds look-up time.
const OBSERVED_VALUES_MAX: usize = 256;

#[derive(Clone)]
pub(crate) struct Signatures {
    pub(crate) costs: SignatureCosts,
    pub(crate) totals: SignatureTotals,
    /// The client request that is being handled. Set only while [`crate::Actor::request`] runs.
    pub(crate) request: Option<ReceivedRequest>,
    /// The time at which each node finishes its queued signing and verification.
    busy_until: ChunkMap<NodeId, (Time, QueueId)>,
    pub(crate) meter: Meter,
    /// The nodes that are or were byzantine. The adversary never loses a key.
    pub(super) compromised_nodes: ChunkSet<NodeId>,
    /// The genuine signatures that compromised nodes have verified, grouped by signed value, most recent first.
    pub(super) observed_values: VecDeque<ObservedValue>,
}

#[derive(Clone, Copy)]
pub(crate) struct ReceivedRequest {
    pub(crate) client: NodeId,
    operation: OpId,
    digest: u64,
}

impl ReceivedRequest {
    pub(crate) fn matches(&self, operation: OpId, request: &impl Wire) -> bool {
        self.operation == operation && self.digest == request.wire_digest()
    }
}

/// A value, and the nodes whose signatures of that value the adversary has seen.
#[derive(Clone)]
pub(super) struct ObservedValue {
    digest: u64,
    pub(super) content: Rc<dyn Any>,
    pub(super) signers: ChunkSet<NodeId>,
}

impl ObservedValue {
    /// Compares the type as well as the digest, because values of different types may have the same encoding.
    pub(super) fn has_content<T: 'static>(&self, digest: u64) -> bool {
        self.digest == digest && self.content.is::<T>()
    }
}

impl Signatures {
    pub(crate) fn new(costs: SignatureCosts, meter: Meter) -> Signatures {
        Signatures {
            costs,
            totals: SignatureTotals::default(),
            request: None,
            busy_until: ChunkMap::new(),
            meter,
            compromised_nodes: ChunkSet::new(),
            observed_values: VecDeque::new(),
        }
    }

    pub(crate) fn has_processing_cost(&self) -> bool {
        self.costs.sign > 0 || self.costs.verify > 0
    }

    /// The time until the node finishes its queued signing and verification; `None` if the node is idle.
    #[inline]
    pub(crate) fn backlog(&self, node: NodeId, now: Time) -> Option<Nanos> {
        self.busy_until.get(&node).filter(|(until, _)| *until > now).map(|(until, _)| until.since(now))
    }

    /// Discards the queued signing and verification of a node that crashes.
    pub(crate) fn crash(&mut self, node: NodeId, now: Time) {
        if let Some((until, queue)) = self.busy_until.get_mut(&node) {
            self.meter.cancel_busy(queue, now, std::mem::replace(until, now));
        }
    }

    /// Forgets all signing and verification so far, for a driver that goes back in time.
    pub(crate) fn forget_work(&mut self) {
        self.busy_until.clear();
        self.meter = Meter::new(&[]);
    }

    pub(crate) fn compromise_key(&mut self, node: NodeId) {
        self.compromised_nodes.insert(node);
    }

    pub(crate) fn start_request(&mut self, client: NodeId, operation: OpId, request: &impl Wire) {
        self.request = Some(ReceivedRequest { client, operation, digest: request.wire_digest() });
    }

    pub(crate) fn end_request(&mut self) {
        self.request = None;
    }

    pub(crate) fn record_signing(&mut self, node: NodeId, now: Time) {
        self.totals.made += 1;
        self.add_work(node, now, self.costs.sign);
    }

    /// Counts a verification, charges its processing time to `node`, and returns `is_valid`.
    pub(crate) fn record_verification(&mut self, node: NodeId, now: Time, is_valid: bool) -> bool {
        self.totals.verified += 1;
        self.totals.rejected += u64::from(!is_valid);
        self.add_work(node, now, self.costs.verify);
        is_valid
    }

    fn add_work(&mut self, node: NodeId, now: Time, duration: Nanos) {
        if duration > 0 {
            let (until, queue) = self.busy_until.entry(node).or_insert((now, QueueId::new(node, None)));
            let start = now.max(*until);
            *until = start + duration;
            self.meter.record_job(queue, now, start.since(now));
            self.meter.record_busy(queue, start, *until);
        }
    }

    /// Lets the adversary learn a genuine signature if its receiver, `node`, is compromised.
    pub(crate) fn leak_to_adversary<T: Clone + 'static>(&mut self, node: NodeId, signed: &Signed<T>) {
        if !self.compromised_nodes.contains(&node) || !signed.is_genuine() {
            return;
        }
        let digest = signed.content_digest();
        if let Some(observed) = self.observed_values.iter_mut().find(|observed| observed.has_content::<T>(digest)) {
            observed.signers.insert(signed.signer());
            return;
        }
        self.observed_values.truncate(OBSERVED_VALUES_MAX - 1);
        let content: Rc<dyn Any> = Rc::new(T::clone(signed));
        self.observed_values.push_front(ObservedValue { digest, content, signers: ChunkSet::from([signed.signer()]) });
    }
}
