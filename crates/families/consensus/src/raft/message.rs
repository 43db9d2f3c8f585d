//! The messages (Raft paper, figures 2 and 13; Ongaro's thesis, §3.10, §9.6), disk records and timers of Raft. A server's
//! *generation* identifies its disk: a node that loses its disk returns as a new server with a higher generation.

use super::config::Configuration;
use super::log::{Entries, Entry, Index, Position, Term};
use quorate::machine::Machine;
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::datum::Datum;
use quorate_engine::wire::FieldVisitor;
use quorate_engine::{NodeId, SharedContent, Sink, Wire};
use std::collections::BTreeSet;

/// A message between servers. Reports count a message under the first `#[kind]` whose field pattern matches.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// A candidate asks for a vote.
    #[kind("request-vote", is_pre_vote: false)]
    #[kind("pre-vote")]
    RequestVote {
        /// The candidate's term; for a pre-vote, the term that it would start.
        term: Term,
        /// The candidate's last entry: `lastLogIndex` and `lastLogTerm`.
        last: Position,
        #[wire(skip)]
        is_pre_vote: bool,
        /// Set during a leadership transfer. Voters may then grant their vote even while they still hear from the leader.
        is_transfer: bool,
    },
    /// The response to `RequestVote`.
    Vote(Vote),
    /// AppendEntries, which also serves as the heartbeat.
    #[kind("append", 0: AppendReason::New)]
    #[kind("append-again", retry, 0: AppendReason::Retry)]
    #[kind("heartbeat", heartbeat)]
    Append(#[wire(skip)] AppendReason, Append),
    /// The response to `Append`.
    #[kind("appended", is_heartbeat: false)]
    #[kind("heartbeat-answer", heartbeat)]
    AppendResponse {
        term: Term,
        result: AppendResult,
        #[wire(skip)]
        is_heartbeat: bool,
        /// The [`Append::round`] that this answers.
        round: u64,
        /// The follower's generation.
        generation: u64,
    },
    #[kind(recovery)]
    InstallSnapshot(Chunk),
    #[kind("installed", recovery)]
    InstallSnapshotResponse(ChunkResponse),
    /// The leader asks the receiver to start an election at once (thesis §3.10).
    TimeoutNow { term: Term },
    /// Tells a candidate that it is not a member of the sender's configuration.
    Removed {
        /// The index of the entry that holds the sender's configuration.
        configuration_index: Index,
        /// The sender's commit index.
        commit: Index,
        /// The voters of the sender's configuration. The candidate also requests their votes, in case they know a newer one.
        voters: BTreeSet<NodeId>,
    },
}

/// The response to RequestVote (figure 2).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Vote {
    /// The voter's term; for a granted pre-vote, the term in the request.
    pub term: Term,
    /// The voter's generation.
    pub generation: u64,
    pub is_granted: bool,
    pub is_pre_vote: bool,
    /// The current leader, if the voter refuses because it still hears from a leader.
    pub leader: Option<NodeId>,
}

/// AppendEntries (figure 2).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Append {
    pub term: Term,
    /// `prevLogIndex` and `prevLogTerm`.
    pub previous: Position,
    /// Empty for a heartbeat.
    pub entries: SharedContent<Entries>,
    /// `leaderCommit`.
    pub commit: Index,
    /// The number of the leader's latest heartbeat broadcast. A response proves that the follower still recognised the leader
    /// after that broadcast began (thesis §6.4).
    pub round: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AppendReason {
    New,
    /// A retransmission after a suspected loss, or a probe for the index at which a follower's log matches.
    Retry,
    /// An append without entries, which shows that the leader is alive.
    Heartbeat,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum AppendResult {
    /// The follower's log matches the leader's and is durable up to this index.
    Matches(Index),
    /// The follower lacks the entry at `prevLogIndex`. The hint lets the leader back up by whole terms (§5.3).
    Conflicts {
        /// The index of the entry that the follower lacks.
        missing: Index,
        /// The follower's last entry before `missing` whose term is at most `prevLogTerm`.
        hint: Position,
    },
}

/// One chunk of a snapshot: InstallSnapshot (figure 13).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Chunk {
    pub term: Term,
    /// The whole snapshot, shared in memory. The simulated message size includes only `length` bytes.
    pub snapshot: SharedContent<Snapshot>,
    /// The offset of this chunk, in bytes.
    pub offset: u64,
    /// The size of this chunk, in bytes.
    pub length: u64,
    pub is_last: bool,
    /// See [`Append::round`].
    pub round: u64,
}

/// The response to InstallSnapshot (figure 13).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct ChunkResponse {
    pub term: Term,
    /// The index of the snapshot's last entry.
    pub last: Index,
    /// Bytes of the snapshot received so far.
    pub bytes: u64,
    /// The [`Chunk::round`] that this answers.
    pub round: u64,
    /// The follower's generation.
    pub generation: u64,
}

/// A snapshot, which replaces the log up to its last entry (§7).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Snapshot {
    /// The last entry that the snapshot includes.
    pub last: Position,
    /// The configuration as of that entry.
    pub configuration: Configuration,
    /// The index of the entry that holds the configuration.
    pub configuration_index: Index,
    /// The state machine after the last entry.
    pub machine: Machine,
}

/// Records on disk: changes to the persistent state of figure 2.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Record {
    /// `currentTerm` and `votedFor`.
    Term(Term, Option<NodeId>),
    /// `log[index]`. Replaces all entries from this index on.
    Entry(Index, SharedContent<Entry>),
    /// Replaces the log up to the snapshot's last entry, or the whole log if the log does not contain that entry.
    Snapshot(SharedContent<Snapshot>),
    /// Invalidates all earlier records: the disk was replaced or is corrupt, so the node is a new server with this generation.
    NewGeneration(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Fires when the server has not heard from a leader for a randomized election timeout.
    Election,
    /// Fires after the minimum election timeout without leader contact. The server may then vote for other candidates.
    LeaderSilence,
    /// Makes the leader send heartbeats.
    Heartbeat,
    /// Makes the leader check that it has heard from a majority.
    QuorumCheck,
    /// Makes the leader abort a leadership transfer that has timed out.
    Transfer,
}

impl Wire for Vote {
    /// Packs `is_granted`, `is_pre_vote` and the presence of `leader` into one byte.
    fn encode(&self, sink: &mut impl Sink) {
        let Vote { term, generation, is_granted, is_pre_vote, leader } = self;
        sink.u64(*term);
        sink.u64(*generation);
        sink.u8(u8::from(*is_granted) | u8::from(*is_pre_vote) << 1 | u8::from(leader.is_some()) << 2);
        leader.iter().for_each(|leader| leader.encode(sink));
    }

    /// Only tables see the fields. Listing them for liars would change the runs of existing seeds.
    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.datum(&|| {
            Datum::Record(vec![
                ("term", Datum::Integer(self.term.into())),
                ("generation", Datum::Integer(self.generation.into())),
                ("is_granted", Datum::Bool(self.is_granted)),
                ("is_pre_vote", Datum::Bool(self.is_pre_vote)),
                ("leader", self.leader.map_or(Datum::Null, |leader| Datum::Integer(leader.0.into()))),
            ])
        });
    }
}

impl Wire for Chunk {
    /// Only this chunk's bytes count towards the message size.
    fn encode(&self, sink: &mut impl Sink) {
        sink.u64(self.term);
        self.snapshot.last.encode(sink);
        sink.u64(self.offset);
        self.is_last.encode(sink);
        sink.u64(self.round);
        sink.add_size_and_digest(self.length, self.snapshot.digest() ^ self.offset);
    }
}

impl Wire for Record {
    /// Encodes an entry's content. Encoding the [`SharedContent`] wrapper would write only its cached digest.
    fn encode(&self, sink: &mut impl Sink) {
        match self {
            Record::Term(term, voted_for) => (0u8, (term, voted_for)).encode(sink),
            Record::Entry(index, entry) => (1u8, (index, &**entry)).encode(sink),
            Record::Snapshot(snapshot) => (2u8, snapshot).encode(sink),
            Record::NewGeneration(generation) => (3u8, generation).encode(sink),
        }
    }
}
