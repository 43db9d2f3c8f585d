//! The messages and replies that only a leader may send. The checks of unique leadership follow the roles that nodes report, so
//! a node that acts as the leader must have reported that role.

use super::clients::{Leader, Request};
use super::{bully, consensus, lease, ring};
use quorate::prelude::*;
use quorate_engine::actions::Reply;

pub(super) struct Claims;

/// Whether the node does a leader's work, or names itself as the leader.
fn answers_as_leader<A: Actor<Request = Request, Response = Leader>>(reply: &Reply<'_, A>) -> bool {
    *reply.request == Request::Work || *reply.response == Leader(reply.from)
}

impl LeaderActions<bully::BullyNode> for Claims {
    fn claim_of_message(_: &bully::Options, message: &bully::Message) -> Option<LeaderClaim> {
        matches!(message, bully::Message::Coordinator | bully::Message::Heartbeat).then_some(LeaderClaim::Leader)
    }

    fn claim_of_reply(_: &bully::Options, reply: &Reply<'_, bully::BullyNode>) -> Option<LeaderClaim> {
        answers_as_leader(reply).then_some(LeaderClaim::Leader)
    }
}

impl LeaderActions<ring::RingNode> for Claims {
    fn claim_of_message(_: &<ring::RingNode as Actor>::Options, message: &ring::Message) -> Option<LeaderClaim> {
        matches!(message, ring::Message::Heartbeat { .. }).then_some(LeaderClaim::Leader)
    }

    fn claim_of_reply(_: &<ring::RingNode as Actor>::Options, reply: &Reply<'_, ring::RingNode>) -> Option<LeaderClaim> {
        answers_as_leader(reply).then_some(LeaderClaim::Leader)
    }
}

impl LeaderActions<lease::LeaseNode> for Claims {
    fn claim_of_message(_: &lease::Options, message: &lease::Message) -> Option<LeaderClaim> {
        matches!(message, lease::Message::Renew { .. }).then_some(LeaderClaim::Leader)
    }

    /// A lease has ended by the time of the next election, even if the successor has gone again.
    fn claim_of_reply(_: &lease::Options, reply: &Reply<'_, lease::LeaseNode>) -> Option<LeaderClaim> {
        answers_as_leader(reply).then_some(LeaderClaim::LatestLeader)
    }
}

impl LeaderActions<consensus::ConsensusNode> for Claims {
    fn claim_of_message(_: &consensus::Options, message: &consensus::Message) -> Option<LeaderClaim> {
        if let consensus::Message::Heartbeat { epoch } = *message { Some(LeaderClaim::LeaderOf(epoch.into())) } else { None }
    }

    fn claim_of_reply(_: &consensus::Options, reply: &Reply<'_, consensus::ConsensusNode>) -> Option<LeaderClaim> {
        answers_as_leader(reply).then_some(LeaderClaim::Leader)
    }
}
