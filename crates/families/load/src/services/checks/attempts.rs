//! Judges each attempt of a call by what has become of the one before.

use crate::services::Replica;
use crate::services::messages::{Access, Msg, Request, Status};
use crate::services::options::{CallOptions, Edge, Jitter, RetryAvoids, RetryOn, Settings};
use crate::timing::at_least;
use quorate::invariants::{Input, Step};
use quorate::prelude::*;

pub(super) const ATTEMPTS_JUSTIFIED: &str = "attempts-justified";
pub(super) const CHECK: ActionCheck<Replica> = ActionCheck::invariant::<Attempts>(
    ATTEMPTS_JUSTIFIED,
    "an attempt keeps its timeout and deadline, and goes to an active, connected replica; a further one follows the hedging delay, \
     or a failure that may be retried and the backoff",
);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    Served,
    /// The replica answered that the attempt had no effect.
    Refused,
    NotConnected,
    /// An error or a reset, after which the attempt may have taken effect.
    Failed,
    Timeout,
}

impl Ending {
    fn allows_retry(self, options: &CallOptions) -> bool {
        match self {
            Ending::Served => false,
            Ending::NotConnected => true,
            Ending::Refused => options.retry_on != RetryOn::ConnectFailure,
            Ending::Failed => options.idempotent && options.retry_on != RetryOn::ConnectFailure,
            Ending::Timeout => options.idempotent && options.retry_on == RetryOn::Any,
        }
    }
}

/// The latest attempt of a call.
struct Attempt {
    number: u32,
    to: NodeId,
    call_began_at: Time,
    sent_at: Time,
    /// The earliest time at which the caller may give it up.
    expires_at: Time,
    /// The wait after its failure, before jitter.
    backoff: Nanos,
    answer: Option<(Time, Ending)>,
}

impl Attempt {
    /// The earliest time for the next attempt, over all ways in which this one may have ended.
    fn next_due(&self, options: &CallOptions, is_reset: bool) -> Option<Time> {
        let wait = at_least(match options.jitter {
            _ if options.hedges_on_failure() => 0,
            Jitter::None => self.backoff,
            Jitter::Full => 0,
            Jitter::Equal => self.backoff / 2,
            Jitter::Proportional => self.backoff - self.backoff / 5,
            Jitter::Decorrelated => options.backoff,
        });
        let may_expire = self.expires_at <= self.answer.map_or(Time::NEVER, |(at, _)| at) && self.expires_at != Time::NEVER;
        let endings = [
            self.answer,
            may_expire.then_some((self.expires_at, Ending::Timeout)),
            is_reset.then_some((self.sent_at, Ending::Failed)),
        ];
        let retries = endings.into_iter().flatten().filter(|(_, ending)| ending.allows_retry(options)).map(|(at, _)| at + wait);
        // From the third attempt on, the failure of an earlier one can bring a hedge forward.
        let hedging_delay = if self.number == 1 { at_least(options.hedging_delay) } else { 0 };
        retries.chain((options.hedging_delay > 0).then(|| self.sent_at + hedging_delay)).min()
    }
}

#[derive(Default)]
struct Caller {
    /// By call, for those that may make another attempt.
    attempts: ChunkMap<u64, Attempt>,
    /// The last reset from each replica.
    resets: ChunkMap<NodeId, Time>,
    /// The replicas that the balancer must skip until they answer an attempt to connect.
    disconnected: ChunkSet<NodeId>,
    /// By edge: the number of replicas that the autoscaler has announced.
    scales: ChunkMap<usize, u32>,
}

/// Whether the balancer always has a replica besides the previous one.
fn has_alternative(settings: &Settings, edge: &Edge) -> bool {
    settings.services[edge.callee].options.replicas > 1 && !edge.skips_replicas(settings)
}

impl Caller {
    fn is_reset(&self, attempt: &Attempt) -> bool {
        self.resets.get(&attempt.to) >= Some(&attempt.sent_at)
    }

    fn note_answer(&mut self, now: Time, from: NodeId, call: u64, number: u32, ending: Ending) {
        let Some(attempt) = self.attempts.get_mut(&call).filter(|attempt| (attempt.to, attempt.number) == (from, number)) else {
            return;
        };
        let is_first = attempt.answer.is_none();
        attempt.answer.get_or_insert((now, ending));
        if is_first && ending == Ending::Served && now < attempt.expires_at && !self.is_reset(&self.attempts[&call]) {
            self.attempts.remove(&call);
        }
    }

    fn note_state_of_replica(&mut self, step: &Step<'_, Replica>, from: NodeId, message: &Msg) {
        let edge = || step.options.edge_between(step.node, from);
        let skips_crashed = || step.options.service_of(step.node).edges[edge()].options.skip_disconnected;
        match *message {
            Msg::Draining | Msg::Declined { .. } => _ = self.disconnected.insert(from),
            Msg::Reset | Msg::ConnectionRefused { .. } if skips_crashed() => _ = self.disconnected.insert(from),
            Msg::Connected => _ = self.disconnected.remove(&from),
            Msg::Scale { replicas } => _ = self.scales.insert(edge(), replicas),
            _ => {}
        }
    }

    fn check_replica(&self, step: &Step<'_, Replica>, to: NodeId) -> Result<(), String> {
        let index = step.options.edge_between(step.node, to);
        let edge = &step.options.service_of(step.node).edges[index];
        let scale = self.scales.get(&index).copied().unwrap_or(step.options.services[edge.callee].options.replicas) as usize;
        if edge.replica(to) >= scale {
            return Err(format!("it should use only the first {scale} replicas"));
        }
        if !self.disconnected.contains(&to) || edge.options.ejects() {
            return Ok(());
        }
        match (0..scale).map(|replica| edge.node(replica)).find(|node| !self.disconnected.contains(node)) {
            Some(other) => Err(format!("{to} is draining or disconnected, and {other} is not")),
            None => Ok(()),
        }
    }

    fn check_retry(&self, step: &Step<'_, Replica>, edge: &Edge, previous: &Attempt, to: NodeId) -> Result<(), String> {
        let options = &edge.options;
        let due = previous
            .next_due(options, self.is_reset(previous))
            .ok_or("its last attempt has not ended in a way that it may retry")?;
        if step.at < due {
            return Err(format!("the next attempt is not due before {due}"));
        }
        if to == previous.to && options.retry_avoids != RetryAvoids::None && has_alternative(step.options, edge) {
            return Err(format!("its last attempt went to {to} too"));
        }
        Ok(())
    }

    fn check_attempt(&mut self, step: &Step<'_, Replica>, to: NodeId, request: &Request) -> Result<(), String> {
        let edge = &step.options.service_of(step.node).edges[step.options.edge_between(step.node, to)];
        let (options, mut call_began_at, mut backoff) = (&edge.options, step.at, edge.options.backoff);
        if request.attempt > 1 {
            let previous = self.attempts.remove(&request.call).filter(|previous| previous.number + 1 == request.attempt);
            let previous = previous.ok_or("that call was served, or has no attempt left")?;
            self.check_retry(step, edge, &previous, to)?;
            call_began_at = previous.call_began_at;
            backoff = ((previous.backoff as f64 * options.backoff_multiplier) as Nanos).min(options.max_backoff);
        }
        if request.attempt < options.attempts {
            let expires_at = request.timeout.map_or(Time::NEVER, |timeout| step.at + at_least(timeout));
            let attempt =
                Attempt { number: request.attempt, to, call_began_at, sent_at: step.at, expires_at, backoff, answer: None };
            self.attempts.insert(request.call, attempt);
        }
        let timeout = request.timeout.unwrap_or(Nanos::MAX);
        let total = timeout.saturating_add(at_least(step.at.since(call_began_at)));
        if (1..timeout).contains(&options.timeout) || (1..total).contains(&options.deadline) {
            return Err(format!("it would wait beyond the timeout or the deadline of the call that began at {call_began_at}"));
        }
        Ok(())
    }
}

#[derive(Default)]
struct Attempts(Vec<Caller>);

impl Attempts {
    /// `None` once a node is byzantine.
    fn caller(&mut self, step: &Step<'_, Replica>) -> Option<&mut Caller> {
        self.0.resize_with(step.nodes as usize, Caller::default);
        step.byzantine.is_empty().then(|| &mut self.0[step.node.index()])
    }
}

impl Invariant<Replica> for Attempts {
    fn note(&mut self, step: &Step<'_, Replica>, input: &Input<'_, Replica>) {
        let Some(caller) = self.caller(step) else { return };
        if let Input::Message(from, message) = *input {
            caller.note_state_of_replica(step, from, message);
        }
        match *input {
            Input::Restart { .. } => *caller = Caller::default(),
            Input::Message(from, Msg::Reset) => _ = caller.resets.insert(from, step.at),
            Input::Message(from, &(Msg::ConnectionRefused { call, attempt } | Msg::Declined { call, attempt })) => {
                caller.note_answer(step.at, from, call, attempt, Ending::NotConnected);
            }
            Input::Message(from, &Msg::Reply { call, attempt, status }) => {
                let ending = match status {
                    Status::Served => Ending::Served,
                    Status::Refused => Ending::Refused,
                    Status::Failed => Ending::Failed,
                    Status::Version(_) => return,
                };
                caller.note_answer(step.at, from, call, attempt, ending);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Replica>, to: NodeId, message: &Msg) -> Result<(), String> {
        let Some(caller) = self.caller(step) else { return Ok(()) };
        match message {
            Msg::Call(request @ Request { access: Access::Plain | Access::Read, .. }) => {
                caller.check_attempt(step, to, request).and(caller.check_replica(step, to))
            }
            Msg::Resend(request) => {
                if let Some(attempt) = caller.attempts.get_mut(&request.call).filter(|latest| latest.number == request.attempt) {
                    attempt.to = to;
                    attempt.answer = None;
                }
                caller.check_replica(step, to)
            }
            _ => Ok(()),
        }
    }
}
