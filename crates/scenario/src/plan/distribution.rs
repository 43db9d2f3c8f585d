//! A *distribution* keeps apart the values of which a measure makes one number: one for each operation, message or node.

use super::Plan;
use crate::events::EventMeasure;
use crate::expect::{LATENCY, MessageFilter, MetricRef, MetricSource, WINDOW_LATENCY};
use crate::statistics::LatencyScope;
use quorate_engine::event_queries::{EventSource, NodeFilter, Query, Selection};
use quorate_engine::id::NodeSet;

/// The things within a run that each have a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Individuals {
    Operations,
    Messages,
    /// A message counts for its sender.
    Nodes,
    /// Nodes, where a message counts for its receiver.
    Receivers,
    /// Whatever the measure has a value for.
    Events,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Distribution {
    pub metric: MetricRef,
    pub over: Individuals,
}

/// Where a run has the values of a distribution.
#[derive(Clone, PartialEq, Debug)]
pub enum DistributionSource {
    /// Every run keeps the times of its operations.
    Operations(LatencyScope),
    Query(Box<Query>),
}

impl Individuals {
    /// The measure that a figure shows unless the user names one.
    pub fn default_measure(self) -> &'static str {
        match self {
            Individuals::Operations | Individuals::Events => LATENCY,
            Individuals::Messages => "latency(messages())",
            Individuals::Nodes => "arrival(since = request)",
            Individuals::Receivers => "bytes.total",
        }
    }

    fn advice(self) -> &'static str {
        match self {
            Individuals::Operations => "each operation; write latency(operations(…)), op.latency, window.latency or spread(…)",
            Individuals::Messages => "each message; write latency(messages(…)) or bytes(…)",
            Individuals::Nodes => {
                "each node; write arrival(…) for the time at which it gets an update, or a count such as bytes(…) or messages(…)"
            }
            Individuals::Receivers => "each receiver; write messages(…) or bytes(…)",
            Individuals::Events => {
                "each event; write one of latency(…), arrival(…), spread(…), catch_up(…), first(…) and last(…)"
            }
        }
    }
}

impl Distribution {
    /// Resolves the distribution for the plan of one seed.
    ///
    /// # Errors
    /// Fails unless each individual has its own value of the measure.
    pub fn source(&self, plan: &Plan) -> Result<DistributionSource, String> {
        let refusal = || format!("this has no value for {}", self.over.advice());
        let of_operations = matches!(self.over, Individuals::Operations | Individuals::Events);
        let query = match &self.metric.of {
            MetricSource::Metric(LATENCY) if of_operations => return Ok(DistributionSource::Operations(LatencyScope::Run)),
            MetricSource::Metric(WINDOW_LATENCY) if of_operations => {
                return Ok(DistributionSource::Operations(LatencyScope::Window));
            }
            MetricSource::Metric("bytes.total") if self.over == Individuals::Nodes => {
                return Ok(DistributionSource::Query(Box::new(Query::SentBytes)));
            }
            MetricSource::Metric("messages.total" | "bytes.total") => Query::Sizes(Selection::all_of(EventSource::Messages)),
            MetricSource::Messages(MessageFilter { kind, role, per_op: false, .. }) => Query::Sizes(Selection {
                kinds: kind.map(|kind| vec![kind]),
                roles: role.map(|role| vec![role]),
                ..Selection::all_of(EventSource::Messages)
            }),
            MetricSource::Events(_) => match plan.event_measure(&self.metric).ok_or_else(refusal)? {
                Err(error) => return Err(error.describe(&self.metric.name)),
                Ok(EventMeasure { has_stated_statistic: true, .. }) => {
                    return Err("a distribution shows all values; remove the argument statistic".to_string());
                }
                Ok(measure) => measure.query,
            },
            _ => return Err(refusal()),
        };
        self.separate(query, plan.nodes).map(Box::new).map(DistributionSource::Query).ok_or_else(refusal)
    }

    /// The query that gives one value for each individual.
    fn separate(&self, query: Query, node_count: u32) -> Option<Query> {
        use Individuals::*;
        let is_of_bytes = self.metric.unit == crate::metrics::Unit::Bytes;
        match (query, self.over) {
            (Query::Latencies(events), Events) => Some(Query::Waits(events)),
            (Query::Latencies(events), Operations) if events.source == EventSource::Operations => Some(Query::Waits(events)),
            (Query::Latencies(events), Messages) if events.source == EventSource::Messages => Some(Query::Waits(events)),
            (query @ Query::Sizes(_), Messages | Events) if is_of_bytes => Some(query),
            (Query::Sizes(events), Receivers) if events.source != EventSource::Messages => None,
            (Query::Sizes(events), Nodes | Receivers) => {
                let is_by_receiver = self.over == Receivers;
                let nodes = counted_nodes([if is_by_receiver { &events.to } else { &events.from }, &events.node], node_count);
                Some(Query::Totals { events, nodes, is_of_bytes, is_by_receiver })
            }
            (query @ Query::Arrivals { .. }, Nodes | Events)
            | (query @ Query::Spread { .. }, Operations | Events)
            | (query @ (Query::CatchUp { .. } | Query::First { .. } | Query::Last { .. }), Events) => Some(query),
            _ => None,
        }
    }
}

/// The nodes that can meet all filters. Any node may come to lead.
fn counted_nodes(filters: [&Option<NodeFilter>; 2], node_count: u32) -> NodeSet {
    let all = NodeSet::range(0, node_count);
    let fixed = filters.into_iter().flatten().filter(|filter| !filter.includes_leader);
    fixed.fold(all.clone(), |nodes, filter| nodes.without(&all.without(&filter.nodes)))
}
