//! The parts that `cache` and `tao` share: one level of a cache, the database behind it, the delivery of invalidations, and the
//! checks and metrics of a run.

pub(crate) mod audit;
pub(crate) mod database;
pub(crate) mod deadlines;
pub(crate) mod eviction;
pub(crate) mod feed;
pub(crate) mod invalidations;
pub(crate) mod level;
pub(crate) mod metrics;
pub(crate) mod observer;

use quorate::objects::register::{Request, Response};
use quorate::prelude::*;

/// The state of a key. Each write raises the version by one; the default stands for a key that was never written.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(crate) struct Row {
    #[wire(value)]
    pub value: Option<u64>,
    pub version: u32,
}

/// A client's write. The database recognises a repeated write by its operation.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Write {
    pub key: u32,
    #[wire(value)]
    pub value: u64,
    pub operation: OpId,
}

/// The database's answer to a write.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Receipt {
    /// The version of the key at the time of the answer.
    pub version: u32,
    /// Whether that version holds the written value. A repeated write may have been overwritten since.
    pub is_current: bool,
}

impl Receipt {
    /// The row that a cache may keep after `write`.
    pub(crate) fn row(self, write: Write) -> Option<Row> {
        self.is_current.then_some(Row { value: Some(write.value), version: self.version })
    }
}

/// The parts that a node can run, in the order in which a read passes them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub(crate) enum Tier {
    /// The cache that answers clients: level 1, or a follower of TAO.
    Front,
    /// The cache that the front caches share: level 2, or a leader of TAO.
    Shared,
    Database,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(crate) enum Event {
    /// A write became durable in the database that owns its key.
    #[story("committed {value} as version {version} of key {key}")]
    Committed { key: u32, value: u64, version: u32 },
    /// The node answered a read, from its cache or after a miss.
    #[story(skip)]
    Served { operation: OpId, source: Tier },
    /// A cache refused a fetched value, because a newer one was written in the meantime.
    #[fact(not_stored)]
    #[story("refused the stale version {version} of key {key}")]
    FillRefused { key: u32, version: u32 },
    /// The node gave up a fetch after its last retry.
    #[fact(not_stored)]
    #[story("gave up fetching key {key}")]
    FetchFailed { key: u32 },
}

/// A node of `cache` or `tao`.
pub(crate) trait CachingActor:
    Actor<Request = Request, Response = Response, Record = database::Record, Fact = Event>
{
}

impl<A: Actor<Request = Request, Response = Response, Record = database::Record, Fact = Event>> CachingActor for A {}

pub(crate) fn answer_read<A: CachingActor>(ctx: &mut Context<'_, A>, operation: OpId, value: Option<u64>, source: Tier) {
    ctx.fact(Event::Served { operation, source });
    ctx.reply(operation, Response::Value(value));
}
