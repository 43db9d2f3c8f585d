//! The life cycle of a client operation. An *attempt* sends requests, follows redirects and collects replies, in as many *rounds*
//! as the protocol needs. The client makes further attempts, under the same operation id, until it knows the result or gives up.
//!
//! A reply never sends further requests directly, but schedules an event that does. A client without latency receives the reply
//! while a handler's effects are being applied, and sending at that point would re-enter the effect loop.

use super::World;
use super::operations::{ClientPhase, ClientReply};
use super::stream::WorldEvent;
use crate::base::chain::Chain;
use crate::base::id::{NodeId, OpId};
use crate::base::operation_status::OperationStatus;
use crate::base::panics::Blame;
use crate::base::time::Nanos;
use crate::measure::ledger::Observer;
use crate::measure::outcome::FormerTarget;
use crate::protocol::actor::{Actor, ClientStep};
use crate::protocol::reply::ReplyBody;
use crate::protocol::wait_causes::Delay;
use crate::world::schedule::{Event, Schedule};

/// The maximum number of redirects that a client follows in one attempt.
const REDIRECTS_MAX: u32 = 8;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Starts an operation that the workload has planned.
    pub(crate) fn invoke(&mut self, operation: OpId) {
        let timeout = self.operations.timeout(operation);
        self.start_operation(operation, timeout, None);
    }

    /// Starts an operation that is not in the workload, on behalf of client 0 and without a timeout.
    pub(crate) fn start_unplanned_operation(&mut self, to: NodeId, request: A::Request) -> OpId {
        let operation = self.operations.add(0, to, request);
        self.start_operation(operation, None, None);
        operation
    }

    /// Records the invocation of an operation, and sends its first requests. `population` is the index of the client's population
    /// and the operation's sequence number at that client, if the operation was generated.
    pub(super) fn start_operation(&mut self, operation: OpId, timeout: Option<Nanos>, population: Option<(u32, u32)>) {
        let event_number = self.operations.next_client_event_number();
        let outcome = &mut self.operations.outcomes[operation.index()];
        outcome.record_invocation(self.now, event_number);
        let client = outcome.client;
        A::prepare_request(&self.options, client, &mut self.operations.exchanges[operation.index()].0);
        self.operations.begin(operation, population);
        self.emit(WorldEvent::OperationStarted(operation));
        if let Some(timeout) = timeout {
            self.schedule_client_event(client, timeout, Event::Timeout(operation));
        }
        self.send_requests(operation);
    }

    /// Sends the current round's request to the replicas that the protocol chooses, and starts the attempt timeout.
    #[inline(never)]
    fn send_requests(&mut self, operation: OpId) {
        let open_operation = self.operations.open.get_mut(&operation).expect("only operations in progress send requests");
        let outcome = &mut self.operations.outcomes[operation.index()];
        if open_operation.phase == ClientPhase::BeforeAttempt {
            open_operation.attempts += 1;
            open_operation.redirects = 0;
            (open_operation.depth, outcome.depth) = (0, 0);
            outcome.attempts = outcome.attempts.saturating_add(1);
            if let Some(sampler) = &mut self.sampler {
                sampler.current.retries += u64::from(open_operation.attempts > 1);
            }
        }
        open_operation.phase = ClientPhase::AwaitingReplies;
        open_operation.wait_generation += 1;
        if S::TIMED && outcome.to != open_operation.target {
            self.operations.former_targets.push(FormerTarget { operation, replica: outcome.to, until: self.now });
        }
        outcome.to = open_operation.target;
        let request = open_operation.request.as_ref().unwrap_or(&self.operations.exchanges[operation.index()].0);
        let mut targets = std::mem::take(&mut self.request_targets);
        let blame = Blame(open_operation.target);
        A::request_targets(&self.options, self.run.nodes, request, open_operation.target, &mut targets);
        assert!(!targets.is_empty(), "`request_targets` chose no recipient for operation {}", operation.0);
        blame.release();
        open_operation.pending_requests.extend(targets.iter().map(|to| (open_operation.attempts, *to)));
        let follow_up = open_operation.request.clone().map(|request| (open_operation.round, request));
        let (depth, wait_generation, client) = (open_operation.depth, open_operation.wait_generation, outcome.client);
        if let Some((population_index, _)) = open_operation.population
            && let Some(retries) = &self.populations[population_index as usize].generator.population.retries
        {
            let attempt_timeout = retries.attempt_timeout;
            self.schedule_client_event(client, attempt_timeout, Event::WaitOver(operation, wait_generation));
        }
        for to in targets.drain(..) {
            self.send_request(operation, to, depth, follow_up.clone());
        }
        self.request_targets = targets;
    }

    /// Handles the end of a client's wait: sends the next requests or, if replies were outstanding, retries or gives up.
    pub(super) fn handle_wait_expiry(&mut self, operation: OpId, wait_generation: u32) {
        let phase =
            self.operations.open.get(&operation).filter(|open| open.wait_generation == wait_generation).map(|open| open.phase);
        if phase.is_some() {
            self.recorder.waits(|waits| waits.end_client_wait(self.now, operation, Delay::ClientTimeout));
        }
        match phase {
            Some(ClientPhase::BeforeAttempt | ClientPhase::BeforeMoreRequests) => self.send_requests(operation),
            Some(ClientPhase::AwaitingReplies) => self.retry_or_give_up(operation),
            None => {} // the operation has ended, or a newer wait has replaced this one
        }
    }

    /// Schedules the operation's next requests after `delay`. Even a delay of 0 goes through an event (see the module comment).
    fn schedule_requests(&mut self, operation: OpId, phase: ClientPhase, delay: Nanos) {
        let open = self.operations.open.get_mut(&operation).expect("only operations in progress send requests");
        open.phase = phase;
        self.recorder.waits(|waits| waits.back_off(operation));
        open.wait_generation += 1;
        let event = Event::WaitOver(operation, open.wait_generation);
        self.schedule_client_event(self.operations.outcomes[operation.index()].client, delay, event);
    }

    /// Handles a response, a refusal or a redirect. `chain` has led to the reply.
    pub(super) fn handle_reply(&mut self, reply: ClientReply<A>, chain: Chain) {
        let depth = chain.depth();
        let ClientReply { operation, from, round, body } = reply;
        let Some(open_operation) = self.operations.open.get_mut(&operation) else {
            let has_given_up = self.operations.outcomes[operation.index()].status == OperationStatus::Unknown;
            if has_given_up && matches!(body, ReplyBody::Response(_)) {
                self.operations.late_responses.entry(operation).or_insert(self.now);
            }
            return;
        };
        match body {
            // Ignore replies to earlier rounds.
            _ if open_operation.round != round => {}
            ReplyBody::Response(response) if A::is_indefinite(&response) => {
                self.close_operation(operation, OperationStatus::Unknown)
            }
            ReplyBody::Response(response) => {
                open_operation.responses.retain(|(node, _)| *node != from);
                open_operation.responses.push((from, response));
                if chain.skipped() > 0 {
                    let delays = self.operations.retried_delays.entry(operation).or_default();
                    *delays = chain.full_depth().max(*delays);
                }
                open_operation.depth = open_operation.depth.max(depth);
                let request = open_operation.request.as_ref().unwrap_or(&self.operations.exchanges[operation.index()].0);
                let blame = Blame(from);
                let step = A::on_replies(&self.options, request, &open_operation.responses);
                blame.release();
                match step {
                    ClientStep::Wait => {}
                    ClientStep::Answer(response) => self.complete_operation(operation, from, response),
                    ClientStep::Next(request) => {
                        open_operation.round += 1;
                        open_operation.request = Some(request);
                        open_operation.responses.clear();
                        self.schedule_requests(operation, ClientPhase::BeforeMoreRequests, 0);
                    }
                }
            }
            ReplyBody::Refusal => {
                if open_operation.remove_pending(from) && open_operation.is_attempt_refused() {
                    open_operation.depth = open_operation.depth.max(depth);
                    let state = open_operation.population.map(|(index, _)| &self.populations[index as usize]);
                    let retries = state.and_then(|state| state.generator.population.retries);
                    if retries.is_some_and(|retries| retries.retry_refused) {
                        return self.retry_or_give_up(operation);
                    }
                    self.operations.outcomes[operation.index()].record_final_refusal();
                    self.give_up(operation);
                }
            }
            ReplyBody::Redirect(to) => {
                if open_operation.remove_pending(from) {
                    open_operation.depth = open_operation.depth.max(depth);
                    open_operation.redirects += 1;
                    if open_operation.redirects > REDIRECTS_MAX {
                        return self.retry_or_give_up(operation);
                    }
                    open_operation.target = to;
                    let outcome = &mut self.operations.outcomes[operation.index()];
                    outcome.redirects = outcome.redirects.saturating_add(1);
                    let client = outcome.client;
                    self.update_preferred_replica(client, to);
                    self.schedule_requests(operation, ClientPhase::BeforeMoreRequests, 0);
                }
            }
        }
    }

    /// Handles a failed attempt. Retries after a backoff if the retry policy and the retry budget allow it.
    #[inline(never)]
    fn retry_or_give_up(&mut self, operation: OpId) {
        let open = self.operations.open.get_mut(&operation).expect("only operations in progress have attempts");
        let Some((population_index, operation_number)) = open.population else { return self.give_up(operation) };
        let state = &mut self.populations[population_index as usize];
        let Some(retries) = state.generator.population.retries.filter(|retries| open.attempts < retries.attempts) else {
            return self.give_up(operation);
        };
        if !state.take_retry_token() {
            return self.give_up(operation);
        }
        if retries.use_next_replica {
            open.target = state.generator.next_replica(open.target);
        }
        let next_attempt = open.attempts + 1;
        let index_in_population = self.operations.outcomes[operation.index()].client - state.first_client;
        let draw = state.generator.backoff_draw(index_in_population, operation_number, next_attempt);
        self.schedule_requests(operation, ClientPhase::BeforeAttempt, retries.backoff.delay_before(next_attempt, draw));
    }

    /// Ends an operation without a response. The status is `Refused` only if every request was refused; otherwise the operation
    /// may have taken effect.
    fn give_up(&mut self, operation: OpId) {
        let all_refused = self.operations.open[&operation].pending_requests.is_empty();
        self.close_operation(operation, if all_refused { OperationStatus::Refused } else { OperationStatus::Unknown });
    }

    pub(super) fn time_out_operation(&mut self, operation: OpId) {
        if self.operations.open.contains_key(&operation) {
            self.recorder.waits(|waits| waits.end_client_wait(self.now, operation, Delay::ClientTimeout));
            self.close_operation(operation, OperationStatus::Unknown);
        }
    }

    /// Ends an operation successfully. `from` is the replica that sent the last response.
    fn complete_operation(&mut self, operation: OpId, from: NodeId, response: A::Response) {
        let index = operation.index();
        let client = self.operations.outcomes[index].client;
        if S::TIMED && from != self.operations.outcomes[index].to {
            self.operations.other_responders.insert(operation, from);
        }
        self.update_preferred_replica(client, from);
        self.convergence.acknowledge(self.now, operation, from);
        self.remember_value(client, &self.operations.exchanges[index].0.clone(), &response);
        self.operations.exchanges[index].1 = Some(response);
        self.close_operation(operation, OperationStatus::Ok);
    }

    /// Records the final status of an operation. For a closed-loop client, also schedules its next operation.
    #[inline(never)]
    fn close_operation(&mut self, operation: OpId, status: OperationStatus) {
        let (population, depth) = self.operations.close(operation);
        let event_number = self.operations.next_client_event_number();
        let outcome = &mut self.operations.outcomes[operation.index()];
        outcome.status = status;
        if status == OperationStatus::Unknown {
            outcome.record_giving_up(self.now);
        } else {
            outcome.record_response(self.now, event_number);
            outcome.delays = depth;
        }
        let client = outcome.client;
        self.emit(WorldEvent::OperationEnded(operation));
        if let Some((population_index, _)) = population {
            self.schedule_next_operation(population_index, client);
        }
    }
}
