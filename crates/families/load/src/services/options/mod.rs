//! The options of the protocol, and its planted mistakes.

mod call;
pub(super) mod cautions;
mod graph;
mod needs;
mod presets;
pub(super) mod promises;
mod service;

pub(super) use call::{Balancer, Budget, BudgetBase, CallOptions, Jitter, LoadSignal, RetryAvoids, RetryOn};
pub(crate) use graph::layout;
pub(super) use graph::{Edge, Service};
pub(super) use service::{CallOrder, Discipline, ServiceOptions};

use quorate::options::Tables;
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = graph::build)]
pub(crate) struct Settings {
    /// The time after the last fault or burst of load within which the system must recover.
    #[option(default = "10s", range = "0s"..="1000h")]
    pub(super) recovery_time: Nanos,
    /// The system has recovered when operations succeed at least this often, relative to the time before the first fault or burst.
    #[option(default = 0.9, range = 0.01..=0.99)]
    pub(super) recovery_share: f64,
    /// Empty once `services` is built.
    #[option(group)]
    tables: Tables<ServiceOptions>,
    /// In the order of their nodes.
    #[option(computed)]
    pub(super) services: Vec<Service>,
    #[option(computed)]
    pub(super) duration: Nanos,
    /// The disjoint periods of the measurement window, as `(from, until)`. Empty if the scenario has no `[window]`.
    #[option(computed)]
    pub(super) window: Vec<(Time, Time)>,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

impl Settings {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    pub(super) fn index_of(&self, node: NodeId) -> usize {
        self.services.partition_point(|service| service.nodes.end <= node.0)
    }

    pub(super) fn service_of(&self, node: NodeId) -> &Service {
        &self.services[self.index_of(node)]
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = &service::Group> {
        self.services.iter().flat_map(|service| &service.options.groups.0).map(|(_, group)| group)
    }

    /// The edge from the caller's service that leads to `callee`, if there is one.
    pub(super) fn find_edge(&self, caller: NodeId, callee: NodeId) -> Option<&Edge> {
        self.service_of(caller).edges.iter().find(|edge| edge.nodes.contains(&callee.0))
    }

    /// The index, among the edges of the caller's service, of the one that leads to `callee`.
    pub(super) fn edge_between(&self, caller: NodeId, callee: NodeId) -> usize {
        let edges = &self.service_of(caller).edges;
        edges.iter().position(|edge| edge.nodes.contains(&callee.0)).expect("messages follow the edges of the graph")
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// a call that is not idempotent is retried after a timeout
    #[variant(caught_by = "effect-at-most-once")]
    #[exempt(worlds = "needs a call that is not idempotent", search = "needs a call that is not idempotent")]
    RetryUnsafe,
    /// a call counts as successful if no error arrives before the timeout
    #[variant(caught_by = "success-was-served")]
    SilenceIsSuccess,
    /// retries after a timeout bypass the retry budget
    #[variant(caught_by = "retries-bounded")]
    #[exempt(worlds = "needs a retry budget", search = "needs a retry budget")]
    UnbudgetedRetries,
    /// a half-open circuit breaker lets every attempt through
    #[variant(caught_by = "breaker-holds")]
    #[exempt(worlds = "needs a circuit breaker", search = "needs a circuit breaker")]
    BreakerFlap,
    /// errors do not count as load, so a replica that fails at once attracts the traffic
    #[variant(caught_by = "prefers-less-loaded")]
    #[exempt(worlds = "needs a balancer that compares loads", search = "needs two replicas to choose from")]
    Sinkhole,
    /// the two choices may be the same replica, although they should be distinct
    #[variant(caught_by = "prefers-less-loaded")]
    #[exempt(worlds = "needs a balancer that compares loads", search = "needs two replicas to choose from")]
    SameHostTwice,
    /// a balancer takes the minimum of all load reports instead of two random ones
    #[variant(caught_by = "no-herd")]
    #[exempt(worlds = "needs load reports", search = "needs load reports")]
    StaleHerd,
    /// a balancer measures response times on the wall clock
    #[variant(caught_by = "durations-not-negative")]
    #[exempt(worlds = "needs a balancer that uses response times", search = "needs a clock that jumps")]
    WallClockDuration,
    /// a hedged call whose attempts have failed waits for its deadline if the budget denies the next hedge
    #[variant(caught_by = "hedges-at-once")]
    #[exempt(worlds = "needs hedge-on-failure", search = "needs hedge-on-failure")]
    HedgeHangs,
    /// a failed attempt does not cut the hedging delay short, despite hedge-on-failure
    #[variant(caught_by = "hedges-at-once")]
    #[exempt(worlds = "needs hedge-on-failure", search = "needs hedge-on-failure")]
    HedgeWaits,
}

fn require(condition: bool, field: &'static str, message: &str) -> Result<(), OptionError> {
    if condition { Ok(()) } else { Err(OptionError { field, message: message.to_string() }) }
}
