//! What the messages of Multi-Paxos promise to be on disk, and which messages and replies only a leader may send.

use super::message::{Batch, HeartbeatResponse, Message, Record, Slot};
use super::options::{Options, ReadMode};
use super::server::MultiPaxos;
use crate::paxos::durable::DurableBallots;
use quorate::prelude::*;

#[derive(Clone, Default)]
pub(super) struct OnDisk {
    ballots: DurableBallots,
    /// The highest round in which the server has campaigned.
    attempted_round: u64,
    snapshot_last: Slot,
}

impl DurableState<MultiPaxos> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Attempted(round) => self.attempted_round = self.attempted_round.max(*round),
            Record::Promised(ballot) => self.ballots.add_promise(*ballot),
            Record::Accepted(slot, proposal) | Record::Chosen(slot, proposal) => {
                self.ballots.add_acceptance(*slot, proposal.ballot)
            }
            Record::Snapshot(snapshot) => {
                self.snapshot_last = self.snapshot_last.max(snapshot.last);
                self.ballots.remove_below(snapshot.last + 1);
            }
            Record::CommitIndex(_) | Record::DiskLost => {}
        }
    }

    fn check_message(&self, options: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match *message {
            Message::Prepare(ballot, _) => {
                require_durable(self.attempted_round >= ballot.round, format_args!("its attempt at ballot {ballot}"))
            }
            // A leader has counted its own promise.
            Message::Promise(ballot, _)
            | Message::Accept { batch: Batch { ballot, .. }, .. }
            | Message::Heartbeat { ballot, .. } => self.ballots.require_promise(ballot),
            // The response to a heartbeat grants a lease.
            Message::HeartbeatResponse(HeartbeatResponse { ballot, round: 1.., .. }) if options.read_mode == ReadMode::Lease => {
                self.ballots.require_promise(ballot)
            }
            Message::Accepted { ballot, first, count } => (first.max(self.snapshot_last + 1)..first + Slot::from(count))
                .try_for_each(|slot| {
                    self.ballots.require_acceptance(slot, ballot).map_err(|record| format!("{record} in slot {slot}"))
                }),
            _ => Ok(()),
        }
    }
}

pub(super) struct Claims;

impl LeaderActions<MultiPaxos> for Claims {
    fn claim_of_message(_: &Options, message: &Message) -> Option<LeaderClaim> {
        match *message {
            Message::Accept { batch: Batch { ballot, .. }, .. }
            | Message::Chosen(Batch { ballot, .. })
            | Message::Heartbeat { ballot, .. } => Some(LeaderClaim::LeaderOf(ballot.into())),
            _ => None,
        }
    }

    /// A former leader may answer a command, once it has applied it. A read that bypasses the log needs the latest leader.
    fn claim_of_reply(options: &Options, reply: &Reply<'_, MultiPaxos>) -> Option<LeaderClaim> {
        match options.read_mode {
            _ if reply.request.may_change_state() => None,
            ReadMode::Log => None,
            ReadMode::Lease => Some(LeaderClaim::LatestLeader),
            ReadMode::ReadIndex => {
                let quorum = options.quorums.phase_2(options.nodes);
                Some(LeaderClaim::ConfirmedBy(quorum as u32 - 1))
            }
        }
    }
}
