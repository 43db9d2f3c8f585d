//! What a handler asks for, as the worker lists it. The codes are those of `context.py`.

use crate::agreement::Compared;
use crate::marshal;
use crate::message::{Content, NodeMessage};
use crate::objects::{Offer, Response};
use crate::timers::Payload;
use crate::value::Value;
use quorate_engine::time::Nanos;
use quorate_engine::{NodeId, OpId};
use quorate_harness::problems::Step;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WaitStep {
    Start,
    Finish,
    Cancel,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Effect {
    Out(Outgoing),
    SetTimer(Payload, Nanos, Nanos),
    CancelTimer(Payload),
    /// Appends a record. With the flag, it is forced to disk, and all that the node sends later waits for that.
    Append(Content, bool),
    Sync,
    /// Forces the log to disk, and then sends a message. Nothing else waits for that.
    SendWhenDurable(Outgoing),
    Halt,
    /// The index of the fact, its fields, and its term.
    Fact(usize, Content, u64),
    Observe(usize, f64),
    /// The index of the metric, and the key of the wait.
    Wait(WaitStep, usize, Payload),
    /// The replicated state is new. `None` if the node keeps none.
    State(Option<Compared>),
    /// The replicated state is a set, which has gained the first of these sets and lost the second.
    Changed(Compared, Compared),
    Applied(Vec<OpId>),
    /// A search does not cover this.
    LeftOut(String),
    /// The handler has taken a choice with this bound from the draws that came with the event.
    Chose(u64),
    /// The handler waits for an answer, so this is the last effect of its frame.
    Ask(Question),
    /// During a search: the id of the node's state after the handler.
    Became(u32),
    /// An index into [`crate::class::Class::monitored`], and the evidence.
    Violated(usize, String),
    /// After a run, one for each eventual property: the evidence against it, if any.
    Eventually(Option<String>),
    /// The eventual property with this index has begun or ceased to hold.
    Holds(usize, bool),
    Raised(String),
    /// The run has no result, for this reason.
    Refused(String),
    /// The answer to a request that is no event.
    Answer(Value),
}

/// What leaves a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Outgoing {
    Send(NodeId, NodeMessage),
    Resend(NodeId, NodeMessage),
    CancelSend(NodeId, NodeMessage),
    Broadcast(NodeMessage),
    Multicast(Vec<NodeId>, NodeMessage),
    Reply(OpId, Response),
    Refuse(OpId),
    Redirect(OpId, NodeId),
    /// A step counts only once it would survive a crash, so it waits for the disk as a message does.
    Step(Step),
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Question {
    Choose(u64),
    Fraction,
    /// A fraction, of which a search needs to try only these numerators.
    Among(Vec<u64>),
    Clocks,
    Inputs,
    /// Whether the debugger may open.
    Terminal,
}

/// `None` if the worker has sent a value that is no data.
pub(crate) fn read(frame: &[u8], offer: Offer) -> Option<Vec<Effect>> {
    marshal::read_tuples(frame, |fields| read_effect(fields, offer))
}

fn read_effect(fields: &[Value], offer: Offer) -> Option<Effect> {
    let small = |value: &Value| u32::try_from(value.as_number()?).ok();
    let index = |value: &Value| small(value).map(|index| index as usize);
    let (node, operation) = (|value: &Value| small(value).map(NodeId), |value: &Value| small(value).map(OpId));
    let unpack = |value: &Value| if let Value::Bytes(bytes) = value { marshal::read(bytes) } else { None };
    let uncounted = |value: &Value| if let Value::Bytes(bytes) = value { Content::read(bytes) } else { None };
    let content = |value: &Value| match value.as_items() {
        Some([packed, count]) => Some(uncounted(packed)?.with_client_values(count.as_number()?)),
        _ => uncounted(value),
    };
    let message = |kind: &Value, value: &Value| Some(NodeMessage { kind: index(kind)?, content: content(value)? });
    let normalised = |packed: &Value| {
        unpack(packed).map(|mut value| {
            value.normalise();
            value
        })
    };
    let compared = |form: &Value, packed: &Value| {
        let value = normalised(packed)?;
        Some(Compared { form: if *form == Value::None { value.form_digest() } else { normalised(form)?.form_digest() }, value })
    };
    let timer = |timer: &Value| match timer.as_items() {
        Some([key, value]) => Some(Payload { key: normalised(key)?.digest(), value: unpack(value)? }),
        _ => Some(Payload { key: timer.digest(), value: timer.clone() }),
    };
    let step = |step| Effect::Out(Outgoing::Step(step));
    let (code, fields) = fields.split_first()?;
    Some(match (code.as_number()?, fields) {
        (0, [to, kind, value]) => Effect::Out(Outgoing::Send(node(to)?, message(kind, value)?)),
        (1, [kind, value]) => Effect::Out(Outgoing::Broadcast(message(kind, value)?)),
        (2, [to, kind, value]) => {
            Effect::Out(Outgoing::Multicast(to.as_items()?.iter().map(node).collect::<Option<_>>()?, message(kind, value)?))
        }
        (3, [id, request, answer]) => Effect::Out(Outgoing::Reply(operation(id)?, offer.response(&request.as_text()?, answer)?)),
        (4, [id]) => Effect::Out(Outgoing::Refuse(operation(id)?)),
        (5, [id, to]) => Effect::Out(Outgoing::Redirect(operation(id)?, node(to)?)),
        (6, [value, low, high]) => Effect::SetTimer(timer(value)?, low.as_number()?, high.as_number()?),
        (7, [value]) => Effect::CancelTimer(timer(value)?),
        (8, [record, Value::Bool(is_saved)]) => Effect::Append(content(record)?, *is_saved),
        (9, []) => Effect::Sync,
        (9, [to, kind, value]) => Effect::SendWhenDurable(Outgoing::Send(node(to)?, message(kind, value)?)),
        (10, []) => Effect::Halt,
        (11, [fact, fields, term]) => Effect::Fact(index(fact)?, content(fields)?, term.as_number()?),
        (12, [metric, Value::Float(bits)]) => Effect::Observe(index(metric)?, f64::from_bits(*bits)),
        (13, [Value::None]) => Effect::State(None),
        (13, [form, state]) => Effect::State(Some(compared(form, state)?)),
        (14, ids) => Effect::Applied(ids.iter().map(operation).collect::<Option<_>>()?),
        (15, [bound]) => Effect::Chose(bound.as_number()?),
        (16, [bound]) => Effect::Ask(Question::Choose(bound.as_number()?)),
        (17, []) => Effect::Ask(Question::Fraction),
        (17, tried) => Effect::Ask(Question::Among(tried.iter().map(Value::as_number).collect::<Option<_>>()?)),
        (18, []) => Effect::Ask(Question::Clocks),
        (19, [state]) => Effect::Became(small(state)?),
        (20, [property, evidence]) => Effect::Violated(index(property)?, evidence.as_text()?),
        (21, [evidence]) => Effect::Raised(evidence.as_text()?),
        (22, [reason]) => Effect::Refused(reason.as_text()?),
        (23, [answer]) => Effect::Answer(unpack(answer)?),
        (24, [evidence]) => Effect::Eventually(evidence.as_text()),
        (25, [property, Value::Bool(holds)]) => Effect::Holds(index(property)?, *holds),
        (26, [to, kind, value]) => Effect::Out(Outgoing::Resend(node(to)?, message(kind, value)?)),
        (27, [gained_form, gained, lost_form, lost]) => {
            Effect::Changed(compared(gained_form, gained)?, compared(lost_form, lost)?)
        }
        (28, [gap]) => Effect::LeftOut(gap.as_text()?),
        (29, []) => Effect::Ask(Question::Inputs),
        (30, []) => Effect::Ask(Question::Terminal),
        (31, [metric, key]) => Effect::Wait(WaitStep::Start, index(metric)?, timer(key)?),
        (32, [metric, key]) => Effect::Wait(WaitStep::Finish, index(metric)?, timer(key)?),
        (33, [metric, key]) => Effect::Wait(WaitStep::Cancel, index(metric)?, timer(key)?),
        (34, [key, value]) => step(Step::Decided { key: small(key)?, value: value.as_number()? }),
        (35, [id, Value::Bool(yes)]) => step(Step::Voted { transaction: id.as_number()?, yes: *yes }),
        (36, [id, Value::Bool(commit)]) => step(Step::Ended { transaction: id.as_number()?, commit: *commit }),
        (37, [position, message]) => step(Step::Delivered { position: position.as_number()?, message: message.as_number()? }),
        (38, [to, kind, value]) => Effect::Out(Outgoing::CancelSend(node(to)?, message(kind, value)?)),
        _ => return None,
    })
}

impl Effect {
    /// The words that follow "the handler".
    pub(crate) fn describe(&self) -> String {
        match self {
            Effect::Out(Outgoing::CancelSend(to, message)) => format!("withdraws {message:?} for {to}"),
            Effect::Out(Outgoing::Send(to, message) | Outgoing::Resend(to, message)) => format!("sends {message:?} to {to}"),
            Effect::Out(Outgoing::Broadcast(message)) => format!("broadcasts {message:?}"),
            Effect::Out(Outgoing::Multicast(to, message)) => format!("sends {message:?} to {to:?}"),
            Effect::Out(Outgoing::Reply(operation, response)) => format!("answers {response:?} to operation {}", operation.0),
            Effect::SetTimer(timer, low, high) if low == high => format!("sets the timer {:?} to {low} ns", timer.value),
            Effect::Changed(gained, lost) => format!("adds {:?} to the state, and removes {:?}", gained.value, lost.value),
            Effect::Append(record, _) => format!("appends {record:?}"),
            Effect::Fact(_, fact, _) => format!("states {fact:?}"),
            Effect::Observe(_, value) => format!("observes {value}"),
            Effect::State(Some(state)) => format!("leaves the state {:?}", state.value),
            Effect::Chose(bound) | Effect::Ask(Question::Choose(bound)) => format!("chooses among {bound}"),
            Effect::Violated(_, evidence) | Effect::Raised(evidence) => {
                format!("fails ({})", evidence.lines().next().unwrap_or(""))
            }
            other => format!("asks for {other:?}"),
        }
    }
}
