//! Forged content that byzantine replicas send in both PBFT and HotStuff. All byzantine replicas forge a given value in the same
//! way, so their forgeries match. The `Forger` holds their keys, and can replay but not create an honest node's signature.

use super::vote::{Batch, Digest, SignedRequest, Vote};
use quorate::machine::{Request, Response};
use quorate::prelude::*;

/// Returns an index below `forgery_count`, derived from the hash of the original message. All recipients of a message therefore
/// get the same forgery, and may agree on that forgery.
pub(super) fn select_forgery(original: &impl Wire, forgery_count: u64) -> u64 {
    original.wire_digest() % forgery_count
}

/// Selects an item with the random number `choice`; `None` if there are no items.
pub(super) fn select<T>(items: impl IntoIterator<Item = T>, choice: u64) -> Option<T> {
    let mut items: Vec<T> = items.into_iter().collect();
    (!items.is_empty()).then(|| items.swap_remove((choice % items.len() as u64) as usize))
}

pub(super) fn byzantine_replicas(forger: &Forger<'_>) -> Vec<NodeId> {
    (0..forger.nodes()).map(NodeId).filter(|node| forger.has_key_of(*node)).collect()
}

/// How byzantine replicas fill a certificate for which they have too few genuine signatures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Padding {
    /// The certificate stays too short.
    None,
    /// The genuine signers appear several times.
    Repeated,
    /// Honest replicas are named, with counterfeit signatures.
    Counterfeit,
}

impl Padding {
    pub(super) fn select(choice: u64) -> Padding {
        [Padding::None, Padding::Repeated, Padding::Counterfeit][(choice % 3) as usize]
    }

    /// Returns at most `count` signers: those in `genuine`, and then the padding. Counterfeits are in the names of `candidates`.
    pub(super) fn apply(self, genuine: &[NodeId], count: u32, candidates: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
        let signers = genuine.iter().copied();
        match self {
            Padding::None => signers.take(count as usize).collect(),
            Padding::Repeated => signers.cycle().take(count as usize).collect(),
            Padding::Counterfeit => {
                signers.chain(candidates.filter(|node| !genuine.contains(node))).take(count as usize).collect()
            }
        }
    }
}

/// Returns two of `votes` in which an honest replica contradicts itself. Byzantine replicas pass them on, because the
/// `accountability` check sees only the votes that honest replicas have verified.
pub(super) fn find_double_vote<'v>(votes: impl Iterator<Item = &'v Signed<Vote>>, forger: &Forger<'_>) -> Vec<Signed<Vote>> {
    let mut first_votes = ChunkMap::new();
    for vote in votes.filter(|vote| !forger.has_key_of(vote.signer())) {
        let first = *first_votes.entry((vote.signer(), vote.phase, vote.view, vote.sequence)).or_insert(vote);
        if first.digest != vote.digest {
            return vec![first.clone(), vote.clone()];
        }
    }
    Vec::new()
}

/// Messages between byzantine replicas are not forged, because those replicas must keep up with the protocol to mislead the
/// honest replicas.
pub(super) fn is_recipient_byzantine(forger: &Forger<'_>) -> bool {
    forger.has_key_of(forger.recipient())
}

/// Returns `vote` with its digest replaced. For one in four values of `random`, the claimed signer is a random replica.
pub(super) fn forge_vote(vote: Vote, digest: Digest, random: u64, forger: &Forger<'_>) -> Signed<Vote> {
    let signer = if random.is_multiple_of(4) { NodeId((random / 4 % u64::from(forger.nodes())) as u32) } else { forger.sender() };
    forger.sign_as(signer, Vote { digest, ..vote })
}

/// Changes the key that each request accesses, and empties each transaction. The byzantine sender signs the requests that have
/// an odd operation id; the other requests carry a counterfeit of the client's signature.
pub fn tamper_with_requests(requests: &[SignedRequest], forger: &Forger<'_>) -> Vec<SignedRequest> {
    let tamper = |signed: &SignedRequest| {
        let (operation, mut request) = (**signed).clone();
        match &mut request {
            Request::Read(key) | Request::Write(key, _) | Request::Cas { key, .. } | Request::Add(key, _) => *key ^= 1,
            Request::Acquire { key, .. } | Request::Release { key, .. } => *key ^= 1,
            Request::Transaction(accesses) => accesses.clear(),
            Request::Change(_) => {}
        }
        forger.sign_as(if operation.0 % 2 == 1 { forger.sender() } else { signed.signer() }, (operation, request))
    };
    requests.iter().map(tamper).collect()
}

pub(super) fn tamper_with_batch(batch: &Batch, forger: &Forger<'_>) -> Batch {
    Batch::new(tamper_with_requests(batch, forger))
}

/// Returns a wrong response that is plausible for the request, or `None` if the response carries no value.
pub fn forge_response(response: &Response) -> Option<Response> {
    // No client writes 0, so 0 is always a wrong value.
    let wrong_value = |value: &Option<u64>| if value.is_some() { None } else { Some(0) };
    Some(match response {
        Response::Value(value) => Response::Value(wrong_value(value)),
        Response::Values(values) => Response::Values(values.iter().map(wrong_value).collect()),
        Response::Swapped => Response::Held(None),
        Response::Held(_) => Response::Swapped,
        Response::List(_) => Response::List(vec![0]),
        Response::Lists(lists) => Response::Lists(vec![vec![0]; lists.len()]),
        Response::Count(sum) => Response::Count(sum.wrapping_add(1)),
        Response::Busy => Response::Granted(1),
        Response::Granted(_) => Response::Busy,
        Response::Done | Response::NotHeld => return None,
    })
}
