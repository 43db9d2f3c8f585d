//! Builds the clauses about the messages of real programs. A story tells each new message, lost or delivered, and only counts most
//! repetitions. Equal messages on several links share a sentence.

use super::{Clause, join_names};
use crate::arrows::Arrow;
use crate::describe::format_rounded_duration;
use crate::node_name;
use crate::program::novelty::{Message, Novelty, classify, original_send};
use crate::program::{content, is_service, note, typical_delay};
use crate::words::json::Body;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::link::DropCause;
use quorate_engine::time::{MILLISECOND, Nanos, format_duration};
use quorate_engine::trace::{Trace, TraceEventKind, TracedOperation};
use quorate_engine::{NodeId, Time};

const CONTENT_LENGTH_MAX: usize = 96;

/// A message is late if its delay exceeds a millisecond, and the median delay by this factor.
const LATE_FACTOR: Nanos = 3;

/// If a kind of message has more repetitions, they share one sentence.
const REPETITIONS_MAX: usize = 3;

/// A long story keeps this many sentences about lost messages, and as many about the messages of the named operations.
const KEPT_MAX: usize = 12;

pub(super) fn message_clauses(trace: &Trace, arrows: &[Arrow], named: &[&TracedOperation]) -> Vec<Clause> {
    let narrator = Narrator::new(trace, arrows);
    let operation_times = trace.operations.iter().flat_map(|operation| [Some(operation.invoked), operation.completed]).flatten();
    let mut milestones: Vec<Time> = operation_times.chain(trace.faults.iter().map(|(at, _)| *at)).collect();
    milestones.compact_sort();
    let (mut groups, mut repetitions) = (ChunkMap::<_, Vec<usize>>::new(), ChunkMap::<_, Vec<usize>>::new());
    let mut lost_again: ChunkMap<usize, Vec<usize>> = ChunkMap::new();
    for (index, (arrow, message)) in arrows.iter().zip(&narrator.messages).enumerate() {
        match message.novelty {
            _ if arrow.loss.is_none() && !narrator.receives.contains_key(&arrow.event) => {}
            Novelty::New => {
                // No sentence spans an operation's start or end or a fault, so that their order stays clear.
                let period = milestones.partition_point(|at| *at <= arrow.ended_at);
                let exchange = message.answer.map(|_| (arrow.to, trace.events[arrow.event].operation, narrator.note_on(index)));
                let key = (period, arrow.kind, &message.gist, arrow.loss.map(|cause| loss_phrase(trace, arrow, cause)), exchange);
                groups.entry(key).or_default().push(index);
            }
            Novelty::Repeats(first) if arrow.loss.is_some() => lost_again.entry(first).or_default().push(index),
            Novelty::Repeats(_) => repetitions.entry((arrow.kind, arrow.is_duplicate)).or_default().push(index),
            Novelty::Acknowledges | Novelty::Upkeep | Novelty::Answers(_) | Novelty::OfClient => {}
        }
    }
    let mut groups: Vec<Vec<usize>> = groups.into_values().flat_map(|group| split_by_sender(arrows, group)).collect();
    groups.compact_sort();
    let (mut clauses, mut kept_counts) = (Vec::new(), [0, 0]);
    for mut group in groups {
        group.compact_sort_by_key(|index| arrows[*index].ended_at);
        let arrow = &arrows[group[0]];
        let again: Vec<usize> = group.iter().filter_map(|index| lost_again.get(index)).flatten().copied().collect();
        let sentence = arrow.loss.map_or_else(|| narrator.delivery(&group), |cause| narrator.loss(&group, &again, cause));
        let is_named = named.iter().any(|operation| Some(operation.id) == trace.events[arrow.event].operation);
        let kept_count = &mut kept_counts[usize::from(arrow.loss.is_some())];
        let is_kept = (is_named || arrow.loss.is_some()) && *kept_count < KEPT_MAX;
        *kept_count += usize::from(is_kept);
        clauses.push(Clause { is_routine: !is_kept, ..narrator.clause(arrow, sentence) });
    }
    for repetitions in repetitions.values() {
        let told_count = if repetitions.len() <= REPETITIONS_MAX { repetitions.len() } else { 1 };
        let (told, counted) = repetitions.split_at(told_count);
        clauses.extend(told.iter().map(|index| narrator.clause(&arrows[*index], narrator.repetition(*index, counted))));
    }
    clauses
}

/// Gives each of two senders its own sentence. More senders share one, which does not say who sent to whom.
fn split_by_sender(arrows: &[Arrow], group: Vec<usize>) -> Vec<Vec<usize>> {
    let mut by_sender: ChunkMap<NodeId, Vec<usize>> = ChunkMap::new();
    group.iter().for_each(|index| by_sender.entry(arrows[*index].from).or_default().push(*index));
    if by_sender.len() == 2 { by_sender.into_values().collect() } else { vec![group] }
}

struct Narrator<'a> {
    trace: &'a Trace,
    arrows: &'a [Arrow],
    messages: Vec<Message>,
    /// Maps the event that sent a message to the event that received it.
    receives: ChunkMap<usize, usize>,
    /// The arrows of each sender, receiver and kind.
    series: ChunkMap<(NodeId, NodeId, usize), Vec<usize>>,
    late_threshold: Nanos,
}

impl<'a> Narrator<'a> {
    fn new(trace: &'a Trace, arrows: &'a [Arrow]) -> Narrator<'a> {
        let receives = trace.events.iter().enumerate().filter(|(_, event)| matches!(event.kind, TraceEventKind::Receive { .. }));
        let receives = receives.filter_map(|(index, event)| Some((event.cause? as usize, index))).collect();
        let mut series: ChunkMap<_, Vec<usize>> = ChunkMap::new();
        for (index, arrow) in arrows.iter().enumerate() {
            series.entry((arrow.from, arrow.to, arrow.kind)).or_default().push(index);
        }
        let late_threshold = typical_delay(trace, arrows).saturating_mul(LATE_FACTOR).max(MILLISECOND);
        Narrator { trace, arrows, messages: classify(trace, arrows), receives, series, late_threshold }
    }

    /// A routine clause at the time when the message was received or lost.
    fn clause(&self, arrow: &Arrow, sentence: String) -> Clause {
        let event = self.receives.get(&arrow.event).unwrap_or(&arrow.event);
        Clause { is_routine: true, ..Clause::standalone(arrow.ended_at, event + 1, sentence) }
    }

    fn names(&self, group: &[usize], ends: fn(&Arrow) -> Vec<NodeId>) -> (String, usize) {
        let nodes: ChunkSet<NodeId> = group.iter().flat_map(|index| ends(&self.arrows[*index])).collect();
        (join_names(nodes.iter().map(|node| node_name(self.trace, *node))), nodes.len())
    }

    /// The note about a service's answer to this request, which directly follows its receipt.
    fn note_on(&self, request: usize) -> Option<String> {
        let receive = *self.receives.get(&self.arrows[request].event)?;
        note(self.trace, self.trace.events.get(receive + 1).filter(|next| next.cause == Some(receive as u32))?)
    }

    fn delivery(&self, group: &[usize]) -> String {
        let (trace, arrow) = (self.trace, &self.arrows[group[0]]);
        let message = describe_message(trace, arrow);
        let (senders, sender_count) = self.names(group, |arrow| vec![arrow.from]);
        let (receivers, receiver_count) = self.names(group, |arrow| vec![arrow.to]);
        if let Some(answer) = self.messages[group[0]].answer.map(|answer| &self.arrows[answer]) {
            let mut sentence = format!("{receivers} answers {message} from {senders} with {}", describe_message(trace, answer));
            if [arrow, answer].iter().any(|arrow| arrow.ended_at.since(arrow.sent_at) > self.late_threshold) {
                let wait = format_rounded_duration(answer.ended_at.since(arrow.sent_at));
                sentence += &format!(", which arrives only {wait} after the request was sent");
            }
            sentence.extend(self.note_on(group[0]).map(|note| format!(". {} {note}", node_name(trace, arrow.from))));
            return sentence;
        }
        match (sender_count, receiver_count) {
            (1, 1) => format!("{receivers} receives {message} from {senders}{}", self.timing_remark(group[0])),
            (_, 1) => format!("{receivers} receives {message} from {senders}"),
            (1, _) => format!("{receivers} receive {message} from {senders}"),
            _ => format!("{} exchange {message}", self.names(group, |arrow| vec![arrow.from, arrow.to]).0),
        }
    }

    /// Says whether a delivered message is late, or overtakes the previous one of its kind on its link. May be empty.
    fn timing_remark(&self, index: usize) -> String {
        let arrow = &self.arrows[index];
        let series = &self.series[&(arrow.from, arrow.to, arrow.kind)];
        let mut earlier = series[..series.partition_point(|other| *other < index)].iter().map(|other| &self.arrows[*other]);
        let previous = earlier.rfind(|other| other.loss.is_none() && !other.is_duplicate);
        match arrow.ended_at.since(arrow.sent_at) {
            age if age > self.late_threshold => format!(", sent {} earlier", format_rounded_duration(age)),
            _ if previous.is_some_and(|previous| previous.ended_at > arrow.ended_at) => ", which overtakes an earlier one".into(),
            _ => String::new(),
        }
    }

    /// `again` has the later arrows that repeat those of the group and are lost too.
    fn loss(&self, group: &[usize], again: &[usize], cause: DropCause) -> String {
        let (trace, arrow) = (self.trace, &self.arrows[group[0]]);
        let (senders, sender_count) = self.names(group, |arrow| vec![arrow.from]);
        let (receivers, receiver_count) = self.names(group, |arrow| vec![arrow.to]);
        let route = match sender_count.min(receiver_count) {
            1 => format!("from {senders} to {receivers}"),
            _ => format!("between {}", self.names(group, |arrow| vec![arrow.from, arrow.to]).0),
        };
        let mut sentence =
            format!("The message {} {route} is {}", describe_message(trace, arrow), loss_phrase(trace, arrow, cause));
        if let Some(last) = again.iter().map(|index| self.arrows[*index].ended_at).max() {
            let repetitions =
                if again.len() == 1 { "is a repetition at".into() } else { format!("are {} repetitions until", again.len()) };
            sentence += &format!(", and so {repetitions} {}", format_time(last));
        }
        let is_complete = trace.omitted_events == 0 && trace.first_violation().is_none();
        if is_complete && group.iter().all(|index| self.is_abandoned(*index, again)) {
            let subject = if sender_count == 1 { format!("{senders} never sends it") } else { "It is never sent".to_string() };
            sentence += &format!(". {subject} again");
        }
        sentence
    }

    /// Whether the sender of a lost request never gets it through, and stops after the repetitions in `again`.
    fn is_abandoned(&self, lost: usize, again: &[usize]) -> bool {
        let (arrow, message) = (&self.arrows[lost], &self.messages[lost]);
        let is_other_attempt = |index: &usize| {
            let other = &self.messages[*index];
            let is_delivered_or_later = self.arrows[*index].loss.is_none() || *index > lost && !again.contains(index);
            is_delivered_or_later && (other.gist == message.gist || other.is_cut)
        };
        !message.is_reply
            && !is_service(self.trace, arrow.to)
            && !self.series[&(arrow.from, arrow.to, arrow.kind)].iter().any(is_other_attempt)
    }

    /// `counted` has the further repetitions of the kind, which the story leaves out.
    fn repetition(&self, index: usize, counted: &[usize]) -> String {
        let (trace, arrow) = (self.trace, &self.arrows[index]);
        let (from, to, message) = (node_name(trace, arrow.from), node_name(trace, arrow.to), describe_message(trace, arrow));
        // A repetition may differ in a counter, or in the part of its body that the trace lacks.
        let Message { novelty, answer, is_cut, .. } = self.messages[index];
        let is_same_text =
            !is_cut && matches!(novelty, Novelty::Repeats(first) if describe_message(trace, &self.arrows[first]) == message);
        let mut sentence = match answer {
            Some(answer) => {
                format!("{to} again answers {message} from {from} with {}", describe_message(trace, &self.arrows[answer]))
            }
            None if arrow.is_duplicate => format!("{to} receives {message} from {from} twice, because the network duplicates it"),
            None if is_same_text => format!("{to} receives {message} from {from} again"),
            None => format!("{to} receives another {message} from {from}"),
        };
        if let Some(last) = counted.iter().map(|index| self.arrows[*index].ended_at).max() {
            let (noun, kind) = (if arrow.is_duplicate { "duplicates" } else { "repetitions" }, trace.kinds[arrow.kind].name);
            sentence += &format!(" ({} more {noun} of {kind} until {} are left out)", counted.len(), format_time(last));
        }
        sentence
    }
}

/// Describes a message by its type and content: `gossip (messages 3, 4)`.
pub(super) fn describe_message(trace: &Trace, arrow: &Arrow) -> String {
    let body = Body::parse(content(trace, &trace.events[original_send(trace, arrow)]));
    let kind = if arrow.from.0 < trace.nodes { trace.kinds[arrow.kind].name } else { &body.kind };
    match body.describe(CONTENT_LENGTH_MAX) {
        fields if fields.is_empty() => kind.to_string(),
        fields => format!("{kind} ({fields})"),
    }
}

/// Says how a message was lost, in words that follow "is".
pub(super) fn loss_phrase(trace: &Trace, arrow: &Arrow, cause: DropCause) -> String {
    match cause {
        DropCause::Partition => "dropped by the partition".to_string(),
        // A request to a service ends with the node that sent it.
        DropCause::Down if is_service(trace, arrow.to) => format!("lost in the crash of {}", node_name(trace, arrow.from)),
        DropCause::Down => format!("lost, because {} is down", node_name(trace, arrow.to)),
        DropCause::NoRoute => "lost, because no link leads there".to_string(),
        DropCause::Queue | DropCause::Inbox => "dropped by a full queue".to_string(),
        DropCause::Loss | DropCause::Corrupt => "lost by the network".to_string(),
        DropCause::Reset => "lost in a reset of its connection".to_string(),
        DropCause::Cancelled => "withdrawn by its sender".to_string(),
    }
}

/// Formats a time as the margin of a story does.
fn format_time(at: Time) -> String {
    format_duration(at.0 / 1_000 * 1_000)
}
