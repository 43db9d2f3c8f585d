//! The invariants of `policy-rollout`, which together bound the age of every decision. They assume that no node lies.

use super::Node;
use super::messages::{AskedAt, Decision, Health, Message, Request, Response};
use super::plan::Policy;
use crate::verdicts::{is_overdue, require};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const NEWEST_POLICY: ActionCheck<Node> = ActionCheck::invariant::<Enforcers>(
    "newest-policy",
    "a node decides by the newest policy that it has received, and reports the true number of its operations and errors",
);
pub(super) const FETCHES_FRESH: ActionCheck<Node> = ActionCheck::invariant::<Fetches>(
    "fetches-fresh",
    "the answer to a fetch is no older than any policy that was sent before it, and a node decides only within cache-ttl of an answered fetch",
);

pub(super) const STAGES_SAMPLED: ActionCheck<Node> = ActionCheck::invariant::<Samples>(
    "stages-sampled",
    "a leader sends new rules beyond the first stage only when nodes have reported min-samples operations under them",
);

/// Clocks with drift round their readings.
const ROUNDING_NS: Nanos = 2;

/// The newest policy that each node has received since its start, and its answers under these rules.
#[derive(Default)]
struct Enforcers(ChunkMap<NodeId, (Policy, Health)>);

impl Invariant<Node> for Enforcers {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match input {
            Input::Message(_, Message::Fetched(policy, _) | Message::Push(policy) | Message::Poll(Some(policy))) => {
                let (newest, health) = self.0.entry(step.node).or_default();
                if policy.revision > newest.revision {
                    newest.clone_from(policy);
                }
                if health.rules != newest.rules {
                    *health = Health { rules: newest.rules, ..Health::default() };
                }
            }
            Input::Restart { .. } => _ = self.0.remove(&step.node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        let Message::Health(reported) = message else { return Ok(()) };
        let (_, health) = self.0.entry(step.node).or_default();
        require(reported == health, format_args!("its answers amount to {health:?}"))
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let (Request::Access(user), Response::Evaluated { decision, rules, .. }) = (*reply.request, *reply.response) else {
            return Ok(());
        };
        let (policy, health) = self.0.entry(step.node).or_default();
        let is_error = matches!(decision, Decision::Harmed | Decision::Failed);
        health.operations += 1;
        health.errors += u64::from(is_error);
        let is_followed = rules == policy.rules && (is_error || (decision == Decision::Denied) == policy.denied.contains(&user));
        require(is_followed, format_args!("it used the rules {rules}, and its newest policy is {policy:?}"))
    }
}

#[derive(Default)]
struct Fetches {
    /// The highest revision that any leader has sent.
    revision: u32,
    /// Each fetch, with that revision when it first left, and the time when it last left.
    sent: ChunkMap<(NodeId, AskedAt), (u32, Time)>,
    /// When the latest answered fetch of each node left.
    fresh_as_of: ChunkMap<NodeId, Time>,
    first_arrivals: ChunkMap<(NodeId, OpId), Time>,
    /// Raft promises nothing once a voter has lost records.
    has_lost_records: bool,
}

impl Invariant<Node> for Fetches {
    fn note(&mut self, &Step { at, node, .. }: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Request(operation, Request::Access(_)) => _ = self.first_arrivals.entry((node, operation)).or_insert(at),
            Input::Message(_, Message::Fetched(_, asked_at)) => {
                if let Some(&(_, sent_at)) = self.sent.get(&(node, *asked_at)) {
                    let latest = self.fresh_as_of.entry(node).or_insert(sent_at);
                    *latest = sent_at.max(*latest);
                }
            }
            Input::Restart { has_lost_records } => {
                self.fresh_as_of.remove(&node);
                self.has_lost_records |= has_lost_records;
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        match message {
            _ if self.has_lost_records || !step.byzantine.is_empty() => {}
            Message::Fetch(asked_at) => self.sent.entry((step.node, *asked_at)).or_insert((self.revision, step.at)).1 = step.at,
            Message::Push(policy) | Message::Poll(Some(policy)) => self.revision = self.revision.max(policy.revision),
            Message::Fetched(policy, asked_at) => {
                self.revision = self.revision.max(policy.revision);
                let Some((known, _)) = self.sent.get(&(to, *asked_at)) else { return Err(format!("{to} did not ask then")) };
                return require(policy.revision >= *known, format_args!("a leader had sent revision {known} before the fetch"));
            }
            _ => {}
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let arrival = self.first_arrivals.get(&(step.node, reply.operation));
        let Some(arrival) = arrival.filter(|_| !self.has_lost_records && step.byzantine.is_empty()) else { return Ok(()) };
        let Some(sent_at) = self.fresh_as_of.get(&step.node) else { return Err("no fetch of it has an answer".to_string()) };
        let is_fresh = !is_overdue(*arrival, *sent_at, step.options.cache_ttl + ROUNDING_NS);
        require(is_fresh, format_args!("its last answered fetch left at {sent_at}, more than cache-ttl before the request"))
    }
}

/// The most operations that each node has reported to any leader, by rules and node, and their sum by rules.
#[derive(Default)]
struct Samples {
    reports: ChunkMap<(u32, NodeId), u64>,
    totals: ChunkMap<u32, u64>,
    has_lost_records: bool,
}

impl Invariant<Node> for Samples {
    fn note(&mut self, _: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Message(from, &Message::Health(Health { operations, rules, .. })) => {
                let (most, total) = (self.reports.entry((rules, from)).or_default(), self.totals.entry(rules).or_default());
                *total = total.saturating_add(operations.saturating_sub(*most));
                *most = operations.max(*most);
            }
            Input::Restart { has_lost_records } => self.has_lost_records |= has_lost_records,
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        let (Message::Fetched(policy, _) | Message::Push(policy) | Message::Poll(Some(policy))) = message else { return Ok(()) };
        let is_first = step.options.next_stage(0).is_some_and(|size| step.options.stage(size).contains(&to.0));
        if policy.rules == 0 || is_first || self.has_lost_records || !step.byzantine.is_empty() {
            return Ok(());
        }
        let (total, needed) = (self.totals.get(&policy.rules).copied().unwrap_or(0), step.options.min_samples);
        require(total >= needed, format_args!("nodes have reported only {total} of {needed} operations under these rules"))
    }
}
