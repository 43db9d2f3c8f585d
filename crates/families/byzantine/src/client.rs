//! The client of PBFT and HotStuff. It sends its request to all replicas, and accepts a response once f+1 replies (a weak quorum)
//! match: at most f replicas are byzantine, so one of those replies is honest.

use super::BftActor;
use super::options::{Mistake, Options};
use quorate::machine::Response;
use quorate::prelude::*;

/// Completes the operation if enough replies match the latest reply. `replies` holds at most one response per replica, in order
/// of arrival.
pub(super) fn on_replies<A: BftActor>(options: &Options, replies: &[(NodeId, Response)]) -> ClientStep<A> {
    let matching_replies_needed = if options.has_mistake(Mistake::TrustsFirstReply) { 1 } else { options.weak_quorum() };
    match replies.last() {
        Some((_, latest))
            if replies.iter().filter(|(_, response)| response == latest).count() >= matching_replies_needed as usize =>
        {
            ClientStep::Answer(latest.clone())
        }
        _ => ClientStep::Wait,
    }
}
