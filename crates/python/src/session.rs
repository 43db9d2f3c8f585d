//! One run's or one search's conversation with a worker. The codes are those of `_worker.py`.

use crate::abort::Abort;
use crate::agreement::Agreement;
use crate::class::{Class, Import, LoadError, lock};
use crate::debugger;
use crate::effects::{self, Effect, Question};
use crate::elements::Elements;
use crate::own::Operations;
use crate::packed::Packed;
use crate::scenario_checks::ScenarioChecks;
use crate::timers::TimerNames;
use crate::value::{Collection, Value};
use crate::worker::{Access, Silence, Worker, frame_ending_with, frame_of};
use quorate_engine::collections::{ChunkMap, HashMap};
use quorate_engine::exploration::SupervisorRef;
use quorate_engine::time::{SECOND, format_duration};
use quorate_engine::{NodeId, OpId, PropertyViolation, Time, UpdateId};
use quorate_harness::hosted::PYTHON_CONDUCT;
use quorate_harness::job::Job;
use quorate_harness::options::{Field, OptionError, OptionValue, Options};
use std::cell::{Cell, OnceCell, RefCell};
use std::io::Write;
use std::ops::Deref;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// A second worker repeats this many requests of a class's first run, besides the starts of the nodes.
pub(crate) const COMPARED_REQUESTS: u64 = 2_000;

/// The evidence of a difference shows at most this many characters of an effect.
const SHOWN_CHARS_MAX: usize = 160;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Command {
    // The events.
    Message,
    Timer,
    Request,
    Synced,
    Start,
    // The others.
    Begin,
    End,
    Copy,
    State,
    Summary,
    Check,
    Variables,
    Fields,
    Leave,
}

/// The last item of a request.
#[derive(Clone, Copy)]
pub(crate) enum Body<'a> {
    Tree(&'a Value),
    Packed(&'a Packed),
}

/// News for the worker, which travels with the next request.
#[derive(Clone, Copy)]
pub(crate) enum Notice {
    Dropped,
    Crashed,
    Byzantine,
    Neighbours,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Mode {
    /// States are values with ids, and no handler changes one.
    pub(crate) is_search: bool,
    /// Whether a search includes the clocks.
    pub(crate) has_clocks: bool,
    /// Whether the worker looks at the globals after each handler, and not only after the run.
    pub(crate) watches_globals: bool,
    /// Whether the worker keeps the inputs of the nodes in a run, as it does in a search.
    pub(crate) keeps_inputs: bool,
    /// Whether the worker calls no invariant and no eventual property.
    pub(crate) ignores_properties: bool,
}

/// Takes the place of the session's own workers, at either end of an [`crate::embedded`] run.
pub(crate) struct Channel {
    /// Whether this is the first run of the class, which a second worker repeats.
    pub(crate) is_compared: bool,
    pub(crate) exchange: Exchange,
}

/// Returns the effects of a request's frame, or why the run needs an ordinary worker.
type Exchange = Box<dyn Fn(&[u8]) -> Result<Vec<Effect>, String>>;

/// The options of the actor.
#[derive(Clone)]
pub(crate) struct Shared(Rc<Session>);

pub(crate) struct Session {
    pub(crate) class: &'static Class,
    pub(crate) nodes: u32,
    pub(crate) mode: Cell<Mode>,
    /// The latest event, for error messages.
    pub(crate) event: Cell<(Time, NodeId, &'static str)>,
    pub(crate) agreement: RefCell<Agreement>,
    pub(crate) elements: RefCell<Elements>,
    pub(crate) timers: RefCell<TimerNames>,
    pub(crate) operations: Operations,
    pub(crate) checks: ScenarioChecks,
    pub(crate) supervisor: Option<SupervisorRef>,
    /// Held from the first prompt of the debugger to the end of the run.
    terminal: RefCell<Option<MutexGuard<'static, ()>>>,
    pub(crate) updates: RefCell<Updates>,
    /// For each node, the neighbours that the worker knows. Empty while all nodes have all others.
    pub(crate) neighbours: RefCell<ChunkMap<NodeId, Vec<NodeId>>>,
    pub(crate) state_count: Cell<u32>,
    /// The messages of nodes to themselves at the time of the latest event, since the last timer.
    pub(crate) own_message_count: Cell<u64>,
    /// When the eventual property with an index began or ceased to hold.
    pub(crate) property_changes: RefCell<Vec<(Time, usize, bool)>>,
    seed: u64,
    /// The options, the planted mistake, the roles and the region of each node.
    settings: [Value; 4],
    /// Whether the run only validates the scenario.
    is_trial: bool,
    pub(crate) access: Cell<Access>,
    pub(crate) channel: OnceCell<Channel>,
    link: RefCell<Link>,
    notices: RefCell<Vec<Value>>,
    /// A search meets the same event in the same state of a node many times.
    known_replies: RefCell<HashMap<Vec<u8>, Vec<Effect>>>,
}

/// The updates that the convergence check tracks.
#[derive(Default)]
pub(crate) struct Updates {
    pub(crate) by_operation: ChunkMap<OpId, UpdateId>,
    counts: ChunkMap<NodeId, u32>,
    pub(crate) last_answered: Option<OpId>,
    /// What `on_request` did with the updates of a class that does not say when it applies them.
    has_applied: bool,
    has_only_answered: bool,
    has_deferred: bool,
}

impl Updates {
    /// Notes what `on_request` has just done with an update that is assumed to be in the state from now on.
    pub(crate) fn note_assumed(&mut self, operation: OpId, has_changed_state: bool) {
        match (has_changed_state, self.last_answered == Some(operation)) {
            (true, _) => self.has_applied = true,
            (false, true) => self.has_only_answered = true,
            (false, false) => self.has_deferred = true,
        }
    }

    /// Whether that assumption was wrong. Some updates may rightly change nothing, but hardly all.
    pub(crate) fn are_unseen(&self) -> bool {
        self.has_deferred || (self.has_only_answered && !self.has_applied)
    }

    /// The update of an operation. It belongs to the first node that applies it.
    pub(crate) fn of(&mut self, operation: OpId, node: NodeId) -> UpdateId {
        *self.by_operation.entry(operation).or_insert_with(|| {
            let count = self.counts.entry(node).or_default();
            *count += 1;
            UpdateId { origin: node, number: *count }
        })
    }
}

#[derive(Default)]
struct Link {
    has_begun: bool,
    /// Whether a handler has failed, which ends a run.
    has_failed: bool,
    /// `None` before the first request, and after the worker has ended.
    worker: Option<Worker>,
    /// A second worker that gets the same requests, and the number that it has yet to get.
    shadow: Option<(Worker, u64)>,
}

impl Options for Shared {
    /// The class knows them.
    const FIELDS: &'static [Field] = &[];

    fn from_job(_: &Job<'_>) -> Result<Shared, OptionError> {
        unreachable!("a session needs its class, so `Shared::new` starts it")
    }
}

impl Shared {
    pub(crate) fn new(class: &'static Class, job: &Job<'_>) -> Result<Shared, OptionError> {
        let option = |field: &Field| match job.options.get(field.name).unwrap_or_else(|| field.default_value()) {
            OptionValue::Integer(number) => Value::number(number),
            OptionValue::Duration(nanos) => Value::Float((nanos as f64 / SECOND as f64).to_bits()),
            OptionValue::Choice(name) => Value::text(name),
            OptionValue::Flag(flag) => Value::Bool(flag),
            OptionValue::Float(number) => Value::Float(number.to_bits()),
            OptionValue::Text(text) => Value::text(&text),
            other => unreachable!("a class cannot declare {other:?}"),
        };
        let options = class.protocol.options.iter().filter(|field| !field.name.contains('.'));
        let options = options.map(|field| (Value::text(field.name), option(field)));
        let roles = job.setup.settings.roles.iter();
        let roles =
            roles.map(|(role, nodes)| (Value::text(role), Value::tuple(nodes.iter().map(|node| Value::Int(node.0.into())))));
        let regions = job.setup.settings.regions.iter();
        let regions = regions.flat_map(|(name, nodes)| nodes.iter().map(|node| (Value::Int(node.0.into()), Value::text(name))));
        let operations = Operations::of_job(job, class.protocol.options)?;
        let is_trial = job.setup.duration <= 1;
        let has_failed = is_trial && class.has_slow_trial.load(Ordering::Relaxed);
        Ok(Shared(Rc::new(Session {
            class,
            nodes: job.setup.nodes,
            mode: Cell::default(),
            event: Cell::new((Time::ZERO, NodeId(0), "on_start")),
            agreement: RefCell::default(),
            elements: RefCell::default(),
            timers: RefCell::default(),
            checks: ScenarioChecks::of_job(job, class, &operations)?,
            operations,
            supervisor: job.setup.settings.exploration.as_ref().and_then(|exploration| exploration.supervisor.clone()),
            terminal: RefCell::default(),
            updates: RefCell::default(),
            neighbours: RefCell::default(),
            state_count: Cell::new(0),
            own_message_count: Cell::new(0),
            property_changes: RefCell::default(),
            seed: job.setup.seed,
            settings: [
                Value::Dict(options.collect()),
                Value::text(job.variant),
                Value::Dict(roles.collect()),
                Value::Dict(regions.collect()),
            ],
            is_trial,
            access: Cell::new(Access::Rehearse),
            channel: OnceCell::new(),
            link: RefCell::new(Link { has_failed, ..Link::default() }),
            notices: RefCell::default(),
            known_replies: RefCell::default(),
        })))
    }
}

impl Deref for Shared {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.0
    }
}

impl Session {
    pub(crate) fn is_search(&self) -> bool {
        self.mode.get().is_search
    }

    /// Whether a handler has failed. Further handlers of the run then do nothing.
    pub(crate) fn has_failed(&self) -> bool {
        self.link.borrow().has_failed
    }

    pub(crate) fn notify(&self, notice: Notice, subject: u32, content: Value) {
        self.notices.borrow_mut().push(Value::tuple([Value::Int(notice as i64), Value::Int(subject.into()), content]));
    }

    /// Sends a request that is no event.
    pub(crate) fn command(&self, command: Command, state: u32, content: &Value) -> Vec<Effect> {
        self.request(command, state, NodeId(0), &Value::None, &Value::None, Body::Tree(content))
    }

    /// Returns the effects up to the end of the handler, or up to its first question.
    pub(crate) fn request(
        &self,
        command: Command,
        state: u32,
        node: NodeId,
        inputs: &Value,
        argument: &Value,
        body: Body<'_>,
    ) -> Vec<Effect> {
        if !self.link.borrow().has_begun {
            self.begin();
        }
        let notices = Some(self.notices.take()).filter(|notices| !notices.is_empty());
        let notices = notices.map_or(Value::None, |notices| Value::Items(Collection::List, notices));
        let depth = match body {
            Body::Tree(value) => value.record_depth(),
            Body::Packed(packed) => packed.measures.record_depth,
        };
        // Fields are only displayed, and may have any `repr`.
        let must_repeat = command != Command::Fields;
        let [command, state, node, depth] = [command as i64, state.into(), node.0.into(), depth.into()].map(Value::Int);
        let frame = match body {
            Body::Tree(value) => frame_of(&[&command, &state, &node, inputs, &notices, argument, &depth, value]),
            Body::Packed(packed) => {
                frame_ending_with(&[&command, &state, &node, inputs, &notices, argument, &depth], &packed.bytes)
            }
        };
        if !self.is_search() {
            return self.exchange(&frame, must_repeat);
        }
        if let Some(effects) = self.known_replies.borrow().get(&frame) {
            return effects.clone();
        }
        let effects = self.exchange(&frame, must_repeat);
        if !matches!(effects.last(), Some(Effect::Ask(_))) && notices == Value::None {
            self.known_replies.borrow_mut().insert(frame, effects.clone());
        }
        effects
    }

    /// Answers a handler's question, and returns its further effects.
    pub(crate) fn answer(&self, answer: u64, inputs: &Value) -> Vec<Effect> {
        self.exchange(&frame_of(&[&Value::number(answer), inputs]), true)
    }

    /// Returns whether the run has a second worker.
    fn take_workers(&self) -> bool {
        let started = |worker: Result<Worker, LoadError>| match worker {
            Ok(worker) => worker,
            Err(LoadError::Class(problem)) => Abort::Input(problem).raise(),
            Err(LoadError::Machine(problem)) => Abort::Machine(problem).raise(),
        };
        let is_compared = !self.is_search() && !self.is_trial && !self.class.is_compared.swap(true, Ordering::Relaxed);
        let worker = started(self.class.take_worker(self.access.get()));
        if self.is_trial {
            worker.set_limit(self.class.provisional_limit());
        }
        let shadow = is_compared.then(|| {
            (started(self.class.start_worker(Import::Compared, Access::Repeat)), COMPARED_REQUESTS + u64::from(self.nodes))
        });
        self.link.replace(Link { worker: Some(worker), shadow, ..Link::default() });
        is_compared
    }

    fn begin(&self) {
        let Mode { is_search, watches_globals, keeps_inputs, ignores_properties, .. } = self.mode.get();
        let is_compared = self.channel.get().map_or_else(|| self.take_workers(), |channel| channel.is_compared);
        self.link.borrow_mut().has_begun = true;
        let mut settings = self.settings.to_vec();
        settings.push(Value::Int(self.nodes.into()));
        settings.extend(
            [is_search, watches_globals, is_compared, keeps_inputs, ignores_properties, debugger::debugs_failures()]
                .map(Value::Bool),
        );
        // The notices so far concern this run, and so must follow.
        let notices = self.notices.take();
        self.command(Command::Begin, 0, &Value::tuple(settings));
        self.notices.replace(notices);
    }

    fn exchange(&self, frame: &[u8], must_repeat: bool) -> Vec<Effect> {
        if let Some(channel) = self.channel.get() {
            return self.exchange_through(channel, frame).unwrap_or_else(|reason| Abort::Input(reason).raise());
        }
        let link = &mut *self.link.borrow_mut();
        let Some(worker) = &mut link.worker else { self.refuse("Python has ended, and with it the states of the nodes") };
        let effects = self.effects_of(worker, frame, !self.is_trial).unwrap_or_else(|failure| {
            (link.worker, link.shadow) = (None, None);
            vec![failure]
        });
        if let Some(Effect::Refused(reason)) = effects.last() {
            self.refuse(reason);
        }
        // At a prompt, the user may change a node.
        if let Some((mut shadow, count @ 1..)) = link.shadow.take().filter(|_| self.terminal.borrow().is_none()) {
            let repeated = self.effects_of(&mut shadow, frame, false).unwrap_or_else(|failure| vec![failure]);
            if must_repeat && repeated != effects {
                self.refuse(&self.describe_difference(&effects, &repeated));
            }
            link.shadow = Some((shadow, count - 1));
        }
        link.has_failed |= !self.is_search() && effects.last().is_some_and(|effect| self.is_fatal(effect));
        effects
    }

    /// Only the interpreter itself may blame a class, since an exception might be due to the embedding.
    fn exchange_through(&self, channel: &Channel, frame: &[u8]) -> Result<Vec<Effect>, String> {
        let effects = (channel.exchange)(frame)?;
        match effects.last() {
            Some(Effect::Refused(reason)) => Err(reason.clone()),
            Some(Effect::Ask(Question::Terminal)) => Err("the class calls breakpoint()".to_string()),
            Some(effect) if self.is_fatal(effect) => Err("the class raises an exception".to_string()),
            _ => Ok(effects),
        }
    }

    /// The error is the failure of a worker that has ended.
    fn effects_of(&self, worker: &mut Worker, frame: &[u8], may_debug: bool) -> Result<Vec<Effect>, Effect> {
        let mut effects = self.reply_of(worker, frame)?;
        while matches!(effects[..], [Effect::Ask(Question::Terminal)]) {
            let terminal = &mut *self.terminal.borrow_mut();
            if may_debug && terminal.is_none() {
                *terminal = debugger::take_terminal(self.seed);
            }
            terminal.iter().for_each(|_| worker.set_limit(Duration::from_secs(u32::MAX.into())));
            effects = self.reply_of(worker, &frame_of(&[&Value::Bool(terminal.is_some()), &Value::text(&self.place())]))?;
        }
        Ok(effects)
    }

    fn reply_of(&self, worker: &mut Worker, frame: &[u8]) -> Result<Vec<Effect>, Effect> {
        let handler = self.event.get().2;
        match worker.exchange(frame) {
            Ok(reply) => Ok(effects::read(reply, self.class.description.offers).unwrap_or_else(|| {
                self.refuse(&format!("{handler} passed a value that is no data, such as a complex number or an ellipsis"))
            })),
            Err(Silence::Ended(status)) => Err(Effect::Raised(format!("Python ended in {handler} with {status}"))),
            Err(Silence::TimedOut) => {
                self.class.has_slow_trial.fetch_or(self.is_trial, Ordering::Relaxed);
                let limit = format_duration(self.class.handler_limit().as_nanos() as u64);
                let remedy = "a handler cannot wait: set a timer, or raise the class's handler_limit if it is only slow";
                Err(Effect::Violated(
                    self.class.monitored.len() - 1,
                    format!("{handler} did not return within {limit}; {remedy}"),
                ))
            }
        }
    }

    fn describe_difference(&self, first: &[Effect], second: &[Effect]) -> String {
        let index = first.iter().zip(second).take_while(|(one, other)| one == other).count();
        let [first, second] = [first, second].map(|effects| {
            let text = effects.get(index).map_or("does no more".to_string(), Effect::describe);
            text.char_indices().nth(SHOWN_CHARS_MAX).map_or(text.clone(), |(end, _)| format!("{}…", &text[..end]))
        });
        format!(
            "the protocol does not repeat: in one process {} {first}, and in another it {second}. Take time and chance only from \
             ctx, not from numpy.random or the top of the file. Read no files, and do not depend on id(), or on the order of a set of objects or of tuples \
             with None",
            self.event.get().2
        )
    }

    /// Ends the run without a result, because of the latest event.
    pub(crate) fn refuse(&self, reason: &str) -> ! {
        Abort::Input(format!("{}: {reason}", self.place())).raise()
    }

    fn place(&self) -> String {
        let (at, node, _) = self.event.get();
        if self.is_search() { format!("on {node}") } else { format!("with seed {}, at {at} on {node}", self.seed) }
    }

    /// The violation that an effect of a handler reports.
    pub(crate) fn violation_of(&self, effect: &Effect) -> Option<PropertyViolation> {
        let (property, evidence) = match effect {
            Effect::Violated(index, evidence) => (self.class.monitored[*index], evidence),
            Effect::Raised(evidence) => (PYTHON_CONDUCT[0].name, evidence),
            _ => return None,
        };
        Some(PropertyViolation { property, evidence: evidence.clone() })
    }

    /// Whether an effect reports that a handler has not run to its end.
    pub(crate) fn is_fatal(&self, effect: &Effect) -> bool {
        matches!(effect, Effect::Raised(_))
            || matches!(effect, Effect::Violated(index, _) if *index >= self.class.description.invariants.len())
    }

    /// Ends a run or a search. Returns the evidence against the invariants, for states that no handler has checked, and against
    /// each eventual property. Also returns what the run has changed outside its nodes.
    pub(crate) fn end(&self) -> (Vec<Effect>, Option<String>) {
        self.link.borrow_mut().shadow = None;
        let has_worker = self.link.borrow().worker.is_some() || self.channel.get().is_some();
        if !has_worker || !self.link.borrow().has_begun {
            return Default::default();
        }
        let (at, node, _) = self.event.get();
        self.event.set((at, node, "the check of the final states"));
        let effects = self.command(Command::End, 0, &Value::Bool(self.has_failed()));
        if let Some(worker) = self.link.borrow_mut().worker.take() {
            self.class.release(worker);
        }
        let Some(Effect::Answer(answer)) = effects.last() else { return (effects, None) };
        let Some([change, warnings]) = answer.as_items() else { unreachable!("a worker ends a run with {answer:?}") };
        warnings.parts().filter_map(Value::as_text).for_each(warn_once);
        let change = change.as_text();
        (effects, change)
    }
}

fn warn_once(warning: String) {
    static PRINTED: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut printed = lock(&PRINTED);
    if !printed.contains(&warning) {
        _ = writeln!(std::io::stderr(), "warning: {warning}");
        printed.push(warning);
    }
}
