//! The options and planted mistakes of `outbox`.

use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;
use std::ops::Range;

pub(super) const DATABASE: NodeId = NodeId(0);

#[derive(Clone, Debug, Options)]
#[options(finalize = count_nodes)]
pub(super) struct Settings {
    /// How events reach the consumers. These are the nodes from 2 on, which take the keys in turn.
    #[option(default = Delivery::Webhook, when = custom("at least three nodes", |scope| scope.job.setup.nodes > 2))]
    pub delivery: Delivery,
    /// The wait before the next fetch from the outbox. After a full batch there is none.
    #[option(default = "100ms")]
    pub batch_window: Nanos,
    /// The largest number of events that are fetched for a consumer, and marked together once it has acknowledged them all.
    #[option(default = 100, range = 1..=1_048_576)]
    pub batch_size: u32,
    /// The largest number of events in one request to a consumer.
    #[option(default = 100, range = 1..=1_048_576, when = above("batch-size", 1))]
    pub request_size: u32,
    /// The number of unacknowledged requests to a consumer. With more than 1, events may arrive out of order.
    #[option(default = 1, range = 1..=1_048_576, when = split_batches())]
    pub max_in_flight: u32,
    /// Whether a consumer drops an event whose idempotency key it has logged.
    #[option(default = true)]
    pub deduplicate: bool,
    /// The time from drawing an event's id to the commit. The transaction locks its entity meanwhile.
    #[option(default = uniform("100us", "2ms"))]
    pub transaction_time: RandomDuration,
    /// How long the relay waits for an answer before it repeats its requests.
    #[option(default = "250ms", tunes = ResendInterval)]
    pub resend: Nanos,
    /// When the database puts all past events into the outbox again, or 0s for never.
    #[option(default = "0s", range = "0s"..="1000h")]
    pub replay_at: Nanos,
    #[option(computed, default = 0)]
    pub node_count: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Delivery {
    /// The relay pushes events to each consumer.
    Webhook,
    /// Each consumer fetches and marks its events itself, and node 1 is idle.
    Polling,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The service commits, and then publishes the event separately from a queue in memory, which a crash loses.
    #[variant(caught_by = "at-least-once")]
    #[exempt(search = "is judged after the run")]
    DualWrite,
    /// The service publishes the event separately before it commits, and a crash then rolls the transaction back.
    #[variant(caught_by = "only-committed")]
    #[exempt(worlds = "needs long transactions", search = "is judged after the run")]
    PublishFirst,
    /// A fetch returns only ids above the highest marked one, although transactions do not commit in the order of their ids.
    #[variant(caught_by = "at-least-once")]
    #[exempt(worlds = "needs concurrent transactions for one consumer", search = "is judged after the run")]
    SequenceGap,
    /// The relay marks a batch before it delivers it.
    #[variant(caught_by = "at-least-once")]
    #[exempt(search = "is judged after the run")]
    MarkFirst,
    /// The relay sends all requests of a batch at once, whatever max-in-flight is.
    #[variant(caught_by = "entity-order")]
    #[exempt(worlds = "needs several requests for a batch", search = "is judged after the run")]
    ParallelRequests,
    /// A restarted consumer has forgotten the idempotency keys.
    #[variant(caught_by = "processed-once")]
    #[exempt(search = "is judged after the run")]
    VolatileInbox,
}

impl Settings {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// With fewer than three nodes, the last one has several roles.
    pub(super) fn consumers(&self) -> Range<u32> {
        2.min(self.node_count - 1)..self.node_count
    }

    pub(super) fn consumer_of(&self, key: u32) -> NodeId {
        NodeId(self.consumers().start + key % self.consumers().len() as u32)
    }

    pub(super) fn relay_of(&self, consumer: NodeId) -> NodeId {
        match self.delivery {
            Delivery::Webhook => NodeId(1.min(self.node_count - 1)),
            Delivery::Polling => consumer,
        }
    }

    /// The consumers whose events `node` fetches.
    pub(super) fn consumers_served_by(&self, node: NodeId) -> Range<u32> {
        match self.delivery {
            Delivery::Webhook if self.relay_of(node) == node => self.consumers(),
            Delivery::Polling if self.consumers().contains(&node.0) => node.0..node.0 + 1,
            _ => 0..0,
        }
    }
}

/// A planted mistake can also reorder the events of different batches, which `max-in-flight` then excuses.
fn split_batches() -> Condition {
    custom("request-size below batch-size", |scope| {
        scope.number("request-size") < scope.number("batch-size") || scope.job.variant != "right"
    })
}

fn count_nodes(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    settings.node_count = job.setup.nodes;
    Ok(())
}
