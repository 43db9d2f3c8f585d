//! The actor that stands for a process. It passes messages and requests to standard input, and lets the process run in slices of
//! some microseconds. What a slice writes takes effect at the slice's end, so no message arrives before a time that its sender read.

pub(crate) mod crashes;
mod devices;
mod integration;
mod messages;
mod probe_reaction;
mod records;
pub(crate) mod start_up;
mod steps;

pub(crate) use devices::{describe_lacking, tell_of_made_up_answers, tell_once};
pub(crate) use steps::{Progression, console, describe_failure};

use crate::abort::{Abort, machine_error};
use crate::cluster::{Shared, State};
use crate::diagnosis::{Alarms, may_lack_a_file};
use crate::envelope::excerpt;
use crate::events::{ConductMonitor, INITIALISES, KEEPS_RUNNING, NO_FLOOD, NodeFact, NodeTimer, Packet, YIELDS};
use crate::logging::{Logging, log};
use crate::options::invalid;
use crate::output::{Output, Stream};
use crate::services::Service;
use crate::workloads::{Request, Response};
use probe_reaction::ProbeReaction;
use quorate_engine::actor::TimerRole;
use quorate_engine::collections::ChunkMap;
use quorate_engine::ledger::Ledger;
use quorate_engine::setup::{Setup, Workload};
use quorate_engine::simulate::Simulation;
use quorate_engine::storm_limits::TimerStormLimits;
use quorate_engine::time::{MICROSECOND, MILLISECOND, Nanos, SECOND, format_duration};
use quorate_engine::trace::TraceSelection;
use quorate_engine::{Actor, ClientStep, Context, FactKind, MessageKind, NodeId, OpId, PropertyViolation, Timer};
use quorate_harness::check_info::CheckInfo;
use quorate_harness::hosted::COMMAND;
use quorate_host::{Clocks, Lacking, Next, Process, Slice};
use start_up::Phase;
use std::collections::VecDeque;
use std::rc::Rc;

/// Nodes start at different times within this range, as on real machines. Many programs seed their generators from the clock.
const START_DELAY: (Nanos, Nanos) = (MICROSECOND, MILLISECOND);
pub(crate) const INIT_TIMEOUT: Nanos = 10 * SECOND;
/// `topology` has at least the time of an ordinary request of Maelstrom, however long `init` took.
const TOPOLOGY_TIMEOUT: Nanos = 5 * SECOND;
/// What a process does within this time of an input counts as caused by that input.
const REACTION_TIME: Nanos = 5 * MILLISECOND;
/// A loop that has waited for another thread this long when the run ends counts as endless.
const LAST_SPIN_MAX: Nanos = 100 * MILLISECOND;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Node;

/// A node from its start to its crash.
#[derive(Default)]
pub(crate) struct Life {
    /// `None` during the start delay.
    process: Option<Box<dyn Process>>,
    /// The last slice, until its end has come.
    slice: Option<Slice>,
    output: Output,
    /// Only a machine collects them.
    alarms: Alarms,
    commands: steps::Commands,
    records: crate::records::Reader,
    /// The request of the set-up that the node has to answer next, with its `msg_id`. `None` once the node is ready.
    awaited: Option<(&'static str, u64)>,
    /// The input that waits until the node is ready.
    held: Vec<messages::Input>,
    /// Whether the node has sent to a peer or a service. It may need their answers to become ready.
    has_sent: bool,
    has_asked_peer: bool,
    has_work: bool,
    /// The monotonic time and the text of the last line of input.
    last_input: (u64, String),
    /// 0 after a restart, which has no deadline.
    init_deadline: u64,
    /// When the last message arrives that goes to a service or the node itself, or that is a response.
    last_arrivals: ChunkMap<(Option<Service>, bool), u64>,
    /// The forced writes of a machine that the disk has not been asked for, and those that each open request stands for.
    wanted_syncs: Vec<u64>,
    open_syncs: VecDeque<Vec<u64>>,
    lacking: Vec<Lacking>,
    /// The last line that looked like a reply, but named no request of its client.
    stray_reply: Option<String>,
    probe_reaction: ProbeReaction,
}

impl Life {
    fn note_probe(&mut self) {
        self.probe_reaction.note_probe(self.slice.is_none() && !self.has_work);
    }

    fn is_ready(&self) -> bool {
        self.process.is_some() && self.awaited.is_none() && self.commands.is_done()
    }

    fn setup_remedy(&self, request: &str) -> String {
        match (self.output.unfinished_message(), self.stray_remedy()) {
            (Some(text), _) => format!("it wrote {text} without a newline; end each message with one"),
            (None, Some(remedy)) => remedy,
            (None, None) => format!("reply with {request}_ok, and flush standard output after each message"),
        }
    }

    /// Advice for a node whose replies its clients have ignored.
    pub(crate) fn stray_remedy(&self) -> Option<String> {
        let line = self.stray_reply.as_ref()?;
        Some(format!("it replied to no request with {line}; copy the request's msg_id to in_reply_to, and its src to dest"))
    }

    /// If the node has never become ready, says so in words that follow its name.
    pub(crate) fn describe_unready(&self) -> Option<String> {
        let (request, _) = self.awaited.filter(|_| self.init_deadline > 0)?;
        Some(format!("had not answered {request} when the run ended, so it got no requests; {}", self.setup_remedy(request)))
    }

    /// If a thread has been in a loop for long, says so in words that follow the node's name.
    pub(crate) fn describe_spinner(&self) -> Option<String> {
        let spinner = self.process.as_ref()?.spinner().filter(|spinner| spinner.waited_ns >= LAST_SPIN_MAX)?;
        let remedy = "a loop that no other thread ends must sleep or block";
        Some(format!("was still in a loop without system calls when the run ended, in {}; {remedy}", excerpt(&spinner.program)))
    }

    /// The end of standard error under a caption, to be appended to evidence. Empty if there is none.
    pub(crate) fn quote_errors(&self, node_name: &str) -> String {
        let errors = self.output.quote_errors();
        let errors = if errors.is_empty() { errors } else { format!(".\nThe standard error of {node_name} ends with:{errors}") };
        errors + &self.list_lacking()
    }

    /// What else the logs say about a failure with this evidence.
    pub(crate) fn diagnose(&self, shared: &Shared, node: NodeId, evidence: &str) -> String {
        let folder = shared.folder(node).ok().filter(|_| shared.options.has_machines);
        self.alarms.explain(evidence, folder.as_deref())
    }

    /// A line for each system call that failed because it is not simulated.
    fn list_lacking(&self) -> String {
        self.lacking.iter().map(|lacking| format!("\n{}", devices::describe_lacking(lacking))).collect()
    }
}

/// Why a run ends early.
enum Stop {
    Violation(CheckInfo, String),
    Error(Abort),
}

/// The parts of the run that a handler works with.
struct Handler<'h, 'c> {
    ctx: &'h mut Context<'c, Node>,
    shared: &'h Shared,
    state: &'h mut State,
    life: &'h mut Life,
    /// The node's monotonic clock.
    now: u64,
}

/// Runs `handle`, and then lets the process go on.
fn handle(ctx: &mut Context<'_, Node>, handle: impl FnOnce(&mut Handler<'_, '_>) -> Result<(), Stop>) {
    let (shared, node, now) = (&**ctx.options(), ctx.node(), ctx.monotonic_clock());
    let state = &mut *shared.state.borrow_mut();
    let mut life = state.lives[node.index()].take().or_else(|| state.start_up.lives.remove(&node)).unwrap_or_default();
    let mut handler = Handler { ctx, shared, state, life: &mut life, now };
    let (property, evidence) = match handle(&mut handler).and_then(|()| handler.advance()) {
        Ok(()) => {
            handler.start_sync();
            state.lives[node.index()] = Some(life);
            return start_up::end_if_all_are_ready(state, now);
        }
        Err(Stop::Violation(check, words)) => {
            let wants_diagnosis = [KEEPS_RUNNING.name, INITIALISES.name].contains(&check.name);
            state
                .diagnosis
                .get_or_insert_with(|| if wants_diagnosis { life.diagnose(shared, node, &words) } else { String::new() });
            (check.name, format!("{} {words}", shared.name(node)))
        }
        // A violation is the actor's only way to end the run. The error replaces the report.
        Err(Stop::Error(error)) => {
            state.error.get_or_insert(error);
            (KEEPS_RUNNING.name, String::new())
        }
    };
    ctx.fact(NodeFact::Broke(PropertyViolation { property, evidence }));
}

/// With a `selection`, the simulation records a trace.
pub(crate) fn start_simulation(
    setup: &Setup,
    shared: &Rc<Shared>,
    workload: Workload<Request>,
    selection: Option<TraceSelection>,
) -> Simulation<Node, Ledger> {
    let mut run = setup.clone();
    // Shorter sleeps pass within a slice of 50 µs, so the engine sees one timer for each slice.
    run.settings.timer_storm_limits = Some(TimerStormLimits { interval_max: 60 * MICROSECOND, ..TimerStormLimits::HOSTED });
    Simulation::start(run, shared, workload, selection)
}

impl Actor for Node {
    type Options = Rc<Shared>;
    type Message = Packet;
    type Timer = NodeTimer;
    /// Marks a disk as used, so that a restart can tell whether a fault has erased it. On a machine, each record also stands
    /// for a forced write.
    type Record = ();
    type Fact = NodeFact;
    type Request = Request;
    type Response = Response;
    type Monitor = ConductMonitor;

    const STOPS_AT_VIOLATION: bool = true;
    const IS_TRACEABLE: bool = true;

    /// The engine also calls this at a crash, which thus kills the process.
    fn new(node: NodeId, _: u32, shared: &Rc<Shared>) -> Node {
        let state = &mut *shared.state.borrow_mut();
        state.progression.note_crash(node);
        if let Err(error) = crashes::crash(shared, state, node) {
            state.error.get_or_insert(machine_error(node, &error));
        }
        Node
    }

    fn recover(&mut self, ctx: &mut Context<'_, Node>, records: &[()]) {
        handle(ctx, |handler| {
            if handler.state.start_up.leaves_out(handler.ctx.node()) {
                return Ok(());
            }
            let facts = handler.state.start_up.facts.remove(&handler.ctx.node());
            facts.into_iter().flatten().for_each(|fact| handler.ctx.fact(fact));
            if let Some(loss) = handler.state.losses.remove(&handler.ctx.node()) {
                handler.ctx.fact(NodeFact::Noted(loss));
            }
            handler.recover_disk(!records.is_empty())?;
            // After a start-up, the node is ready already.
            if handler.life.process.is_some() && handler.life.is_ready() {
                handler.probe();
                if handler.shared.options.waits_for_servers() {
                    handler.sync_disk()?;
                }
                handler.join_run()?;
            }
            let spread = if handler.state.start_up.phase == Phase::Over { 0 } else { handler.shared.options.start_spread };
            handler.ctx.set_timer_within(NodeTimer::Wake, START_DELAY.0, START_DELAY.1.max(spread));
            Ok(())
        });
    }

    fn messages_while_down(
        &self,
        shared: &Rc<Shared>,
        node: NodeId,
        arrived: Option<(NodeId, &Packet)>,
    ) -> Vec<(NodeId, Packet)> {
        crashes::packets_while_down(&mut shared.state.borrow_mut(), node, arrived.map(|(_, packet)| packet))
    }

    fn message(&mut self, ctx: &mut Context<'_, Node>, _: NodeId, packet: Packet) {
        handle(ctx, |handler| handler.receive(packet));
    }

    fn request(&mut self, ctx: &mut Context<'_, Node>, operation: OpId, request: Request) {
        handle(ctx, |handler| {
            let node = handler.ctx.node();
            if !handler.shared.options.has_command(node) {
                let remedy = "name the nodes that have one in contacts under [workload], and in from";
                let message = format!("{} gets a request, but has no command to answer it; {remedy}", handler.shared.name(node));
                return Err(Stop::Error(invalid(handler.shared.options.duties[node.index()].command.option, message).into()));
            }
            handler.receive_request(operation, request);
            Ok(())
        });
    }

    fn synced(&mut self, ctx: &mut Context<'_, Node>, _: u64) {
        if ctx.options().options.has_disks() {
            handle(ctx, |handler| {
                handler.finish_sync(true);
                Ok(())
            });
        }
    }

    /// Fails the forced write. The process goes on in a later handler, because this one must not force another.
    fn disk_full(&mut self, ctx: &mut Context<'_, Node>, _: u64) {
        let (shared, node, now) = (&**ctx.options(), ctx.node(), ctx.monotonic_clock());
        let state = &mut *shared.state.borrow_mut();
        let Some(mut life) = state.lives[node.index()].take().filter(|life| life.process.is_some()) else { return ctx.halt() };
        let mut handler = Handler { ctx, shared, state, life: &mut life, now };
        handler.finish_sync(false);
        handler.wake_at(now + 1);
        handler.ctx.fact(NodeFact::Noted(devices::describe_failed_sync(shared.options.disks.failed_sync).to_string()));
        state.lives[node.index()] = Some(life);
    }

    fn timer(&mut self, ctx: &mut Context<'_, Node>, timer: NodeTimer) {
        handle(ctx, |handler| match timer {
            NodeTimer::InitDeadline => handler.check_init(),
            NodeTimer::Probe => {
                handler.probe();
                Ok(())
            }
            NodeTimer::Stage => handler.continue_stages(),
            NodeTimer::Leader => handler.ask_whether_leader(),
            NodeTimer::Fault => handler.start_due_faults(),
            _ if handler.life.process.is_none() => handler.start(),
            _ => {
                handler.life.has_work |= handler.life.slice.is_none();
                Ok(())
            }
        });
    }

    fn on_replies(shared: &Rc<Shared>, request: &Request, replies: &[(NodeId, Response)]) -> ClientStep<Node> {
        shared.state.borrow_mut().clients.next_step(request, &replies[replies.len() - 1].1)
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        crate::workloads::observed_value(request, response)
    }

    fn message_kinds(shared: &Rc<Shared>) -> &'static [MessageKind] {
        shared.kind_slots
    }

    fn fact_kinds(shared: &Rc<Shared>) -> &'static [FactKind] {
        NodeFact::kinds(shared.options.has_leaders())
    }

    fn timer_name(_: &Rc<Shared>, _: NodeId, index: usize) -> String {
        match NodeTimer::from_index(index) {
            NodeTimer::Continue | NodeTimer::Wake => "wake-up".to_string(),
            timer => format!("{timer:?}"),
        }
    }

    fn timer_role(timer: NodeTimer) -> TimerRole {
        if timer == NodeTimer::Continue { TimerRole::Continuation } else { TimerRole::Silent }
    }

    fn prepare_request(shared: &Rc<Shared>, client: u32, request: &mut Request) {
        shared.state.borrow_mut().clients.prepare(&shared.options.operations, client, request);
    }

    fn is_indefinite(response: &Response) -> bool {
        *response == Response::Indefinite
    }
}

impl Handler<'_, '_> {
    fn start(&mut self) -> Result<(), Stop> {
        self.prepare_folder()?;
        let process = self.shared.start_process(self.ctx.node(), self.ctx.restarts()).map_err(Stop::Error)?;
        self.life.process.insert(process).share_loops(&self.shared.loops);
        self.set_up_disk()?;
        if let Some((process, times)) = self.life.process.as_mut().zip(self.state.file_times.remove(&self.ctx.node())) {
            process.restore_file_times(times);
        }
        if self.state.start_up.phase == Phase::Over {
            self.join_run()?;
        }
        if self.shared.options.waits_for_servers() {
            return self.begin_stages();
        }
        self.start_client();
        Ok(())
    }

    /// Starts what a started node does from time 0 on.
    fn join_run(&mut self) -> Result<(), Stop> {
        self.expose_to_corruption();
        self.start_tests()?;
        self.begin_duties()
    }

    fn start_client(&mut self) {
        if !self.shared.options.has_command(self.ctx.node()) {
            self.life.has_work = true;
            return;
        }
        self.send_init();
        // After a restart, the node may have to wait for peers that are down.
        if self.ctx.restarts() == 0 {
            self.set_init_deadline();
        }
    }

    fn log(&mut self, line: String) {
        log(Logging::Errors, self.shared, self.now, self.shared.name(self.ctx.node()), &line);
        if self.shared.is_traced {
            self.ctx.fact(NodeFact::Logged(line));
        }
    }

    fn set_init_deadline(&mut self) {
        self.life.init_deadline = self.now + INIT_TIMEOUT;
        self.ctx.set_timer(NodeTimer::InitDeadline, INIT_TIMEOUT);
    }

    fn extend_deadline_for_topology(&mut self) {
        if (1..self.now + TOPOLOGY_TIMEOUT).contains(&self.life.init_deadline) {
            self.life.init_deadline = self.now + TOPOLOGY_TIMEOUT;
            self.ctx.set_timer(NodeTimer::InitDeadline, TOPOLOGY_TIMEOUT);
        }
    }

    fn check_init(&mut self) -> Result<(), Stop> {
        let may_wait_for_peer = self.life.has_asked_peer && !self.shared.is_faultless && self.state.start_up.phase == Phase::Over;
        let Some((request, _)) = self.life.awaited.filter(|_| !may_wait_for_peer) else { return Ok(()) };
        // The timer is late if the node was paused.
        if self.now > self.life.init_deadline + MICROSECOND {
            self.set_init_deadline();
            return Ok(());
        }
        let remedy = self.life.setup_remedy(request);
        Err(self.violation(INITIALISES, &format!("did not answer {request} within {}; {remedy}", format_duration(INIT_TIMEOUT))))
    }

    /// Emits the output of a slice that has ended, runs the process if it has work, and arms the timer for its next step.
    fn advance(&mut self) -> Result<(), Stop> {
        if self.state.start_up.phase == Phase::Draining {
            return Ok(());
        }
        loop {
            if let Some(slice) = self.life.slice.take() {
                if slice.until > self.now {
                    self.wake_at(slice.until);
                    self.life.slice = Some(slice);
                    return Ok(());
                }
                self.finish_slice(slice)?;
            }
            let Some(process) = self.life.process.as_mut().filter(|_| self.life.has_work) else { return Ok(()) };
            self.life.has_work = false;
            let head_start = self.state.start_up.head_start;
            let clocks =
                Clocks { monotonic: self.now + head_start, wall: self.ctx.wall_clock().saturating_add_unsigned(head_start) };
            let slice = process.run(clocks).map(|slice| start_up::earlier_by(slice, head_start));
            self.life.slice = Some(slice.map_err(|error| Stop::Error(machine_error(self.ctx.node(), &error)))?);
            self.shared.require_fixed_folder().map_err(Stop::Error)?;
            self.take_records()?;
        }
    }

    fn wake_at(&mut self, time: u64) {
        let is_reaction = time <= self.life.last_input.0 + REACTION_TIME || time < self.now + MILLISECOND;
        let (armed, other) =
            if is_reaction { (NodeTimer::Continue, NodeTimer::Wake) } else { (NodeTimer::Wake, NodeTimer::Continue) };
        self.ctx.cancel_timer(other);
        self.ctx.set_timer(armed, time - self.now);
    }

    fn finish_slice(&mut self, mut slice: Slice) -> Result<(), Stop> {
        let (shared, name) = (self.shared, self.shared.name(self.ctx.node()));
        self.life.probe_reaction.begin_output(&slice);
        self.life.output.start_slice(self.now, slice.backlog);
        let errors = self.life.output.add(Stream::Errors, &slice.errors);
        let messages = self.life.output.add(Stream::Messages, &slice.output);
        if let Some(flood) = self.life.output.flood(shared.options.lines_per_second_max) {
            let last = messages.last().or(errors.last()).map(|line| format!(".\nThe last line:\n  {}", excerpt(line)));
            let remedy = "look for a loop without a sleep, or for messages that nodes pass on forever";
            return Err(Stop::Violation(NO_FLOOD, format!("{flood}; {remedy}{}", last.unwrap_or_default())));
        }
        for line in errors {
            self.life.alarms.add(&line);
            self.log(line);
        }
        for line in messages {
            if self.life.records.is_notice(&line) {
                continue;
            }
            log(Logging::Sends, shared, self.now, name, &line);
            self.emit(&line)?;
        }
        self.emit_events(&mut slice);
        self.life.probe_reaction.end_slice(&slice.next);
        let tests = self.life.process.as_mut().map(|process| process.take_test_slices()).unwrap_or_default();
        for test in tests {
            if test.id < steps::FIRST_ID { self.follow_test(test) } else { self.follow_command(&test) }?;
        }
        if matches!(slice.next, Next::ServerEnded(_) | Next::Ended(_)) && self.state.journal.is_some() {
            self.life.output.unfinished_error().into_iter().for_each(|line| self.log(line));
        }
        match slice.next {
            Next::ServerEnded(how) => {
                let remedy = if how.is_success() { "it must stay in the foreground; if it may end" } else { "if it may do so" };
                let words = format!("has a server that {how}; {remedy}, set restart-after");
                return Err(Stop::Violation(KEEPS_RUNNING, words + &self.life.quote_errors(name)));
            }
            Next::Ended(how) => {
                let remedy = match self.life.awaited {
                    Some(("init", _)) if self.ctx.restarts() > 0 => {
                        " after a restart, before it answered init; it must also start while other nodes are unreachable, and from \
                         what a crash has left of its files"
                    }
                    Some(("init", _)) if may_lack_a_file(&self.life.output.quote_errors()) => {
                        " before it answered init; it starts in an empty folder, so it needs full paths to its files"
                    }
                    Some(("init", _)) => " before it answered init",
                    _ => "; a node must run until its input ends",
                };
                return Err(self.violation(KEEPS_RUNNING, &format!("{how}{remedy}")));
            }
            Next::Stuck => {
                let limit = format_duration(shared.options.compute_limit.as_nanos() as u64);
                let spinner = self.life.process.as_ref().and_then(|process| process.spinner());
                let program = spinner.map_or_else(String::new, |spinner| format!(", in {}", excerpt(&spinner.program)));
                let remedy = "a loop that no other thread ends must sleep or block; or raise compute-limit";
                let words = format!("computed for {limit} without reading, writing or waiting{program}; {remedy}");
                return Err(self.violation(YIELDS, &words));
            }
            Next::Unsupported(words) => {
                let remedy = if shared.options.has_machines { "" } else { "; --real-time or real-time = true runs it freely" };
                return Err(Stop::Error(invalid(COMMAND, format!("{name} {words}{remedy}")).into()));
            }
            Next::Sleeps(time) if time > self.now => self.wake_at(time),
            Next::Sleeps(_) | Next::Busy => self.life.has_work = true,
            Next::Waits => [NodeTimer::Continue, NodeTimer::Wake].into_iter().for_each(|timer| self.ctx.cancel_timer(timer)),
        }
        Ok(())
    }

    /// Adds what the node last read and logged to the evidence.
    fn violation(&self, check: CheckInfo, words: &str) -> Stop {
        if !self.shared.options.has_command(self.ctx.node()) {
            return Stop::Violation(check, format!("{words}{}", self.life.quote_errors(self.shared.name(self.ctx.node()))));
        }
        let (input, errors) = (excerpt(self.life.last_input.1.trim_end()), self.life.output.quote_errors());
        let caption = if errors.is_empty() { "Its last input" } else { "Its last input, and the end of its standard error" };
        Stop::Violation(check, format!("{words}.\n{caption}:\n  {input}{errors}{}", self.life.list_lacking()))
    }
}
