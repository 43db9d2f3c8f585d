//! Decides which messages are retries. It keeps a number for each node that has lost a message, and an entry for each retry in flight.

use super::{RetryCause, RetryCounts, role_of};
use crate::base::collections::HashMap;
use crate::base::id::NodeId;
use crate::base::link::Endpoints;
use crate::base::message::{MessageKind, MessagePurpose};
use crate::base::queue::Key;

#[derive(Clone, Copy, Debug)]
struct Retry {
    cause: RetryCause,
    is_answer: bool,
}

/// The circumstances of the running handler that make its messages retries.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
struct SendScope {
    /// The number of calls of `Context::repeating` that enclose the current effect, less those of `Context::sending_first`.
    repeating: i32,
    /// If the handler has received a repeat: the link back to its sender, and its cause.
    answering: Option<(Endpoints, RetryCause)>,
}

/// No map is iterated, so hash order cannot affect a run.
#[derive(Clone, Debug)]
pub(crate) struct RetryTracker {
    kinds: &'static [MessageKind],
    /// Bit `kind % 64` is set for each kind with the role `retry`.
    retry_kinds: u64,
    /// Like `retry_kinds`, but all bits are set within a scope. Messages of these kinds avoid the fast path.
    pub(crate) inspected_kinds: u64,
    scope: SendScope,
    /// The scopes of delayed sends, by their numbers.
    suspended: HashMap<u64, SendScope>,
    /// Set if the message that is being routed is a retry.
    outgoing: Option<Retry>,
    /// By [`Key::identity`].
    in_flight: HashMap<(u32, u32), Retry>,
    /// For each node, the repeats to which losses still entitle it: of other messages, and of heartbeats.
    allowances: [Vec<u32>; 2],
    /// Whether all nodes share one allowance, because the ends of a lossy hop are not the nodes that repeat.
    is_pooled: bool,
    pub(crate) counts: RetryCounts,
}

impl RetryTracker {
    pub(crate) fn new(kinds: &'static [MessageKind]) -> RetryTracker {
        let retries = kinds.iter().enumerate().filter(|(_, kind)| kind.role == MessagePurpose::Retry);
        let retry_kinds = retries.fold(0, |bits, (index, _)| bits | 1 << (index % 64));
        RetryTracker {
            kinds,
            retry_kinds,
            inspected_kinds: retry_kinds,
            scope: SendScope::default(),
            suspended: HashMap::default(),
            outgoing: None,
            in_flight: HashMap::default(),
            allowances: Default::default(),
            is_pooled: false,
            counts: RetryCounts::default(),
        }
    }

    fn set_scope(&mut self, scope: SendScope) {
        self.scope = scope;
        self.inspected_kinds = if scope == SendScope::default() { self.retry_kinds } else { u64::MAX };
    }

    #[inline]
    pub(crate) fn end_scope(&mut self) {
        (self.scope, self.inspected_kinds) = (SendScope::default(), self.retry_kinds);
    }

    /// Enters (1) or leaves (-1) a call of `Context::repeating`.
    pub(crate) fn nest(&mut self, step: i32) {
        self.set_scope(SendScope { repeating: self.scope.repeating + step, ..self.scope });
    }

    pub(crate) fn suspend(&mut self, send_number: u64) {
        if self.scope != SendScope::default() {
            self.suspended.insert(send_number, self.scope);
        }
    }

    pub(crate) fn resume(&mut self, send_number: u64) {
        let scope = self.suspended.remove(&send_number);
        self.set_scope(scope.unwrap_or_default());
    }

    /// Starts the scope of the handler of a message.
    #[inline]
    pub(crate) fn receive(&mut self, key: Key, (from, to): Endpoints) {
        if !self.in_flight.is_empty()
            && let Some(Retry { cause, is_answer: false }) = self.in_flight.remove(&key.identity())
        {
            self.set_scope(SendScope { repeating: 0, answering: Some(((to, from), cause)) });
        }
    }

    /// Starts the routing of a message. Returns whether it needs [`RetryTracker::classify`].
    #[inline]
    pub(crate) fn start_message(&mut self, kind: usize) -> bool {
        self.outgoing = None;
        self.inspected_kinds >> (kind % 64) & 1 != 0
    }

    /// `unentitled` is the cause of a repeat to which no loss entitles the sender.
    pub(crate) fn classify(&mut self, kind: usize, link: Endpoints, unentitled: RetryCause) {
        let role = if self.scope.repeating < 0 { role_of(self.kinds[kind], None) } else { self.kinds[kind].role };
        let is_repeat = role == MessagePurpose::Retry || self.scope.repeating > 0 && role != MessagePurpose::Client;
        self.outgoing = match self.scope.answering {
            Some((back, cause)) if back == link && (is_repeat || role == MessagePurpose::Protocol) => {
                Some(Retry { cause, is_answer: true })
            }
            _ if is_repeat => {
                let allowance = self.allowance(link.0, role);
                let cause = if *allowance > 0 { RetryCause::AfterLoss } else { unentitled };
                *allowance = allowance.saturating_sub(1);
                Some(Retry { cause, is_answer: false })
            }
            _ => None,
        };
    }

    /// Starts the routing of the hops that follow the one with this key.
    pub(crate) fn start_relaying(&mut self, key: Key) {
        self.outgoing = self.in_flight.get(&key.identity()).copied();
    }

    #[inline]
    pub(crate) fn outgoing_cause(&self) -> Option<RetryCause> {
        self.outgoing.map(|retry| retry.cause)
    }

    pub(crate) fn is_sending_repeat(&self) -> bool {
        self.outgoing.is_some_and(|retry| !retry.is_answer)
    }

    /// Remembers that the message that is being routed will arrive under this key.
    #[inline]
    pub(crate) fn expect_arrival(&mut self, key: Key) {
        if let Some(retry) = self.outgoing {
            self.in_flight.insert(key.identity(), retry);
        }
    }

    pub(crate) fn forget(&mut self, key: Key) {
        self.in_flight.remove(&key.identity());
    }

    /// Makes all nodes share their allowances from now on.
    pub(crate) fn pool_allowances(&mut self) {
        if !std::mem::replace(&mut self.is_pooled, true) {
            for allowances in &mut self.allowances {
                *allowances = vec![allowances.iter().copied().fold(0, u32::saturating_add)];
            }
        }
    }

    /// `key` is that of the message's arrival, if one was scheduled.
    pub(crate) fn lose(&mut self, kind: usize, (from, to): Endpoints, key: Option<Key>) {
        key.into_iter().for_each(|key| self.forget(key));
        if let Some(role) = self.kinds.get(kind).map(|kind| kind.role).filter(|role| *role != MessagePurpose::Client) {
            for node in [from, to] {
                let allowance = self.allowance(node, role);
                *allowance = allowance.saturating_add(1);
            }
        }
    }

    fn allowance(&mut self, node: NodeId, role: MessagePurpose) -> &mut u32 {
        let index = if self.is_pooled { 0 } else { node.index() };
        let allowances = &mut self.allowances[usize::from(role == MessagePurpose::Heartbeat)];
        allowances.resize(allowances.len().max(index + 1), 0);
        &mut allowances[index]
    }
}
