//! Tells the messages of programs that say something new from those that repeat earlier ones, such as heartbeats and retries.

use super::{content, has_machines, is_service};
use crate::arrows::Arrow;
use crate::excerpt::handler_of;
use crate::words::json::Body;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::trace::{Trace, TraceEventKind};
use quorate_engine::{NodeId, OpId};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Novelty {
    /// The first message with this content and this fate from its sender to its receiver, since either one last started.
    New,
    /// Has the content and fate of the arrow with this index.
    Repeats(usize),
    /// A delivered reply that has only a `type`.
    Acknowledges,
    /// A packet that only maintains a connection, or by which servers get ready before the first fault.
    Upkeep,
    /// The delivered answer of a service, which counts as part of the request with this index.
    Answers(usize),
    /// A client's request, or the response to one.
    OfClient,
}

/// What is known about an arrow.
pub(crate) struct Message {
    pub(crate) novelty: Novelty,
    /// The fields of the body without ids and counters. For a request to a service, also those of the answer.
    pub(crate) gist: String,
    /// For a request to a service, the index of the answer's arrow.
    pub(crate) answer: Option<usize>,
    pub(crate) is_reply: bool,
    /// Whether the trace has only the beginning of the body.
    pub(crate) is_cut: bool,
}

/// Returns one entry for each arrow.
pub(crate) fn classify(trace: &Trace, arrows: &[Arrow]) -> Vec<Message> {
    let bodies: Vec<Body> =
        arrows.iter().map(|arrow| Body::parse(content(trace, &trace.events[original_send(trace, arrow)]))).collect();
    let counters = counters(trace, arrows, &bodies);
    let describe = |(arrow, body): (&Arrow, &Body)| {
        // The size of a binary packet says nothing about its meaning.
        let is_size = |name: &str| has_machines(trace) && name == "bytes";
        let fields = body.fields().filter(|(name, _)| !counters.contains(&(arrow.kind, *name)) && !is_size(name));
        let gist = fields.map(|(name, value)| format!("{name}={value};")).collect();
        Message { novelty: Novelty::New, gist, answer: None, is_reply: body.is_reply(), is_cut: body.is_cut }
    };
    let mut messages: Vec<Message> = arrows.iter().zip(&bodies).map(describe).collect();
    for (index, arrow) in arrows.iter().enumerate().filter(|(_, arrow)| is_service(trace, arrow.from) && arrow.loss.is_none()) {
        let sent = handler_of(trace, arrow.event).and_then(|receive| trace.events[receive].cause);
        if let Some(Ok(request)) = sent.map(|sent| arrows.binary_search_by_key(&(sent as usize), |arrow| arrow.event)) {
            let answer = format!("{}:{}", arrow.kind, messages[index].gist);
            messages[request].gist += &answer;
            (messages[request].answer, messages[index].novelty) = (Some(index), Novelty::Answers(request));
        }
    }
    let restarts = (0..).zip(&trace.events).filter(|(_, event)| event.kind == TraceEventKind::Restart);
    let restarts: ChunkSet<(NodeId, usize)> = restarts.map(|(index, event)| (event.node, index)).collect();
    // The first arrow of each link, content and fate, with its operation.
    let mut firsts: ChunkMap<_, (usize, Option<OpId>)> = ChunkMap::new();
    for (index, (arrow, message)) in arrows.iter().zip(&mut messages).enumerate() {
        if arrow.from.0.max(arrow.to.0) >= trace.nodes {
            message.novelty = Novelty::OfClient;
        } else if message.novelty != Novelty::New {
            continue;
        } else if has_machines(trace) && is_upkeep(trace, arrow) {
            message.novelty = Novelty::Upkeep;
        } else if message.is_reply && arrow.loss.is_none() && bodies[index].fields().next().is_none() {
            message.novelty = Novelty::Acknowledges;
        } else {
            let lives = [arrow.from, arrow.to].map(|node| restarts.range((node, 0)..(node, arrow.event)).next_back().copied());
            let key = (arrow.from, arrow.to, arrow.kind, arrow.loss.map(|cause| cause.name()), lives, message.gist.clone());
            let operation = trace.events[arrow.event].operation;
            match firsts.get(&key) {
                // The same request for another operation is no repetition. A heartbeat that directly follows a request only seems
                // to serve that operation.
                Some((first, earlier))
                    if operation.is_none() || operation == *earlier || earlier.is_none() && !is_service(trace, arrow.to) =>
                {
                    message.novelty = Novelty::Repeats(*first)
                }
                _ => drop(firsts.insert(key, (index, operation))),
            }
        }
    }
    messages
}

fn is_upkeep(trace: &Trace, arrow: &Arrow) -> bool {
    let is_early = trace.faults.first().is_none_or(|(at, _)| arrow.sent_at < *at);
    match trace.kinds[arrow.kind].name {
        "data" | "datagram" => is_early && arrow.loss.is_none() && trace.events[arrow.event].operation.is_none(),
        "syn" => arrow.loss.is_none(),
        "syn-ack" | "ack" | "probe" | "fin" | "reset" => true,
        _ => false,
    }
}

/// The index of the event that has the arrow's content.
pub(crate) fn original_send(trace: &Trace, arrow: &Arrow) -> usize {
    trace.events[arrow.event].cause.filter(|_| arrow.is_duplicate).map_or(arrow.event, |send| send as usize)
}

/// The fields, by kind of message, that take more values on one link than operations and faults could explain. They count
/// rounds or tell the time.
fn counters<'b>(trace: &Trace, arrows: &[Arrow], bodies: &'b [Body]) -> ChunkSet<(usize, &'b str)> {
    let mut values: ChunkMap<_, ChunkSet<&str>> = ChunkMap::new();
    for (arrow, body) in arrows.iter().zip(bodies).filter(|(arrow, _)| trace.events[arrow.event].operation.is_none()) {
        for (name, value) in body.fields() {
            values.entry((arrow.kind, name, arrow.from, arrow.to)).or_default().insert(value);
        }
    }
    let explained_count = trace.operations.len() + trace.faults.len() + 2;
    values.into_iter().filter(|(_, values)| values.len() > explained_count).map(|((kind, name, ..), _)| (kind, name)).collect()
}

/// Marks the new messages, and the answers to them, as those that had an effect.
pub(crate) fn mark_new_messages(trace: &Trace, arrows: &mut [Arrow]) {
    let messages = classify(trace, arrows);
    for (arrow, message) in arrows.iter_mut().zip(&messages) {
        let message = if let Novelty::Answers(request) = message.novelty { &messages[request] } else { message };
        arrow.had_effect = message.novelty == Novelty::New;
    }
}
