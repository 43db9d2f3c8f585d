//! What a leader may send to one follower: each entry once, unless the follower rejects it or stays silent (Raft paper, §5.3), and
//! a snapshot only in place of discarded entries (§7).

use crate::costs::{Judge, Snapshots};
use crate::raft::log::{Index, Position, Term};
use crate::raft::message::{Append, AppendResult, Chunk, ChunkResponse};
use crate::raft::options::Options;
use quorate::costs::Cost;
use quorate::retransmission::SMALL_TRANSFER_ENTRIES_MAX;
use quorate_engine::Time;
use std::collections::VecDeque;

#[derive(Default)]
pub(super) struct Follower {
    pub(super) matched: Index,
    /// The next append should follow this index.
    sent: Index,
    is_streaming: bool,
    /// The last index and the time of each unanswered append.
    in_flight: VecDeque<(Index, Time)>,
    /// From a rejection that the leader has not acted on yet.
    hint: Option<Position>,
    transfer: Option<Transfer>,
    heard_at: Time,
}

struct Transfer {
    last: Index,
    acked_bytes: u64,
    chunk_in_flight_since: Option<Time>,
}

impl Follower {
    /// The first probe follows the end of the log at the election.
    pub(super) fn new(last_index: Index) -> Follower {
        Follower { sent: last_index, ..Follower::default() }
    }

    pub(super) fn note_result(&mut self, result: AppendResult, now: Time) {
        self.heard_at = now;
        match result {
            AppendResult::Matches(index @ 1..) => self.note_match(index),
            AppendResult::Conflicts { missing, hint }
                if self.transfer.is_none() && (self.matched + 1..=self.sent).contains(&missing) =>
            {
                (self.is_streaming, self.hint, self.sent) = (false, Some(hint), self.matched);
                self.in_flight.clear();
            }
            _ => {}
        }
    }

    fn note_match(&mut self, index: Index) {
        self.matched = self.matched.max(index);
        if !self.is_streaming && self.transfer.as_ref().is_none_or(|transfer| transfer.last <= self.matched) {
            *self = Follower { matched: self.matched, is_streaming: true, heard_at: self.heard_at, ..Follower::default() };
        }
        self.sent = self.sent.max(self.matched);
        self.in_flight.drain(..self.in_flight.partition_point(|(last, _)| *last <= index));
    }

    pub(super) fn note_chunk_response(&mut self, response: &ChunkResponse, now: Time) {
        self.heard_at = now;
        if let Some(transfer) = self.transfer.as_mut().filter(|transfer| transfer.last == response.last)
            && response.bytes > std::mem::replace(&mut transfer.acked_bytes, response.bytes)
        {
            transfer.chunk_in_flight_since = None;
        }
    }

    /// The follower's log is known to match up to here. Only the leader of `term` has made entries of that term.
    fn known_upto(&self, term: Term) -> Index {
        self.hint.filter(|hint| hint.term == term).map_or(0, |hint| hint.index).max(self.matched)
    }

    /// `is_tick` says that the heartbeat timer has fired.
    pub(super) fn send_append(&mut self, append: &Append, is_tick: bool, options: &Options, judge: &mut Judge<'_>) {
        if let Some(transfer) = &self.transfer {
            self.note_match(transfer.last);
        }
        let (previous, count) = (append.previous.index, append.entries.0.len() as u64);
        let known = self.known_upto(append.term);
        judge.require(Cost::Bytes, previous >= known, format_args!("it knows that the recipient has entry {known}"));
        if let Some(hint) = self.hint.take() {
            judge.require(Cost::Messages, previous <= hint.index.max(known), "the recipient's hint rules out that position");
        }
        match self.in_flight.front() {
            Some(&(_, sent_at)) if previous < self.sent || !self.is_streaming => {
                judge.require(Cost::Messages, is_tick, "those entries are on their way");
                let is_affordable = count <= SMALL_TRANSFER_ENTRIES_MAX || self.heard_at >= sent_at;
                judge.require(Cost::Retries, is_affordable, "no later answer shows that so many entries were lost");
                if self.is_streaming {
                    judge.require_wait(Cost::Retries, sent_at, options.heartbeat_interval, "the last copy");
                }
                self.in_flight.clear();
            }
            _ => judge.require(Cost::Bytes, previous >= self.sent, "the recipient has rejected no later position"),
        }
        judge.require(Cost::Messages, count > 0 || !self.is_streaming, "it has no entries, and the logs are known to match");
        self.sent = if self.is_streaming { previous + count } else { previous };
        self.in_flight.push_back((previous + count, judge.now));
        judge.at_most(Cost::Messages, self.in_flight.len() as u64, options.pipeline_max as u64, "appends in flight");
    }

    pub(super) fn send_chunk(&mut self, chunk: &Chunk, is_tick: bool, snapshots: Snapshots, judge: &mut Judge<'_>) {
        let last = chunk.snapshot.last.index;
        match &self.transfer {
            None => snapshots.send(self.known_upto(chunk.term).max(if is_tick { 0 } else { self.sent }), judge),
            Some(transfer) => {
                let is_due = transfer.chunk_in_flight_since.is_none_or(|sent_at| is_tick && self.heard_at >= sent_at);
                judge.require(Cost::Retries, is_due, "nothing shows that the last chunk has arrived or was lost");
                judge.require(
                    Cost::Bytes,
                    last != transfer.last || chunk.offset >= transfer.acked_bytes,
                    "the recipient has those bytes",
                );
            }
        }
        self.is_streaming = false;
        self.transfer = Some(Transfer { last, acked_bytes: chunk.offset, chunk_in_flight_since: Some(judge.now) });
    }

    /// Whether the pipeline has room for entries that have not been sent.
    pub(super) fn is_kept_waiting(&self, last_index: Index, options: &Options) -> bool {
        self.is_streaming && self.sent < last_index && self.in_flight.len() < options.pipeline_max
    }
}
