//! The messages of the chatty protocol, in which a coordinator sends the items of a job to a worker. An [`Item`] also serves as
//! the worker's log record.

use quorate::prelude::*;
use quorate_engine::SharedContent;

/// Identifies an item across retries, so that the worker can deduplicate.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct ItemId {
    /// The id of the job, which is the id of the client's operation.
    pub job: OpId,
    /// The index of the item in its job.
    pub index: u32,
}

/// A unit of work. A client's request (a job) consists of several items.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Item {
    pub id: ItemId,
    pub key: u32,
    /// The amount that the item adds to the sum under the key.
    pub amount: u32,
}

/// The eight messages exchanged per item, in order. Coordinator and worker alternate, starting with the coordinator.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub enum Step {
    /// "Will you process an item?"
    Offer,
    /// "Yes."
    Ready,
    /// "Here is the item." The only step that carries a payload; see [`Message::Item`].
    SendItem,
    /// "I have received it."
    Received,
    /// "Tell me when you are done."
    AwaitDone,
    /// "I am done."
    Done,
    /// "Commit the item."
    Commit,
    /// "The item is committed."
    Committed,
}

impl Step {
    /// The worker's reply to this step. A step that is itself a reply maps to itself.
    pub fn expected_reply(self) -> Step {
        match self {
            Step::Offer | Step::Ready => Step::Ready,
            Step::SendItem | Step::Received => Step::Received,
            Step::AwaitDone | Step::Done => Step::Done,
            Step::Commit | Step::Committed => Step::Committed,
        }
    }

    /// The coordinator's next step after the reply to this step. `None` after the last step.
    pub fn next_request(self) -> Option<Step> {
        match self {
            Step::Offer | Step::Ready => Some(Step::SendItem),
            Step::SendItem | Step::Received => Some(Step::AwaitDone),
            Step::AwaitDone | Step::Done => Some(Step::Commit),
            Step::Commit | Step::Committed => None,
        }
    }
}

/// In all variants, `is_retry` is true for retransmissions and for the replies to them.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// Any step except [`Step::SendItem`].
    Step { step: Step, id: ItemId, is_retry: bool },
    /// [`Step::SendItem`], with the item.
    Item { item: Item, is_retry: bool },
    /// The worker has lost the item in a crash, so the coordinator must start again from the first step.
    UnknownItem(ItemId),
    /// All items of a job.
    Batch { items: SharedContent<Vec<Item>>, is_retry: bool },
    /// All items of this job are processed.
    BatchDone(OpId),
}

/// The timer that retransmits a coordinator's unanswered messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Resend;

// Positions in `KINDS`. The eight steps come first, in the order of `Step`.
const BATCH_KIND: usize = 8;
const BATCH_DONE_KIND: usize = 9;
const RETRY_KIND: usize = 10;
const UNKNOWN_ITEM_KIND: usize = 11;

// Implemented by hand: retries of all variants share one kind, which the derive cannot express.
impl quorate_engine::Message for Message {
    const KINDS: &'static [MessageKind] = &[
        // The names under which reports count the eight steps, the two batch messages, all retries, and `UnknownItem`.
        MessageKind::protocol("process"),
        MessageKind::protocol("ok"),
        MessageKind::protocol("here"),
        MessageKind::protocol("got-it"),
        MessageKind::protocol("tell-when-done"),
        MessageKind::protocol("done"),
        MessageKind::protocol("commit"),
        MessageKind::protocol("committed"),
        MessageKind::protocol("batch"),
        MessageKind::protocol("batch-done"),
        MessageKind { name: "said-again", role: MessagePurpose::Retry },
        MessageKind { name: "lost", role: MessagePurpose::Recovery },
    ];

    /// The message's index in `KINDS`.
    fn kind(&self) -> usize {
        match self {
            Message::Step { is_retry: true, .. }
            | Message::Item { is_retry: true, .. }
            | Message::Batch { is_retry: true, .. } => RETRY_KIND,
            Message::Step { step, .. } => *step as usize,
            Message::Item { .. } => Step::SendItem as usize,
            Message::Batch { .. } => BATCH_KIND,
            Message::BatchDone(_) => BATCH_DONE_KIND,
            Message::UnknownItem(_) => UNKNOWN_ITEM_KIND,
        }
    }

    /// Returns a copy for a Byzantine node to send, with the item's amount raised by a random number in `1..=1024`.
    fn forge(&self, random: u64) -> Option<Message> {
        let Message::Item { mut item, is_retry } = *self else { return None };
        item.amount = item.amount.wrapping_add(1 + (random % 1024) as u32);
        Some(Message::Item { item, is_retry })
    }
}

/// The first byte is a tag: the step (0 to 7) for `Message::Step`, and 8 to 11 for the other variants.
impl Wire for Message {
    fn encode(&self, sink: &mut impl Sink) {
        match self {
            Message::Step { step, id, is_retry } => (step, (id, is_retry)).encode(sink),
            Message::Item { item, is_retry } => (8u8, (item, is_retry)).encode(sink),
            Message::UnknownItem(id) => (9u8, id).encode(sink),
            Message::Batch { items, is_retry } => (10u8, (items, is_retry)).encode(sink),
            Message::BatchDone(job) => (11u8, job).encode(sink),
        }
    }
}
