//! Drives the populations, groups of clients that generate operations. Decides when each client starts its next operation, and
//! tracks the retry budgets. In a closed loop, a client starts an operation after its previous one has ended. In an open loop,
//! operations arrive at a given rate. *Planned* operations are listed in the workload in advance, and belong to no population.

use super::World;
use super::clients::Client;
use crate::base::collections::ChunkSet;
use crate::base::id::NodeId;
use crate::base::random::{Permutation, RandomStreams};
use crate::base::time::Nanos;
use crate::config::setup::{PlannedOperation, Setup};
use crate::config::workload::{ClientOperation, ListedOperation, LoadModel, ReplicaChoice, RequestGenerator};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::{Event, Schedule};

#[derive(Clone, Debug)]
pub(crate) struct PopulationState {
    pub(super) generator: RequestGenerator,
    /// The index of the population's first client among all clients.
    pub(super) first_client: u32,
    /// The number of arrivals scheduled so far. Unused in a closed loop.
    arrival_count: u32,
    /// The number of operations that the clients have started, which is also the next row of a trace.
    started_count: usize,
    /// The number of keys that the clients have taken, if each update takes a fresh one.
    fresh_key_count: Option<u32>,
    /// The number of operations that the clients may still start; `None` without a limit.
    operations_left: Option<u64>,
    /// The token bucket of the retry budget, in fixed point: one retry costs 2^64.
    retry_tokens: u128,
    /// `None` unless the clients send [one operation at a time](crate::workload::Population::is_one_at_a_time).
    pool: Option<ClientPool>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct ClientPool {
    /// The clients without an open operation.
    idle: Vec<u32>,
    /// Whether an arrival waits for a client. No further arrival is scheduled meanwhile.
    is_stalled: bool,
}

/// The capacity of the token bucket, which starts full: 10 retries.
const RETRY_TOKENS_MAX: u128 = 10 << 64;

impl PopulationState {
    /// Takes a token for one retry. Returns whether the retry is allowed. Without a budget, every retry is allowed.
    pub(super) fn take_retry_token(&mut self) -> bool {
        if self.generator.population.retries.is_none_or(|retries| retries.budget.is_none()) {
            return true;
        }
        let remaining_tokens = self.retry_tokens.checked_sub(1 << 64);
        self.retry_tokens = remaining_tokens.unwrap_or(self.retry_tokens);
        remaining_tokens.is_some()
    }

    /// Adds the tokens that one new operation earns.
    fn add_retry_tokens(&mut self) {
        if let Some(budget) = self.generator.population.retries.and_then(|retries| retries.budget) {
            self.retry_tokens = (self.retry_tokens + budget.of_two_pow_64()).min(RETRY_TOKENS_MAX);
        }
    }

    fn is_trace_over(&self) -> bool {
        self.generator.trace.as_ref().is_some_and(|trace| self.started_count >= trace.row_count as usize)
    }

    /// The part of the state that exploration compares.
    pub(crate) fn search_state(&self) -> (u32, u128, Option<&ClientPool>) {
        (self.arrival_count, self.retry_tokens, self.pool.as_ref())
    }

    /// The client that sends an operation which is due at `client`; `None` if the operation has to wait for an idle client.
    fn take_client(&mut self, client: u32) -> Option<u32> {
        let Some(pool) = &mut self.pool else { return Some(client) };
        pool.is_stalled = pool.idle.is_empty();
        (!pool.is_stalled).then(|| pool.idle.swap_remove(self.generator.choose_client(self.arrival_count, pool.idle.len())))
    }
}

/// Creates the populations and all clients. Clients of planned operations come first.
pub(super) fn build_populations<R>(
    run: &Setup,
    planned_operations: &[PlannedOperation<R>],
    streams: &RandomStreams,
    ranks: &Permutation,
) -> (Vec<PopulationState>, Vec<Client>) {
    let planned_clients =
        (0..run.clients).map(|client| Client::new(ranks.rank(run.nodes + client), Client::NO_POPULATION, NodeId(0)));
    let mut clients: Vec<Client> = planned_clients.collect();
    // A planned client's home is the replica of its first operation. Iterate in reverse, so that the first operation wins.
    for PlannedOperation { client, to, .. } in planned_operations.iter().rev() {
        clients.get_mut(*client as usize).into_iter().for_each(|client| client.home = *to);
    }
    let mut states: Vec<PopulationState> = Vec::new();
    let mut population_numbers = ChunkSet::new();
    for (index, population) in (0..).zip(&run.populations) {
        assert!(population_numbers.insert(population.number), "two populations have the number {}", population.number);
        let first_client = clients.len() as u32;
        clients.extend(
            (0..population.clients)
                .map(|client| Client::new(ranks.rank(run.nodes + first_client + client), index, population.home(client))),
        );
        let generator = RequestGenerator::new(population, streams, run);
        let limit = population.operations.map(|limit| u64::from(limit) * u64::from(population.clients));
        let operations_left = limit.into_iter().chain(generator.trace.as_ref().map(|trace| u64::from(trace.row_count))).min();
        let is_pooled = matches!(population.load_model, LoadModel::Open { .. }) && population.is_one_at_a_time;
        states.push(PopulationState {
            pool: is_pooled.then(|| ClientPool { idle: (first_client..clients.len() as u32).collect(), is_stalled: false }),
            generator,
            first_client,
            arrival_count: 0,
            started_count: 0,
            fresh_key_count: population.has_fresh_keys.then_some(0),
            operations_left,
            retry_tokens: RETRY_TOKENS_MAX,
        });
    }
    (states, clients)
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(super) fn start_populations(&mut self) {
        for index in 0..self.populations.len() {
            let PopulationState { generator, first_client, .. } = &self.populations[index];
            let (first, client_count, start) = (*first_client, generator.population.clients, generator.population.from);
            match generator.population.load_model {
                LoadModel::Open { .. } | LoadModel::Listed { .. } => self.schedule_arrival(index as u32, start.0),
                LoadModel::Closed { .. } => (first..first + client_count).for_each(|client| {
                    let think_time = self.populations[index].generator.think_time(client - first, 0);
                    self.schedule_operation_start(index as u32, client, start.0.saturating_add(think_time));
                }),
            }
        }
    }

    /// Schedules the next arrival. In an open loop, it comes `delay` plus one inter-arrival time from now. If the population
    /// follows a list of operations or a trace with times, it comes at the listed time.
    fn schedule_arrival(&mut self, population: u32, delay: Nanos) {
        let state = &mut self.populations[population as usize];
        let number = state.arrival_count;
        state.arrival_count = number.wrapping_add(1);
        let (client, wait) = match &state.generator.population.load_model {
            LoadModel::Listed { operations } => match operations.get(number as usize) {
                Some(listed) => (listed.client, listed.at.0.saturating_sub(self.now.0)),
                None => return,
            },
            _ => {
                let wait = match state.generator.trace.as_ref().and_then(|trace| trace.offset(state.started_count)) {
                    Some(offset) => state.generator.population.from.0.saturating_add(offset).saturating_sub(self.now.0),
                    None => delay.saturating_add(state.generator.arrival_interval(number)),
                };
                (number % state.generator.population.clients, wait)
            }
        };
        let client = state.first_client + client;
        self.schedule_operation_start(population, client, wait);
    }

    /// In a closed loop, schedules the client's next operation after its think time. In a pool, makes the client idle.
    pub(super) fn schedule_next_operation(&mut self, population: u32, client: u32) {
        if let Some(pool) = &mut self.populations[population as usize].pool {
            pool.idle.push(client);
            if std::mem::take(&mut pool.is_stalled) {
                // Without this nanosecond, a list of the same operations could start the next before the last has ended.
                self.schedule_operation_start(population, client, 1);
            }
        }
        let state = &self.populations[population as usize];
        if let LoadModel::Closed { .. } = state.generator.population.load_model {
            let think_time =
                state.generator.think_time(client - state.first_client, self.clients[client as usize].operations_started);
            self.schedule_operation_start(population, client, think_time);
        }
    }

    /// Schedules a client's next operation after `wait`, unless that would exceed its limit of operations or its end time.
    fn schedule_operation_start(&mut self, population: u32, client: u32, wait: Nanos) {
        let state = &self.populations[population as usize];
        let config = &state.generator.population;
        let at = self.now.0.saturating_add(wait);
        let is_done = config.operations.is_some_and(|max| self.clients[client as usize].operations_started >= max);
        if !is_done && !state.is_trace_over() && at < config.until.0.min(self.run.duration) {
            self.scheduled_operation_count += 1;
            self.schedule_client_event(client, wait, Event::NextOperation);
        }
    }

    /// Generates and starts a client's next operation, which is now due.
    #[inline(never)]
    pub(super) fn start_next_operation(&mut self, client: u32) {
        self.scheduled_operation_count -= 1;
        let state = &mut self.populations[self.clients[client as usize].population as usize];
        // In a closed loop, another client may have taken the last row meanwhile.
        if state.is_trace_over() {
            return;
        }
        let Some(client) = state.take_client(client) else { return };
        let Client { population, operations_started: operation_number, preferred_replica, .. } = self.clients[client as usize];
        self.clients[client as usize].operations_started += 1;
        let state = &mut self.populations[population as usize];
        let row = state.started_count;
        state.started_count += 1;
        state.add_retry_tokens();
        state.operations_left = state.operations_left.map(|left| left.saturating_sub(1));
        if state.operations_left == Some(0) {
            self.hosts.meter.end_population(population as usize, self.now);
            self.signatures.meter.end_population(population as usize, self.now);
            self.links.meter().end_population(population as usize, self.now);
            self.observations.queues.iter_mut().for_each(|queues| queues.meter.end_population(population as usize, self.now));
        }
        let index_in_population = client - state.first_client;
        let lock = self.requested_locks.get(&client).copied();
        let last_seen = |key| self.last_values.get(&(client, key)).copied();
        let listed = match &state.generator.population.load_model {
            LoadModel::Listed { operations } => Some(operations[state.arrival_count as usize - 1].clone()),
            _ => None,
        };
        let mut client_operation = match &listed {
            Some(listed) => state.generator.listed_operation(&listed.operation, last_seen, client, lock),
            None => state.generator.next_operation(index_in_population, operation_number, row, last_seen, client, lock),
        };
        if let (None, Some(own_count)) = (&listed, state.fresh_key_count) {
            let mut used = self.run.settings.planned_fresh_keys.clone();
            used.end += self.populations.iter().filter_map(|state| state.fresh_key_count).sum::<u32>();
            let (state, first_unused) = (&mut self.populations[population as usize], used.end);
            state.generator.assign_fresh_keys(index_in_population, operation_number, &mut client_operation, &mut used);
            state.fresh_key_count = Some(own_count + (used.end - first_unused));
        }
        let state = &self.populations[population as usize];
        if let ClientOperation::Acquire { key, .. } = client_operation {
            self.requested_locks.insert(client, (key, 0));
        }
        let target = match &listed {
            Some(listed) => listed.to,
            None => state.generator.first_replica(index_in_population, operation_number, preferred_replica),
        };
        let timeout = state.generator.population.timeout;
        let is_closed_loop = matches!(state.generator.population.load_model, LoadModel::Closed { .. });
        if let Some(record) = self.active_script.as_mut().and_then(|script| script.record.as_mut()) {
            let operation = client_operation.without_client_state();
            let entry = ListedOperation { at: self.now, client: index_in_population, to: target, operation };
            record.operations.push((population, entry));
        }
        let request = (self.make_request)(self.operations.next_id(), &client_operation);
        let trace = state.generator.trace.as_deref();
        if let Some(size) = trace.and_then(|trace| trace.sizes.get(row)) {
            self.links.recorded.add_size(&request, *size);
        }
        let operation = self.operations.add(client, target, request);
        if let Some(service_time) = trace.and_then(|trace| trace.service_times.get(row)) {
            self.links.recorded.add_service_time(operation, *service_time);
        }
        self.operations.accesses.push(client_operation.access());
        self.start_operation(operation, timeout, Some((population, operation_number)));
        if !is_closed_loop {
            self.schedule_arrival(population, 0);
        }
    }

    /// Sets the replica that the client will contact next, if its population uses [`ReplicaChoice::Sticky`].
    pub(super) fn update_preferred_replica(&mut self, client: u32, to: NodeId) {
        let client = &mut self.clients[client as usize];
        let state = self.populations.get(client.population as usize);
        if state.is_some_and(|state| state.generator.population.replica_choice == ReplicaChoice::Sticky) {
            client.preferred_replica = to;
        }
    }

    /// Remembers the register value or fencing token in a response, for the client's later compare-and-set or lock operations.
    pub(super) fn remember_value(&mut self, client: u32, request: &A::Request, response: &A::Response) {
        let population = self.clients[client as usize].population;
        let Some(state) = self.populations.get(population as usize) else { return };
        let mix = &state.generator.population.mix;
        if mix.cas | mix.locks == 0 {
            return;
        }
        match A::observed_value_with(&self.options, request, response) {
            Some((key, value)) if mix.cas > 0 => drop(self.last_values.insert((client, key), value)),
            // A fencing token of 0 means that the client does not hold the lock.
            Some((_, 0)) => drop(self.requested_locks.remove(&client)),
            Some(lock) => drop(self.requested_locks.insert(client, lock)),
            None => {}
        }
    }
}
