//! The replicated state machine: a map from keys to registers, lists, counters or locks ([`Object`]). Every change is a
//! [`Command`], which is logged first and executed once, no matter how often the client retries. The simulator tracks each change
//! by an [`UpdateId`], to check that none is lost.

mod counters;
mod lists;
mod locks;
mod object;
mod page_table;
mod paged_map;
mod registers;
mod request;
mod responses;
#[cfg(test)]
mod tests;

use counters::Counters;
use lists::Lists;
use locks::Locks;
pub use object::Object;
use quorate_derive::Wire;
use quorate_engine::state::Datum;
use quorate_engine::trace::{list_briefly, list_entries_briefly};
use quorate_engine::{Actor, Context, NodeId, OpId, UpdateId};
use registers::Registers;
pub use request::{Access, Request, Response};
use responses::ResponseCache;

/// The `origin` for [`Machine::apply`] in protocols that do not record which node first logged a command. Origins are part of the
/// machine's state, so all replicas must use the same one.
pub const UPDATE_ORIGIN: NodeId = NodeId(0);

/// A log entry: a request that may change the state.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Command {
    /// Identifies the client's operation. Retries reuse the id, which allows deduplication.
    pub operation: OpId,
    pub request: Request,
}

/// The replicated state machine: the objects, plus a cache of responses for answering retries.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Machine {
    state: State,
    responses: ResponseCache,
}

/// The objects, all of the same kind.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
#[wire(untagged)]
enum State {
    Registers(Registers),
    Lists(Lists),
    Counters(Counters),
    Locks(Locks),
}

/// The changes that a command made.
#[derive(Default)]
struct Changes {
    has_changed: bool,
    /// The first update that the command superseded. It is stored inline, so that the common case needs no allocation.
    superseded: Option<UpdateId>,
    /// Any other superseded updates. Only transactions have these.
    more_superseded: Vec<UpdateId>,
}

impl Changes {
    /// Records that the state changed, and that the change superseded the update `old`, if any.
    fn record(&mut self, old: Option<UpdateId>) {
        self.has_changed = true;
        match self.superseded {
            None => self.superseded = old,
            Some(_) => self.more_superseded.extend(old),
        }
    }

    #[inline]
    fn superseded_updates(&self) -> impl Iterator<Item = UpdateId> {
        self.superseded.iter().chain(&self.more_superseded).copied()
    }
}

impl Default for Machine {
    /// A machine with registers.
    fn default() -> Machine {
        Machine::new(Object::Kv)
    }
}

impl From<Machine> for Datum {
    fn from(machine: Machine) -> Datum {
        machine.to_datum()
    }
}

impl Machine {
    pub fn new(object: Object) -> Machine {
        let state = match object {
            Object::Kv => State::Registers(Registers::default()),
            Object::ListAppend => State::Lists(Lists::default()),
            Object::Counter => State::Counters(Counters::default()),
            Object::Lock => State::Locks(Locks::default()),
        };
        Machine { state, responses: ResponseCache::default() }
    }

    /// The cached response to an operation, or `None` if it has not been applied or [`Machine::execute_for_client`] has discarded
    /// the response.
    #[inline]
    pub fn cached_response(&self, operation: OpId) -> Option<&Response> {
        self.responses.get(operation)
    }

    /// Whether the operation's command has been applied.
    #[inline]
    pub fn has_applied(&self, operation: OpId) -> bool {
        self.responses.contains(operation)
    }

    /// Evaluates a read-only request.
    pub fn read(&self, request: &Request) -> Response {
        let response = match &self.state {
            State::Registers(registers) => registers.read(request),
            State::Lists(lists) => lists.read(request),
            State::Counters(counters) => counters.read(request),
            State::Locks(_) => None,
        };
        response.unwrap_or_else(|| unreachable!("{request:?} is not a read of this machine's object type"))
    }

    /// Each register's key and value, in ascending order of keys. Empty for other objects.
    pub fn registers(&self) -> impl Iterator<Item = (u32, u64)> {
        let registers = match &self.state {
            State::Registers(registers) => Some(registers.values()),
            _ => None,
        };
        registers.into_iter().flatten()
    }

    /// Each list's key and values, in ascending order of keys. Empty for other objects.
    pub fn lists(&self) -> impl Iterator<Item = (u32, &[u64])> {
        let lists = match &self.state {
            State::Lists(lists) => Some(lists.entries()),
            _ => None,
        };
        lists.into_iter().flatten()
    }

    /// The content by key, as declared state.
    pub fn to_datum(&self) -> Datum {
        match &self.state {
            State::Registers(registers) => Datum::map(registers.values()),
            State::Lists(lists) => Datum::map(lists.entries().map(|(key, values)| (key, Datum::list(values.iter().copied())))),
            State::Counters(counters) => Datum::map(counters.by_key.iter().map(|(key, count)| (*key, *count))),
            State::Locks(locks) => Datum::map(locks.tokens()),
        }
    }

    /// The objects by key, for [`Actor::describe_state`].
    pub fn describe(&self) -> String {
        match &self.state {
            State::Registers(registers) => list_entries_briefly(registers.values()),
            State::Lists(lists) => {
                list_entries_briefly(lists.entries().map(|(key, values)| (key, format!("[{}]", list_briefly(values)))))
            }
            State::Counters(counters) => list_entries_briefly(&counters.by_key),
            State::Locks(locks) => locks.describe(),
        }
    }

    /// Applies a command and reports its changes to the simulator. `origin` is the node that first logged the command. A command
    /// whose operation has been applied before changes nothing, and gets the first response again.
    ///
    /// The simulator checks that no acknowledged update is lost. A write, grant or release must survive until a later update
    /// supersedes it. Appends and additions must survive forever.
    ///
    /// # Panics
    /// If [`Machine::execute_for_client`] has discarded that response.
    pub fn apply<A: Actor>(&mut self, ctx: &mut Context<'_, A>, command: &Command, origin: NodeId) -> Response {
        if !self.has_applied(command.operation) {
            return self.execute(ctx, command, origin);
        }
        self.cached_response(command.operation).expect("the response was discarded; ask `has_applied` first").clone()
    }

    /// Like [`Machine::apply`], but executes a retried command again. It serves a caller that has asked [`Machine::has_applied`],
    /// and a planted mistake.
    pub fn execute<A: Actor>(&mut self, ctx: &mut Context<'_, A>, command: &Command, origin: NodeId) -> Response {
        let Command { operation, request } = command;
        // A byzantine node may invent any operation.
        let update = UpdateId { origin, number: operation.0.wrapping_add(1) };
        let (response, changes) = self.apply_request(request, update);
        if changes.has_changed {
            ctx.report_accepted(*operation, update);
        }
        changes.superseded_updates().filter(|old| *old != update).for_each(|old| ctx.report_superseded(old, update));
        self.responses.insert(*operation, response.clone());
        response
    }

    /// Like [`Machine::execute`] with [`UPDATE_ORIGIN`], but limits the cached responses to the last one of each client and those
    /// to the latest 1,024 commands. [`Machine::has_applied`] still knows every operation.
    pub fn execute_for_client<A: Actor>(&mut self, ctx: &mut Context<'_, A>, command: &Command, client: NodeId) -> Response {
        let response = self.execute(ctx, command, UPDATE_ORIGIN);
        self.responses.assign_to_client(command.operation, client);
        response
    }

    fn apply_request(&mut self, request: &Request, update: UpdateId) -> (Response, Changes) {
        let mut changes = Changes::default();
        let response = match &mut self.state {
            State::Registers(registers) => registers.apply(request, update, &mut changes),
            State::Lists(lists) => lists.apply(request, update, &mut changes),
            State::Counters(counters) => counters.apply(request, update, &mut changes),
            State::Locks(locks) => locks.apply(request, update, &mut changes),
        };
        (response.unwrap_or_else(|| unreachable!("{request:?} does not fit this machine's object type")), changes)
    }

    /// Tells the simulator which updates of `previous` this machine supersedes. Call this when the node replaces `previous` with
    /// this machine, for example on installing a snapshot.
    pub fn report_superseded_updates<A: Actor>(&self, ctx: &mut Context<'_, A>, previous: &Machine) {
        let report_replacement = |(old, new): (UpdateId, UpdateId)| {
            if old != new {
                ctx.report_superseded(old, new);
            }
        };
        match (&self.state, &previous.state) {
            (State::Registers(current), State::Registers(previous)) => {
                current.replacements(previous).for_each(report_replacement)
            }
            (State::Locks(current), State::Locks(previous)) => current.replacements(previous).for_each(report_replacement),
            // Appends and additions are never replaced.
            _ => {}
        }
    }

    /// Tells the simulator that the node now has this machine's updates. Call this after receiving the machine from another node.
    pub fn report_applied_updates<A: Actor>(&self, ctx: &mut Context<'_, A>) {
        self.for_each_update(|update| ctx.report_applied(update));
    }

    /// Calls `visit` with every update that has not been superseded.
    fn for_each_update(&self, mut visit: impl FnMut(UpdateId)) {
        match &self.state {
            State::Registers(registers) => registers.updates().for_each(visit),
            State::Locks(locks) => locks.updates().for_each(visit),
            State::Lists(Lists { updates, .. }) | State::Counters(Counters { updates, .. }) => {
                updates.iter().for_each(|(_, update)| visit(*update));
            }
        }
    }

    /// The digest of all objects, kept up to date with each change.
    #[inline]
    pub fn digest(&self) -> u64 {
        match &self.state {
            State::Registers(registers) => registers.digest,
            State::Lists(lists) => lists.digest,
            State::Counters(counters) => counters.digest,
            State::Locks(locks) => locks.digest,
        }
    }

    /// Recomputes [`Machine::digest`] from scratch.
    pub fn compute_digest(&self) -> u64 {
        match &self.state {
            State::Registers(registers) => registers.compute_digest(),
            State::Lists(lists) => lists.compute_digest(),
            State::Counters(counters) => counters.compute_digest(),
            State::Locks(locks) => locks.compute_digest(),
        }
    }

    /// Number of keys that were ever written.
    pub fn len(&self) -> usize {
        match &self.state {
            State::Registers(registers) => registers.len(),
            State::Lists(lists) => lists.len(),
            State::Counters(counters) => counters.len(),
            State::Locks(locks) => locks.len(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
