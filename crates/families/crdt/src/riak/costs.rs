//! What the counters may cost: a request goes once to each vnode of its key, and read repair and anti-entropy send only counters
//! that differ (DeCandia et al. 2007, §4.5, §4.7 and §5).

use super::message::{Call, Message, Record, Request};
use super::monitor::Fact;
use super::node::RiakNode;
use crate::types::{Origin, PnCounter, Tally};
use quorate::costs::{Budget, ForcedWrites};
use quorate::prelude::*;
use quorate_epidemic::costs::{RepeatAudit, RoundAudit, require, starts_handler};

pub(super) const CHECKS: CostChecks<RiakNode> = CostChecks::of::<Model>(&[
    (
        Cost::Messages,
        "a request goes once to each vnode of its key, and is answered once; repairs go only to vnodes whose counters differ",
    ),
    (Cost::Bytes, "anti-entropy lists only the keys that both nodes store"),
    (
        Cost::Syncs,
        "a node logs an increment once, and a counter only if it has news; records that arrive during a forced write share the next",
    ),
    (Cost::Retries, "a repeat waits for the next `interval`, and with `adaptive-resend` for a round trip"),
    (Cost::Idle, "a node starts one exchange of anti-entropy in each `interval`"),
    (Cost::Waits, "a repeat waits at most `interval`, or with `adaptive-resend` as long as the measured round trips justify"),
]);

pub(super) fn closed_form(run: &RunView<'_, RiakNode>, report: &Report) -> ClosedForm {
    let operations = &report.outcome.operations;
    let mut message_count = 0;
    for (operation, (request, _)) in operations.iter().zip(run.client_calls) {
        let (Request::Add { key, .. } | Request::Read(key)) = *request;
        let vnodes = run.options.preference_list(key);
        let is_answered = matches!(request, Request::Read(_)) || run.options.write_quorum > 1;
        message_count += (vnodes.len() - 1) * (1 + usize::from(is_answered)) + 2 * usize::from(!vnodes.contains(&operation.to));
    }
    ClosedForm::new("operation", message_count as f64 / operations.len() as f64, operations.len() as u64)
        .idle(&["summary"])
        .without(&["exchange"])
        .exceeded_because("read repair and anti-entropy also send the counters that differ; see `interval`")
}

#[derive(Default)]
struct Model {
    rounds: RoundAudit,
    forced_writes: ForcedWrites,
    nodes: ChunkMap<NodeId, Observed>,
    /// The message that the running handler has received.
    received: Option<(NodeId, Message)>,
    /// The recipients and keys of its repairs so far.
    repairs: ChunkSet<(NodeId, u32)>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    Forward(OpId),
    /// By key.
    Replicate(u32),
    /// By key.
    Read(u32),
    Answer(Call),
}

/// A node since its last start.
#[derive(Default)]
struct Observed {
    budget: Budget<(NodeId, Purpose)>,
    unanswered: ChunkMap<NodeId, RepeatAudit<Call>>,
    /// The digest of the counter with which each vnode has answered each read.
    read_digests: ChunkMap<(u32, NodeId), u64>,
    logged_requests: ChunkSet<OpId>,
    /// The durable entries of each key's counter.
    tallies: ChunkMap<(u32, Origin), Tally>,
}

impl Observed {
    fn grant_to_vnodes(&mut self, step: &Step<'_, RiakNode>, key: u32, purpose: Purpose) {
        for vnode in step.options.preference_list(key).into_iter().filter(|vnode| *vnode != step.node) {
            self.budget.grant((vnode, purpose), 1);
        }
    }

    fn note_request(&mut self, step: &Step<'_, RiakNode>, id: OpId, request: Request) {
        match request {
            Request::Read(key) => self.grant_to_vnodes(step, key, Purpose::Read(key)),
            Request::Add { key, .. } if step.options.stores(step.node, key) => {
                self.grant_to_vnodes(step, key, Purpose::Replicate(key));
            }
            Request::Add { key, .. } => self.budget.grant((step.options.forward_target(id, key), Purpose::Forward(id)), 1),
        }
    }

    fn note_message(&mut self, step: &Step<'_, RiakNode>, from: NodeId, message: &Message) {
        if let Some(call) = call_of(message) {
            self.budget.grant((from, Purpose::Answer(call)), 1);
        }
        if let Some(call) = message.answered_call() {
            self.unanswered.entry(from).or_default().close(call..=call);
        }
        match message {
            Message::Forward { key, .. } => self.grant_to_vnodes(step, *key, Purpose::Replicate(*key)),
            Message::GetReply { read_number, counter } => {
                _ = self.read_digests.insert((*read_number, from), counter.wire_digest())
            }
            _ => {}
        }
    }

    fn is_news(&mut self, record: &Record) -> bool {
        match record {
            Record::Increment { request_id, .. } => self.logged_requests.insert(*request_id),
            Record::Merged(key, counter) => counter
                .tallies()
                .any(|(actor, tally)| self.tallies.get(&(*key, actor)).is_none_or(|known| known.join(tally) != *known)),
            Record::Generation(_) => true,
        }
    }
}

fn call_of(message: &Message) -> Option<Call> {
    match *message {
        Message::Forward { request_id, .. } => Some(Call::Forward(request_id)),
        Message::Store(_, _, request_id) => request_id.map(Call::Store),
        Message::Get { read_number, .. } => Some(Call::Get(read_number)),
        _ => None,
    }
}

impl Model {
    fn judge_message(&mut self, step: &Step<'_, RiakNode>, to: NodeId, message: &Message, audit: &mut Audit) {
        let interval = step.options.anti_entropy_interval;
        if let Message::Digests(digests) = message {
            let is_shared = digests.iter().all(|(key, _)| step.options.stores(to, *key));
            audit.judge(Cost::Bytes, require(is_shared, format_args!("{to} does not store all these keys")));
            return self.rounds.judge_contact(step, to, 1, interval, audit);
        }
        if let Some(call) = call_of(message) {
            let unanswered = self.nodes.entry(step.node).or_default().unanswered.entry(to).or_default();
            if self.rounds.is_in_round() {
                unanswered.judge_lateness(step, call, interval, "interval", audit);
                return unanswered.judge_repeat(step, call, interval, audit);
            }
            unanswered.open(call, step.at);
        }
        audit.judge(Cost::Messages, self.check_need(step, to, message));
    }

    fn check_need(&mut self, step: &Step<'_, RiakNode>, to: NodeId, message: &Message) -> Result<(), String> {
        let node = self.nodes.entry(step.node).or_default();
        let mut check_repair = |key: u32, counter: &PnCounter, their_digest: Option<u64>| {
            require(step.options.stores(to, key), format_args!("{to} does not store that key"))?;
            require(
                their_digest != Some(counter.wire_digest()) && self.repairs.insert((to, key)),
                format_args!("{to} has that counter"),
            )
        };
        let purpose = match (message, &self.received) {
            (Message::Store(key, counter, None), Some((_, Message::GetReply { read_number, .. }))) => {
                let their_digest =
                    node.read_digests.remove(&(*read_number, to)).ok_or("no answer to this read awaits a repair")?;
                return check_repair(*key, counter, Some(their_digest));
            }
            (Message::Store(key, counter, None), Some((from, Message::Exchange(_, theirs)))) if *from == to => {
                return check_repair(*key, counter, Some(theirs.wire_digest()));
            }
            (Message::Exchange(key, counter), Some((from, Message::Digests(theirs)))) if *from == to => {
                let index = theirs.binary_search_by_key(key, |(key, _)| *key).ok();
                return check_repair(*key, counter, index.map(|index| theirs[index].1));
            }
            (Message::StaleGeneration(_), Some((_, Message::Forward { request_id, .. }))) => {
                Purpose::Answer(Call::Forward(*request_id))
            }
            (Message::Store(_, _, Some(_)), _) if step.options.write_quorum == 1 => {
                return Err("w = 1 needs no acknowledgement".to_string());
            }
            (Message::Store(key, ..), _) => Purpose::Replicate(*key),
            (Message::Forward { request_id, .. }, _) => Purpose::Forward(*request_id),
            (Message::Get { key, .. }, _) => Purpose::Read(*key),
            _ => Purpose::Answer(message.answered_call().ok_or("no message of that peer calls for it")?),
        };
        node.budget.spend((to, purpose), 1, 0, "such messages")
    }
}

impl CostModel<RiakNode> for Model {
    fn observe(&mut self, step: &Step<'_, RiakNode>, event: CostEvent<'_, RiakNode>, audit: &mut Audit) {
        self.rounds.observe(step, event, step.options.anti_entropy_interval, audit);
        self.forced_writes.observe(step, event, true, audit);
        if starts_handler(event) {
            self.received = None;
            self.repairs.clear();
        }
        let node = self.nodes.entry(step.node).or_default();
        match event {
            CostEvent::Request(id, request) => node.note_request(step, id, *request),
            CostEvent::Received(from, message) => {
                node.note_message(step, from, message);
                self.received = Some((from, message.clone()));
            }
            CostEvent::Sent(to, message) => self.judge_message(step, to, message, audit),
            CostEvent::Appended(record) => audit.judge(Cost::Syncs, require(node.is_news(record), "its log has all of that")),
            CostEvent::Fact(Fact::Incremented { key, actor, tally, .. }) => _ = node.tallies.insert((*key, *actor), *tally),
            CostEvent::Fact(Fact::Merged { key, changed_entries }) => {
                node.tallies.extend(changed_entries.iter().map(|(actor, tally)| ((*key, *actor), *tally)));
            }
            CostEvent::Restart => *node = Observed::default(),
            _ => {}
        }
    }
}
