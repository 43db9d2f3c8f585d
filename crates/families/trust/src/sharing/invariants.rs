//! Where a share may go, and what an owner must have heard and stored before it answers.

use super::shamir::interpolate;
use super::{Bytes, Dealing, Message, Node, Record, Share};
use crate::judging::ensure;
use crate::requests::{Request, Response};
use quorate::invariants::{Input, Reply, Step, Support, Unique};
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[
    ActionCheck::invariant::<Custody>(
        "shares-confined",
        "each holder gets one share of a key, acknowledges it only when it is on disk, and hands it only to the owner",
    ),
    ActionCheck::invariant::<Answers>(
        "keys-confirmed",
        "an owner answers only with a key that k holders have acknowledged and that it has noted on disk, and a read with the latest one",
    ),
];

#[derive(Default)]
struct Custody {
    /// The digest of each holder's share.
    dealt: Unique<(Dealing, NodeId), u64>,
    /// The digests of the shares that each node has received.
    received: ChunkSet<(NodeId, u64)>,
    durable: ChunkSet<(NodeId, Dealing)>,
}

impl Invariant<Node> for Custody {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match input {
            Input::Message(from, Message::Deal(share)) if *from == share.dealing.owner => {
                _ = self.received.insert((step.node, share.wire_digest()))
            }
            Input::Durable(Record::Share(share)) => _ = self.durable.insert((step.node, share.dealing)),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        match message {
            Message::Deal(share) => {
                let x = (to.0 + step.options.holders + 1).saturating_sub(step.nodes);
                ensure(x > 0 && u32::from(share.x) == x, format_args!("that share is not for {to}"))?;
                self.dealt.check((share.dealing, to), share.wire_digest(), step.node, step.at, "the digest of that share")
            }
            Message::Stored(dealing) => ensure(self.durable.contains(&(step.node, *dealing)), "the share is not on its disk"),
            Message::Collect(_) => Ok(()),
            _ if step.options.is_attacker(step.node) => Ok(()),
            Message::Share(share) => {
                ensure(to == share.dealing.owner, format_args!("{to} does not own the key"))?;
                ensure(self.received.contains(&(step.node, share.wire_digest())), "it was not dealt that share")
            }
            Message::Leak(_) => Err("it is no attacker".to_string()),
        }
    }
}

#[derive(Default)]
struct Answers {
    /// The shares that have left, until there are k.
    points: ChunkMap<Dealing, Vec<(u8, Vec<u8>)>>,
    /// The keys as clients see them.
    keys: ChunkMap<Dealing, u64>,
    acknowledged: Support<Dealing>,
    /// By owner and name, each confirmed key with the time at which the owner's note became durable.
    confirmed: ChunkMap<(NodeId, u32), Vec<(u64, Time)>>,
    /// The owners that have lost records, and so may return to an older key.
    damaged: ChunkSet<NodeId>,
}

impl Answers {
    fn note_share(&mut self, threshold: u32, share: &Share) {
        if self.keys.contains_key(&share.dealing) {
            return;
        }
        let points = self.points.entry(share.dealing).or_default();
        points.push(share.to_point());
        if points.len() == threshold as usize {
            self.keys.insert(share.dealing, Bytes(interpolate(points, share.y.0.len())).abbreviate());
            self.points.remove(&share.dealing);
        }
    }
}

impl Invariant<Node> for Answers {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match input {
            Input::Message(from, Message::Stored(dealing)) if dealing.owner == step.node => {
                self.acknowledged.add(*dealing, *from)
            }
            Input::Durable(Record::Dealt(name, dealing)) => {
                let has_quorum = self.acknowledged.nodes(dealing).len() >= step.options.threshold as usize;
                let key = self.keys.get(dealing).filter(|_| has_quorum);
                self.confirmed.entry((step.node, *name)).or_default().extend(key.map(|key| (*key, step.at)));
            }
            Input::Restart { has_lost_records: true } => _ = self.damaged.insert(step.node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        if let Message::Deal(share) = message {
            self.note_share(step.options.threshold, share);
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let (Request::Update { key: name, .. } | Request::Read { key: name }) = *reply.request;
        let confirmed = self.confirmed.get(&(step.node, name)).map_or(&[][..], Vec::as_slice);
        let is_damaged = self.damaged.contains(&step.node);
        let earlier_count = if is_damaged { 0 } else { confirmed.partition_point(|(_, at)| *at < reply.invoked_at()) };
        let is_among = |first: usize, key: u64| confirmed[first..].iter().rev().any(|(other, _)| *other == key);
        match (reply.request, *reply.response) {
            (Request::Update { .. }, Response::Value(key)) => {
                ensure(is_among(earlier_count, key), "it has no note on disk that k holders have acknowledged that key")
            }
            (Request::Read { .. }, Response::Value(key)) => {
                let is_latest = is_among(earlier_count.saturating_sub(1), key);
                ensure(is_latest || !step.options.verify_shares, "that is not its latest confirmed key")
            }
            (Request::Read { .. }, Response::Nothing) => {
                ensure(earlier_count == 0, "it had confirmed a key before the read began")
            }
            _ => Err("that answer has no key".to_string()),
        }
    }
}
