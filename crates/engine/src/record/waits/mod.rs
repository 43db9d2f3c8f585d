//! The wait graph of a traced run: for each handler, what it waited for, and on behalf of which operations. The bills of
//! `docs/latency.md` are paths in this graph. Unlike a trace, it has no contents, and it splits a delivery into its queues.
//!
//! A new kind of wait is a variant of [`Delay`], and a step that `WaitRecorder` adds.

mod clients;
mod holds;
mod messages;
mod recorder;

use crate::protocol::wait_causes::Delay;
pub use holds::{begin_wait, end_wait, name_timeout, start_timeout};
pub(crate) use recorder::WaitRecorder;

use crate::base::collections::{ChunkMap, ChunkSet, HashMap};
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::link::DropCause;
use crate::base::time::Time;

/// An index into [`WaitGraph::steps`].
pub type StepId = u32;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum MessageName {
    /// An index into the protocol's kinds of message.
    Protocol(u16),
    Request,
    Response,
}

/// What is delayed, or awaited.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Awaited {
    Nothing,
    Message {
        name: MessageName,
        from: NodeId,
        to: NodeId,
    },
    Timer(u8),
    /// An index into [`WaitGraph::timeout_names`].
    Timeout(u32),
    ForcedWrite,
    /// `loss` is set if a request or response of the attempt was lost.
    Answer {
        from: NodeId,
        loss: Option<DropCause>,
    },
}

/// The operations for which a step works. A message has those that its fields name, and a forced write those whose handlers
/// appended its records. Other steps inherit them.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Owners {
    start: u32,
    count: u32,
    /// Whether they were inherited through a timer, which their handler may merely have reset.
    pub are_uncertain: bool,
}

/// The end of a wait, which began at the step `previous`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Step {
    pub at: Time,
    pub node: NodeId,
    /// Less than the step's own id, except for step 0, the start of the run.
    pub previous: StepId,
    pub delay: Delay,
    pub awaited: Awaited,
    pub owners: Owners,
    /// Whether the node's code runs. The ids of such steps are in order of time.
    pub is_handler: bool,
}

/// No hash map is iterated.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct WaitGraph {
    pub steps: Vec<Step>,
    /// Each range of [`Owners`] is sorted.
    owners: Vec<OpId>,
    /// The last step of each invoked operation.
    pub ends: HashMap<OpId, StepId>,
    /// The handlers that worked for an operation in progress.
    pub visits: HashMap<(OpId, NodeId), Vec<StepId>>,
    /// When a node first sent a message of some kind that names the operation.
    pub first_sends: HashMap<(OpId, NodeId, MessageName), StepId>,
    /// The kinds of which some message named several operations in progress.
    pub batched_kinds: ChunkSet<MessageName>,
    /// The handlers in which a replica gained an update. `None` stands for any change of its digest, and for a crash.
    pub gains: HashMap<(Option<UpdateId>, NodeId), Vec<StepId>>,
    pub gains_by_time: ChunkSet<(Time, Option<UpdateId>, StepId)>,
    /// The handlers that stated a fact, with its kind.
    pub facts: Vec<(StepId, usize)>,
    pub timeout_names: Vec<&'static str>,
    /// The requests for forced writes whose records had piled up during the preceding write.
    pub grouped_writes: ChunkSet<StepId>,
    /// When each message between replicas was lost, and a step of it, in order of time.
    pub losses: Vec<(Time, StepId)>,
    /// The start and the end of each pause.
    pub pauses: ChunkMap<NodeId, Vec<(Time, Time)>>,
}

impl WaitGraph {
    /// About 2 GB. A longer run has no graph.
    pub const STEPS_MAX: usize = 1 << 25;

    pub fn step(&self, id: StepId) -> &Step {
        &self.steps[id as usize]
    }

    /// In ascending order.
    pub fn operations(&self, owners: Owners) -> &[OpId] {
        &self.owners[owners.start as usize..][..owners.count as usize]
    }

    fn add_owners(&mut self, mut operations: Vec<OpId>) -> Owners {
        operations.sort_unstable();
        operations.dedup();
        let owners = Owners { start: self.owners.len() as u32, count: operations.len() as u32, are_uncertain: false };
        self.owners.append(&mut operations);
        owners
    }
}
