//! Decides when to repeat each unanswered request, from the measured round trip to its receiver.

use super::limits::ResendLimit;
use super::round_trip::{OpenRequest, RoundTrip};
use crate::jobs::options::Field;
use quorate_engine::actions::costs::{judge_wait, judges_waits};
use quorate_engine::collections::ChunkMap;
use quorate_engine::{Actor, Context, Nanos, NodeId};

/// The option with which the built-in protocols switch their [`Resends`] on.
pub const ADAPTIVE_RESEND: Field = Field::flag(
    "adaptive-resend",
    true,
    "Whether a node measures round trips, and repeats a message only when its answer is overdue (RFC 6298). The configured \
     interval remains the shortest wait. Until the first measurement, it is also the first wait, which doubles \
     with each repeat up to ten intervals or 1s.",
);

/// A node's unanswered requests, each named by its receiver and a key. The protocol keeps its own timer, and asks
/// [`Resends::try_resend`] before each repeat. `least` is the protocol's configured interval.
///
/// It reads only the monotonic clock, which does not jump, so the actor's [`Actor::reads_clocks`] must return `true`. A restarted
/// node measures anew.
///
/// ```
/// # use quorate_engine::{Actor, Context, NodeId};
/// # use quorate_harness::retransmission::Resends;
/// const INTERVAL: u64 = 50_000_000;
/// # fn handlers<A: Actor>(ctx: &mut Context<'_, A>, peer: NodeId, request: A::Message) {
/// let mut resends = Resends::adaptive();
/// // After the first copy of request 7:
/// resends.sent(ctx, peer, 7, INTERVAL);
/// // At each tick of a timer with that interval:
/// if resends.try_resend(ctx, peer, 7, INTERVAL) {
///     ctx.resend(peer, request);
/// }
/// // When the answer arrives:
/// resends.answered(ctx, peer, 7);
/// # }
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Resends<K> {
    peers: Option<Box<ChunkMap<NodeId, Peer<K>>>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Peer<K> {
    round_trip: RoundTrip,
    open: ChunkMap<K, OpenRequest>,
    /// A request that has been repeated. It may be closed by now.
    probe: Option<K>,
    /// `None` unless the run judges `no-late-retries`.
    limit: Option<Box<ResendLimit<K>>>,
}

/// Measures only if [`Actor::adapts_resends`]. Otherwise it keeps no state, reads no clock and allows every repeat.
impl<K> Default for Resends<K> {
    fn default() -> Resends<K> {
        Resends { peers: None }
    }
}

impl<K: Ord + Copy> Peer<K> {
    fn request(&mut self, key: K, now: Nanos, least: Nanos) -> &mut OpenRequest {
        if let Some(limit) = &mut self.limit {
            limit.sent(key, now, self.round_trip.plausible_time(least));
        }
        self.open.entry(key).or_insert(self.round_trip.open(now, least))
    }

    fn is_probing(&self) -> bool {
        self.probe.is_some_and(|probe| self.open.contains_key(&probe))
    }

    fn repeat(&mut self, key: K, now: Nanos, least: Nanos) {
        if !self.is_probing() {
            self.probe = Some(key);
        }
        self.request(key, now, least).note_repeat(now, least);
        self.limit.iter_mut().for_each(|limit| limit.repeated(key, now));
    }

    fn close<A: Actor>(&mut self, ctx: &mut Context<'_, A>, request: OpenRequest) {
        let now = ctx.monotonic_clock();
        self.round_trip.close(request, now);
        if let Some(wait) = request.notable_stretch(now) {
            ctx.note_stretched_wait(wait);
        }
    }
}

/// The peer for the evidence of a violation. A protocol names the node itself if any peer may answer.
fn other_node<A: Actor>(ctx: &Context<'_, A>, peer: NodeId) -> Option<NodeId> {
    Some(peer).filter(|peer| *peer != ctx.node())
}

impl<K: Ord + Copy> Resends<K> {
    /// Measures round trips, whatever the options are.
    pub fn adaptive() -> Resends<K> {
        Resends { peers: Some(Box::default()) }
    }

    fn is_enabled<A: Actor>(&self, ctx: &Context<'_, A>) -> bool {
        self.peers.is_some() || A::adapts_resends(ctx.options())
    }

    fn peer_if_enabled<A: Actor>(&mut self, ctx: &Context<'_, A>, peer: NodeId) -> Option<&mut Peer<K>> {
        let new_limit = || judges_waits(ctx).then(|| Box::new(ResendLimit::new()));
        let new = || Peer { round_trip: RoundTrip::default(), open: ChunkMap::new(), probe: None, limit: new_limit() };
        self.is_enabled(ctx).then(|| self.peers.get_or_insert_default().entry(peer).or_insert_with(new))
    }

    fn known_peer(&mut self, peer: NodeId) -> Option<&mut Peer<K>> {
        self.peers.as_mut()?.get_mut(&peer)
    }

    /// Notes the first transmission of a request. Does nothing if the request is open already.
    pub fn sent<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, key: K, least: Nanos) {
        if let Some(peer) = self.peer_if_enabled(ctx, peer) {
            peer.request(key, ctx.monotonic_clock(), least);
        }
    }

    /// Notes a repeat on which the protocol has decided itself.
    pub fn repeated<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, key: K, least: Nanos) {
        if let Some(peer) = self.peer_if_enabled(ctx, peer) {
            peer.repeat(key, ctx.monotonic_clock(), least);
        }
    }

    /// Returns whether to repeat the request now, and if so, notes the repeat. An unknown request, such as one from before a
    /// crash, is due at once.
    pub fn try_resend<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, key: K, least: Nanos) -> bool {
        let receiver = other_node(ctx, peer);
        let Some(peer) = self.peer_if_enabled(ctx, peer) else { return true };
        let now = ctx.monotonic_clock();
        let is_due =
            peer.open.get(&key).is_none_or(|request| peer.round_trip.is_overdue(*request, now, least, peer.is_probing()));
        if let Some(limit) = &peer.limit {
            judge_wait(ctx, if is_due { Ok(()) } else { limit.check_patience(receiver, key, now, least) });
        }
        if is_due {
            peer.repeat(key, now, least);
        }
        is_due
    }

    /// Like [`Resends::try_resend`], but an unknown request counts as sent for the first time.
    pub fn try_send<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, key: K, least: Nanos) -> bool {
        if self.known_peer(peer).is_some_and(|peer| peer.open.contains_key(&key)) {
            return self.try_resend(ctx, peer, key, least);
        }
        self.sent(ctx, peer, key, least);
        true
    }

    /// How long an answer of `peer` may take. Before the first measurement, that is longer than [`Resends::timeout`], so it suits
    /// decisions that cost more than a repeat.
    pub fn patience<A: Actor>(&self, ctx: &Context<'_, A>, peer: NodeId, least: Nanos) -> Nanos {
        let round_trip = self.peers.as_ref().and_then(|peers| peers.get(&peer)).map(|peer| peer.round_trip);
        if self.is_enabled(ctx) { round_trip.unwrap_or_default().plausible_time(least) } else { least }
    }

    /// How long to wait for an answer of `peer` before a repeat.
    pub fn timeout<A: Actor>(&self, ctx: &mut Context<'_, A>, peer: NodeId, least: Nanos) -> Nanos {
        if !self.is_enabled(ctx) {
            return least;
        }
        let receiver = other_node(ctx, peer);
        let peer = self.peers.as_ref().and_then(|peers| peers.get(&peer));
        let timeout = peer.map(|peer| peer.round_trip).unwrap_or_default().timeout(least);
        if let Some(limit) = peer.and_then(|peer| peer.limit.as_ref()) {
            judge_wait(ctx, limit.check_timeout(receiver, timeout, least));
        }
        timeout
    }

    /// Notes that the peer has a request whose answer may still wait for other work. Such waits then do not pass for a slow link.
    pub fn received<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, key: K) {
        let Some(peer) = self.known_peer(peer) else { return };
        peer.limit.iter_mut().for_each(|limit| limit.received(key, ctx.monotonic_clock()));
        if let Some(request) = peer.open.get(&key) {
            peer.round_trip.note_receipt(*request, ctx.monotonic_clock());
        }
    }

    /// Closes a request, if it is open, and learns from the time that it took.
    pub fn answered<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, key: K) {
        let Some(peer) = self.known_peer(peer) else { return };
        peer.limit.iter_mut().for_each(|limit| limit.answered(key, ctx.monotonic_clock()));
        if let Some(request) = peer.open.remove(&key) {
            peer.close(ctx, request);
        }
    }

    /// Closes all requests up to `key`. Only the first one is measured, because the others may have waited for its repeat.
    pub fn answered_upto<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, key: K) {
        let Some(peer) = self.known_peer(peer) else { return };
        peer.limit.iter_mut().for_each(|limit| limit.answered_upto(key, ctx.monotonic_clock()));
        let mut first = None;
        while peer.open.first_key_value().is_some_and(|(open, _)| *open <= key) {
            let closed = peer.open.pop_first();
            first = first.or(closed);
        }
        if let Some((_, request)) = first {
            peer.close(ctx, request);
        }
    }

    /// Closes a request that needs no answer any more.
    pub fn forget(&mut self, peer: NodeId, key: K) {
        if let Some(peer) = self.known_peer(peer) {
            peer.limit.iter_mut().for_each(|limit| limit.forget(key));
            peer.open.remove(&key);
        }
    }

    /// [Forgets](Resends::forget) the requests for which `keep` returns `false`.
    pub fn retain(&mut self, keep: impl Fn(NodeId, K) -> bool) {
        for (node, peer) in self.peers.iter_mut().flat_map(|peers| peers.iter_mut()) {
            peer.limit.iter_mut().for_each(|limit| limit.retain(|key| keep(*node, key)));
            peer.open.retain(|key, _| keep(*node, *key));
        }
    }
}
