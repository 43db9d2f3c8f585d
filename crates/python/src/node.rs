//! The actor that stands for an instance of the class. It passes each event to the worker, and applies the handler's effects.

use crate::abort::Abort;
use crate::description::Change;
use crate::effects::{Effect, Outgoing, Question, WaitStep};
use crate::elements::{Elements, Sighting};
use crate::facts::{Invariants, NodeFact};
use crate::log::Log;
use crate::message::{Content, NodeMessage};
use crate::objects::{Request, Response};
use crate::session::{Body, Command, Notice, Shared};
use crate::timers::{Payload, SLOTS, Slot, Timers};
use crate::value::{Collection, Value};
use quorate_engine::actor::UpdateGuarantee;
use quorate_engine::state::{Datum, State};
use quorate_engine::time::SECOND;
use quorate_engine::trace::{list_briefly, list_entries_briefly};
use quorate_engine::{Actor, Context, FactKind, MessageKind, Metric, NodeId, OpId, StateSummary};
use quorate_harness::hosted::intern;
use std::hash::{Hash, Hasher};

pub(crate) type Ctx<'a> = Context<'a, Node>;

/// The engine would find a loop of messages without delay only after minutes.
const OWN_MESSAGES_MAX: u64 = 50_000;

/// The draws that travel with an event, so that most choices need no question.
const DRAWS_AHEAD: usize = 6;

/// `Context::draw_fraction` chooses among this many.
const FRACTIONS: f64 = (1u64 << f64::MANTISSA_DIGITS) as f64;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Node {
    /// `None` until the node starts.
    instance: Option<Instance>,
    /// The digest of the replicated state.
    digest: Option<u64>,
    log: Log,
    timers: Timers,
}

/// The id of an object in the worker. In a run, a handler changes the object. In a search, it makes another, and equal objects
/// have one id.
struct Instance {
    id: u32,
    session: Shared,
}

impl Instance {
    fn new(session: &Shared) -> Instance {
        let id = if session.is_search() { 0 } else { session.state_count.replace(session.state_count.get() + 1) };
        Instance { id, session: session.clone() }
    }

    /// Calls a method that only looks at the object.
    fn inspect(&self, command: Command) -> Option<Value> {
        if self.session.has_failed() {
            return None;
        }
        match self.session.command(command, self.id, &Value::None).pop()? {
            Effect::Answer(answer) => Some(answer),
            failure => self.session.refuse(&self.session.violation_of(&failure)?.evidence.replace('\n', "; ")),
        }
    }
}

impl Clone for Instance {
    fn clone(&self) -> Instance {
        if self.session.is_search() {
            return Instance { id: self.id, session: self.session.clone() };
        }
        let copy = Instance::new(&self.session);
        if !self.session.has_failed() {
            let effects = self.session.command(Command::Copy, self.id, &Value::Int(copy.id.into()));
            if effects.last() == Some(&Effect::Ask(Question::Inputs)) {
                Abort::NeedsInputs.raise();
            }
        }
        copy
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        if !self.session.is_search() {
            self.session.notify(Notice::Dropped, self.id, Value::None);
        }
    }
}

impl PartialEq for Instance {
    fn eq(&self, other: &Instance) -> bool {
        self.id == other.id
    }
}

impl Eq for Instance {}

impl Hash for Instance {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.id.hash(hasher);
    }
}

#[derive(Clone, Copy)]
struct MetricName(&'static str);

impl Metric for MetricName {
    fn name(self) -> &'static str {
        self.0
    }
}

impl Node {
    fn handle(&mut self, ctx: &mut Ctx<'_>, event: Command, handler: &'static str, argument: &Value, body: Body<'_>) {
        let session = ctx.options();
        let Some(instance) = self.instance.as_ref().filter(|_| !session.has_failed()) else { return };
        let (previous_time, ..) = session.event.replace((ctx.true_time(), ctx.node(), handler));
        let is_own = event == Command::Message && *argument == Value::Int(ctx.node().0.into());
        // A loop with a timer ends as a storm, which names the timer.
        let is_same_loop = previous_time == ctx.true_time() && event != Command::Timer;
        let own_count = if is_same_loop { session.own_message_count.get() + u64::from(is_own) } else { 0 };
        session.own_message_count.set(own_count);
        if own_count > OWN_MESSAGES_MAX + SLOTS as u64 * u64::from(ctx.nodes()) && !session.is_search() {
            session.refuse("time stands still: messages of a node to itself follow each other without end");
        }
        update_neighbours(ctx);
        let mut effects = session.request(event, instance.id, ctx.node(), &inputs(ctx), argument, body);
        let mut seen_count = 0;
        loop {
            for effect in &effects[seen_count..] {
                if let Effect::Chose(bound) = effect {
                    ctx.choose(*bound);
                }
            }
            seen_count = effects.len();
            let answer = match effects.last() {
                Some(Effect::Ask(Question::Choose(bound))) => ctx.choose(*bound),
                Some(Effect::Ask(Question::Fraction)) => (ctx.draw_fraction() * FRACTIONS) as u64,
                Some(Effect::Ask(Question::Among(tried))) => ctx.draw_numerator(tried),
                Some(Effect::Ask(Question::Clocks)) => Abort::ReadsClocks.raise(),
                _ => break,
            };
            effects.pop();
            seen_count -= 1;
            effects.extend(session.answer(answer, &inputs(ctx)));
        }
        if effects.last().is_some_and(|effect| session.is_fatal(effect)) {
            effects.drain(..effects.len() - 1);
        }
        // The state comes first: a reply acknowledges only the updates that are known by then.
        let first_of_state = effects.iter().position(|effect| {
            matches!(
                effect,
                Effect::State(_) | Effect::Changed(..) | Effect::Applied(_) | Effect::Became(_) | Effect::Violated(..)
            )
        });
        let count = effects.len();
        effects.rotate_left(first_of_state.unwrap_or(count));
        let is_first_start = event == Command::Start && ctx.restarts() == 0;
        effects.into_iter().for_each(|effect| self.apply(ctx, effect, is_first_start));
        self.log.commit(ctx);
    }

    fn publish(&mut self, ctx: &mut Ctx<'_>, digest: u64) {
        if self.digest.replace(digest) != Some(digest) {
            ctx.report_digest(digest);
        }
    }

    fn apply(&mut self, ctx: &mut Ctx<'_>, effect: Effect, is_first_start: bool) {
        let session = ctx.options();
        let class = session.class;
        match effect {
            Effect::Out(outgoing) => {
                if let Outgoing::Reply(operation, _) | Outgoing::Refuse(operation) = outgoing {
                    session.updates.borrow_mut().last_answered = Some(operation);
                }
                self.log.send(ctx, outgoing);
            }
            Effect::SetTimer(timer, low, high) => self.timers.set(ctx, timer, low, high),
            Effect::CancelTimer(timer) => self.timers.cancel(ctx, &timer),
            Effect::Append(record, is_saved) => self.log.append(ctx, record, is_saved),
            Effect::Sync => self.log.sync(ctx),
            Effect::SendWhenDurable(outgoing) => self.log.send_when_durable(ctx, outgoing),
            Effect::Halt => ctx.halt(),
            Effect::Fact(kind, fields, term) => {
                let fact = &class.description.facts[kind];
                let term = (fact.leadership == Some(Change::Begins)).then_some(term);
                ctx.fact(NodeFact::Stated {
                    kind,
                    story: &fact.story,
                    fields,
                    term,
                    steps_down: fact.leadership == Some(Change::Ends),
                });
            }
            Effect::Observe(index, value) => {
                let metric = &class.observed[index][0];
                ctx.observe(MetricName(metric.name), if metric.unit() == "s" { value * SECOND as f64 } else { value });
            }
            Effect::Wait(step, index, Payload { key, .. }) => {
                let metric = MetricName(class.observed[index][0].name);
                match step {
                    WaitStep::Start => ctx.start_wait(metric, key),
                    WaitStep::Finish => ctx.finish_wait(metric, key),
                    WaitStep::Cancel => ctx.cancel_wait(metric, key),
                }
            }
            Effect::State(Some(state)) => {
                let node = ctx.node();
                follow_elements(ctx, |elements| elements.replace(node, &state.value));
                self.publish(ctx, session.agreement.borrow_mut().replace(node, state));
            }
            Effect::Changed(gained, lost) => {
                follow_elements(ctx, |elements| elements.add(&gained.value));
                self.publish(ctx, session.agreement.borrow_mut().change(ctx.node(), &gained, &lost));
            }
            Effect::LeftOut(gap) => session.supervisor.iter().for_each(|supervisor| supervisor.0.leave_out(&gap)),
            Effect::State(None) => {
                self.digest = None;
                ctx.exclude_from_convergence();
            }
            Effect::Applied(operations) => operations.into_iter().for_each(|operation| report_update(ctx, operation)),
            Effect::Became(state) => {
                let previous = self.instance.as_mut().map(|instance| std::mem::replace(&mut instance.id, state));
                if previous != Some(state) && !class.description.invariants.is_empty() {
                    ctx.fact(NodeFact::Became { state, is_checked: !is_first_start });
                }
            }
            Effect::Holds(index, holds) => session.property_changes.borrow_mut().push((ctx.true_time(), index, holds)),
            Effect::Violated(..) | Effect::Raised(_) => {
                let is_last = session.is_fatal(&effect);
                session.violation_of(&effect).into_iter().for_each(|violation| ctx.fact(NodeFact::Failed { violation, is_last }));
            }
            Effect::Chose(_) | Effect::Ask(_) | Effect::Refused(_) | Effect::Answer(_) | Effect::Eventually(_) => {}
        }
    }
}

fn follow_elements(ctx: &mut Ctx<'_>, change: impl FnOnce(&mut Elements) -> Vec<Sighting>) {
    let session = ctx.options();
    if !session.class.description.tracks_updates && !session.is_search() {
        let sightings = change(&mut session.elements.borrow_mut());
        sightings.into_iter().for_each(|(operation, replaced)| ctx.report_sighting(operation, replaced));
    }
}

fn report_update(ctx: &mut Ctx<'_>, operation: OpId) {
    let update = ctx.options().updates.borrow_mut().of(operation, ctx.node());
    ctx.report_accepted(operation, update);
}

/// The number of restarts and the length of the inbox; unless a search ignores them, the clocks; and unless a script decides them, the next draws.
fn inputs(ctx: &mut Ctx<'_>) -> Value {
    let mode = ctx.options().mode.get();
    let mut bytes = Vec::with_capacity(8 * (3 + DRAWS_AHEAD));
    bytes.extend_from_slice(&ctx.restarts().to_le_bytes());
    bytes.extend_from_slice(&ctx.inbox_len().to_le_bytes());
    if !mode.is_search || mode.has_clocks {
        bytes.extend_from_slice(&ctx.wall_clock().to_le_bytes());
        bytes.extend_from_slice(&ctx.monotonic_clock().to_le_bytes());
    }
    ctx.upcoming_draws::<DRAWS_AHEAD>().iter().flatten().for_each(|draw| bytes.extend_from_slice(&draw.to_le_bytes()));
    Value::Bytes(bytes)
}

/// Tells the worker the node's neighbours, if they have changed.
fn update_neighbours(ctx: &Ctx<'_>) {
    let (session, node, neighbours) = (ctx.options(), ctx.node(), ctx.neighbours());
    let mut known = session.neighbours.borrow_mut();
    if neighbours.len() == ctx.others().len() {
        if known.remove(&node).is_some() {
            session.notify(Notice::Neighbours, node.0, Value::None);
        }
    } else if known.get(&node).is_none_or(|known| !known.iter().copied().eq(neighbours.iter())) {
        known.insert(node, neighbours.iter().collect());
        session.notify(Notice::Neighbours, node.0, Value::tuple(neighbours.iter().map(|node| Value::Int(node.0.into()))));
    }
}

impl Actor for Node {
    type Options = Shared;
    type Message = NodeMessage;
    type Timer = Slot;
    type Record = Content;
    type Fact = NodeFact;
    type Request = Request;
    type Response = Response;
    type Monitor = Invariants;

    fn new(_: NodeId, _: u32, _: &Shared) -> Node {
        Node { instance: None, digest: None, log: Log::default(), timers: Timers::default() }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Content]) {
        (self.instance, self.log) = (Some(Instance::new(ctx.options())), Log::recovered(records.len() as u64));
        self.timers = Timers::default();
        ctx.options().elements.borrow_mut().forget(ctx.node());
        let records = Value::Items(Collection::List, records.iter().map(|record| record.value().clone()).collect());
        let handler =
            if ctx.restarts() > 0 && ctx.options().class.description.has_log { "on_start or on_recover" } else { "on_start" };
        let given = ctx.initial_state().map(|state| Datum::map(state.iter().map(|(name, value)| (name, value.clone()))));
        self.handle(ctx, Command::Start, handler, &crate::state::to_python(&given.into()), Body::Tree(&records));
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: NodeMessage) {
        self.handle(ctx, Command::Message, "on_message", &Value::Int(from.0.into()), Body::Packed(&message.content.packed));
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, slot: Slot) {
        if let Some(timer) = self.timers.fire(ctx, slot) {
            self.handle(ctx, Command::Timer, "on_timer", &Value::None, Body::Tree(&timer));
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.log.synced(ctx, upto);
        if ctx.options().class.description.wants_synced {
            self.handle(ctx, Command::Synced, "on_synced", &Value::number(upto), Body::Tree(&Value::None));
        }
        self.log.commit(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        let (session, is_update) = (ctx.options(), request.is_update());
        let description = session.class.description;
        // The time until the states agree counts from the last update.
        let is_assumed = is_update && description.has_state && !description.tracks_updates && !session.is_search();
        if is_assumed {
            report_update(ctx, operation);
        }
        let previous_digest = self.digest;
        session.elements.borrow_mut().request = is_assumed.then_some(operation);
        self.handle(ctx, Command::Request, "on_request", &Value::Bool(is_update), Body::Tree(&request.to_python(operation)));
        session.elements.borrow_mut().request = None;
        if is_assumed {
            session.updates.borrow_mut().note_assumed(operation, self.digest != previous_digest);
        }
    }

    fn replica_digest(&self) -> Option<u64> {
        self.digest
    }

    fn update_guarantee(session: &Shared) -> UpdateGuarantee {
        if session.class.description.tracks_updates { UpdateGuarantee::All } else { UpdateGuarantee::Nothing }
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }

    fn summary(&self) -> StateSummary {
        let instance = self.instance.as_ref().filter(|instance| instance.session.class.description.has_summary);
        let Some(Value::Dict(entries)) = instance.and_then(|instance| instance.inspect(Command::Summary)) else {
            return StateSummary::default();
        };
        let name = |value: &Value| value.as_text().map(|text| intern(&text));
        let role = entries.iter().find_map(|(_, value)| name(value)).unwrap_or_default();
        let summary = StateSummary::new(role, entries.iter().filter_map(|(key, value)| name(key).zip(value.as_number())));
        StateSummary { is_highlighted: role == "leader", ..summary }
    }

    fn describe_state(&self, _: &Shared) -> Option<String> {
        let mut state = self.instance.as_ref()?.inspect(Command::State)?;
        state.normalise();
        let text = |value: &Value| format!("{value:?}");
        Some(match &state {
            Value::Dict(entries) => list_entries_briefly(entries.iter().map(|(key, value)| (text(key), text(value)))),
            Value::Items(collection, items) if collection.is_set() => format!("{{{}}}", list_briefly(items.iter().map(text))),
            Value::Items(Collection::List, items) => format!("[{}]", list_briefly(items.iter().map(text))),
            other => text(other),
        })
    }

    fn declared_state(&self, session: &Shared) -> State {
        let variables = session.class.protocol.state;
        let values =
            self.instance.as_ref().filter(|_| !variables.is_empty()).and_then(|instance| instance.inspect(Command::Variables));
        values.map(|values| crate::state::from_python(variables, values)).unwrap_or_default()
    }

    fn private_fields(&self, _: &Shared) -> Option<String> {
        self.instance.as_ref()?.inspect(Command::Fields)?.as_text()
    }

    fn timer_name(session: &Shared, node: NodeId, index: usize) -> String {
        session.timers.borrow().armed(node, index)
    }

    fn reads_clocks(session: &Shared) -> bool {
        session.mode.get().has_clocks
    }

    fn message_kinds(session: &Shared) -> &'static [MessageKind] {
        session.class.protocol.kinds
    }

    fn fact_kinds(session: &Shared) -> &'static [FactKind] {
        session.class.protocol.facts
    }

    fn monitored_properties(session: &Shared) -> Vec<&'static str> {
        session.class.searched.clone()
    }

    fn new_monitor(session: &Shared) -> Invariants {
        Invariants::new(session)
    }
}
