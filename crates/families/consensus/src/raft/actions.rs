//! What Raft's messages promise to be on disk (Raft paper, figure 2: "updated on stable storage before responding to RPCs"), and
//! which messages and replies only a leader may send. A protocol that embeds Raft passes Raft's records and messages on.

use super::log::{Index, Term};
use super::message::{Append, AppendResult, Chunk, ChunkResponse, Message, Record, Vote};
use super::options::{Membership, Options, ReadMode};
use super::server::Raft;
use quorate::machine::Request;
use quorate::prelude::*;

/// The persistent state of one server, as far as its messages rely on it.
#[derive(Clone, Default, Debug)]
pub struct OnDisk {
    term: Term,
    voted_for: Option<NodeId>,
    /// The index of the last entry, in the log or in the snapshot.
    last_index: Index,
    /// The size in bytes of each snapshot that was sent to the server, by the sender's term and the snapshot's last index.
    snapshot_sizes: ChunkMap<(Term, Index), u64>,
}

impl OnDisk {
    /// Checks what a message of the server `from` promises.
    ///
    /// # Errors
    /// Names the record that is missing.
    #[inline]
    pub fn check(&self, from: NodeId, to: NodeId, message: &Message) -> PromiseResult {
        match *message {
            Message::Vote(Vote { term, is_granted: true, is_pre_vote: false, .. }) => self.require_vote(term, to),
            Message::RequestVote { term, is_pre_vote: false, .. } | Message::Append(_, Append { term, .. }) => {
                self.require_vote(term, from)
            }
            // `Matches(0)` claims nothing about the log.
            Message::AppendResponse { term, result: AppendResult::Matches(index @ 1..), .. } => self.require_entries(term, index),
            Message::InstallSnapshotResponse(ChunkResponse { term, last, bytes, .. })
                if self.snapshot_sizes.get(&(term, last)) == Some(&bytes) =>
            {
                self.require_entries(term, last)
            }
            _ => Ok(()),
        }
    }

    /// Notes a message that was sent to the server.
    #[inline]
    pub fn note(&mut self, message: &Message) {
        if let Message::InstallSnapshot(Chunk { term, snapshot, offset, length, is_last: true, .. }) = message {
            self.snapshot_sizes.insert((*term, snapshot.last.index), offset + length);
        }
    }

    /// A later term keeps the promise too: the server never votes in `term` again.
    #[inline]
    fn require_vote(&self, term: Term, candidate: NodeId) -> PromiseResult {
        let is_durable = self.term > term || (self.term == term && self.voted_for == Some(candidate));
        require_durable(is_durable, format_args!("the vote for {candidate} in term {term}"))
    }

    /// The leader of a later term may have truncated the log since the response was prepared.
    #[inline]
    fn require_entries(&self, term: Term, index: Index) -> PromiseResult {
        require_durable(self.term >= term, format_args!("term {term}"))?;
        require_durable(self.term > term || self.last_index >= index, format_args!("entry {index}"))
    }
}

impl DurableState<Raft> for OnDisk {
    #[inline]
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Term(term, voted_for) => (self.term, self.voted_for) = (*term, *voted_for),
            Record::Entry(index, _) => self.last_index = *index,
            Record::Snapshot(snapshot) => self.last_index = self.last_index.max(snapshot.last.index),
            Record::NewGeneration(_) => (self.term, self.voted_for, self.last_index) = (0, None, 0),
        }
    }

    #[inline]
    fn check_message(&self, _: &Options, from: NodeId, to: NodeId, message: &Message) -> PromiseResult {
        self.check(from, to, message)
    }

    #[inline]
    fn note_incoming(&mut self, _: &Options, message: &Message) {
        self.note(message);
    }
}

/// What the sender of a message claims about its leadership.
#[inline]
pub fn claim_of(message: &Message) -> Option<LeaderClaim> {
    match *message {
        Message::Append(_, Append { term, .. }) | Message::InstallSnapshot(Chunk { term, .. }) | Message::TimeoutNow { term } => {
            Some(LeaderClaim::LeaderOf(term.into()))
        }
        _ => None,
    }
}

pub(super) struct Claims;

impl LeaderActions<Raft> for Claims {
    #[inline]
    fn claim_of_message(_: &Options, message: &Message) -> Option<LeaderClaim> {
        claim_of(message)
    }

    /// A former leader may answer a command, once it has applied it. A read that bypasses the log needs the latest leader.
    fn claim_of_reply(options: &Options, reply: &Reply<'_, Raft>) -> Option<LeaderClaim> {
        let is_read = !reply.request.may_change_state() && !matches!(reply.request, Request::Change(_));
        let voters_min = options.voters_min.min(options.initial_members.voters.len());
        // Single-server changes remove the servers that lost their disks, up to half of all, before they add the replacements.
        let fewest_voters = if options.membership == Membership::SingleServer { voters_min.div_ceil(2) } else { voters_min };
        match options.read_mode {
            _ if !is_read => None,
            ReadMode::Log => None,
            ReadMode::Lease => Some(LeaderClaim::LatestLeader),
            ReadMode::ReadIndex => Some(LeaderClaim::ConfirmedBy(fewest_voters as u32 / 2)),
        }
    }
}
