//! The messages, records, timers and facts of `sharded-store`.

use quorate::machine::{Access, Request, Response};
use quorate::prelude::*;

/// One router's attempt at an operation. Of two attempts that want the same lock, the lesser may wait.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub(crate) struct Attempt {
    pub(super) operation: OpId,
    pub(super) router: NodeId,
    pub(super) number: u64,
}

/// Matches an answer with its request.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct CallId {
    pub(super) slot: u32,
    pub(super) attempt: Attempt,
    /// The number of redirects so far, by which the router ignores a duplicated one.
    pub(super) hop: u32,
}

/// The part of an operation that concerns one slot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct ShardCall {
    pub(super) request: Request,
    pub(super) id: CallId,
    /// Redis's ASKING. It names the epoch of the migration, because a late request may arrive during a later one.
    pub(super) asking: Option<u32>,
    pub(super) is_prepare: bool,
}

/// A migration of slots. Migrations run one at a time, in the order of their epochs, which start at 1.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Move {
    /// Ascending, half-open ranges of slots.
    pub(super) ranges: Vec<(u32, u32)>,
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) epoch: u32,
}

impl Move {
    pub(super) fn slots(&self) -> impl Iterator<Item = u32> {
        self.ranges.iter().flat_map(|(start, end)| *start..*end)
    }

    pub(super) fn contains(&self, slot: u32) -> bool {
        self.ranges.get(self.ranges.partition_point(|(_, end)| *end <= slot)).is_some_and(|(start, _)| *start <= slot)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(crate) struct Entry {
    #[wire(value)]
    pub(super) value: Option<u64>,
    /// The responses to the logged requests whose first key this is.
    pub(super) responses: ChunkMap<OpId, Response>,
}

/// A step of a migration, which the source repeats until the target acknowledges it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Step {
    Begin(Move),
    Keys(ChunkMap<u32, Entry>),
    HandOver,
}

/// The epoch of a migration, and the index of a step in it.
pub(super) type StepId = (u32, u32);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(crate) enum Message {
    #[kind("command")]
    #[kind("prepare", call: ShardCall { is_prepare: true, .. })]
    #[kind("asking", call: ShardCall { asking: Some(_), .. })]
    Call {
        call: ShardCall,
    },
    /// The response to the whole operation.
    Result {
        response: Response,
        id: CallId,
    },
    Moved {
        owner: NodeId,
        id: CallId,
    },
    Ask {
        target: NodeId,
        epoch: u32,
        id: CallId,
    },
    /// Asks the controller for the owner of a slot, since a shard that has left may never answer.
    #[kind(retry)]
    Locate(CallId),
    #[kind(retry)]
    Located {
        owner: NodeId,
        id: CallId,
    },
    /// A vote to commit, with the results of the part's reads.
    Prepared {
        #[wire(value)]
        values: Vec<Option<u64>>,
        id: CallId,
    },
    /// A vote to abort: an older transaction holds a lock.
    Conflict(Attempt),
    Commit {
        response: Response,
        attempt: Attempt,
    },
    Abort(Attempt),
    #[kind(retry)]
    Inquire(Attempt),
    Migrate(Move),
    #[kind("import-keys")]
    #[kind("begin-import", step: Step::Begin(_))]
    #[kind("hand-over", step: Step::HandOver)]
    Import {
        step: Step,
        id: StepId,
    },
    Imported(StepId),
    Migrated {
        epoch: u32,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Record {
    Shard(ShardRecord),
    /// A router's decision. An attempt without this record has aborted.
    Committed(Attempt, Response),
    Controller(ControllerRecord),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum ShardRecord {
    Executed(OpId, Request),
    Prepared(CallId, Request),
    /// The response of a transaction that has committed, or `None` if it has aborted.
    Resolved(Attempt, Option<Response>),
    Exported(StepId, Step),
    ExportAcknowledged,
    Imported(StepId, Step),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum ControllerRecord {
    Planned { operation: OpId, members: Vec<(u32, u32)>, moves: Vec<Move> },
    Finished,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(crate) enum Timer {
    Resend,
    Backoff,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(crate) enum Fact {
    /// The shard has begun to move slots to another.
    #[story("began to move slots to {to}")]
    Migrating { to: NodeId },
    /// The target of a migration has acknowledged a batch of keys.
    #[story(skip)]
    Exported { step: (u32, u32), key_count: u32 },
    /// The shard has become the owner of the slots that it imported.
    #[story("took over the slots from {from}")]
    TookOver { from: NodeId },
    /// The router has decided to commit a transaction across slots.
    #[fact(not_stored)]
    #[story("decided to commit")]
    Decided,
}

pub(super) fn key_of(access: &Access) -> u32 {
    let (Access::Read(key) | Access::Write(key, _)) = access;
    *key
}

pub(super) fn keys_of(request: &Request) -> Vec<u32> {
    match request {
        Request::Read(key) | Request::Write(key, _) | Request::Cas { key, .. } => vec![*key],
        Request::Transaction(accesses) => accesses.iter().map(key_of).collect(),
        _ => Vec::new(),
    }
}

/// The last value that a request writes to each key, if it takes effect.
pub(super) fn writes_of(request: &Request, response: Option<&Response>) -> ChunkMap<u32, u64> {
    let written = |access: &Access| if let Access::Write(key, value) = *access { Some((key, value)) } else { None };
    match (request, response) {
        (_, Some(Response::Held(_))) => ChunkMap::new(),
        (Request::Write(key, value) | Request::Cas { key, value, .. }, _) => [(*key, *value)].into(),
        (Request::Transaction(accesses), _) => accesses.iter().filter_map(written).collect(),
        _ => ChunkMap::new(),
    }
}
