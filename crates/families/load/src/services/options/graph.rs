//! Builds the graph from the scenario's tables: gives each service its nodes, and resolves its calls.

use super::service::Group;
use super::{Balancer, CallOptions, LoadSignal, ServiceOptions, Settings, require};
use quorate::options::{OptionValue, Tables};
use quorate::prelude::*;
use quorate_engine::meter::MeteredPeriod;
use quorate_engine::time::{MILLISECOND, SECOND};
use std::ops::Range;

const VIRTUAL_NODES: u32 = 100;
/// Each calling replica keeps about 100 bytes for each replica that it may call.
const PAIRS_MAX: u64 = 20_000_000;

#[derive(Clone, Debug)]
pub(crate) struct Service {
    pub(crate) name: &'static str,
    /// Includes the replicas that only scaling activates, which come last.
    pub(crate) nodes: Range<u32>,
    pub(crate) options: ServiceOptions,
    pub(crate) mean_service_time: Nanos,
    pub(crate) edges: Vec<Edge>,
    pub(crate) callers: NodeSet,
    /// The callers that use load reports.
    pub(crate) subscribers: NodeSet,
}

impl Service {
    pub(crate) fn group_of(&self, node: NodeId) -> Option<&Group> {
        let mut end = self.nodes.start;
        self.options.groups.0.iter().map(|(_, group)| group).find(|group| {
            end += group.replicas;
            node.0 < end
        })
    }

    pub(crate) fn group_at(&self, node: NodeId, now: Nanos) -> Option<&Group> {
        self.group_of(node).filter(|group| group.applies_at(now))
    }

    pub(crate) fn drain_time(&self, node: NodeId) -> Option<Nanos> {
        let (options, index) = (&self.options, node.0 - self.nodes.start);
        let is_chosen = options.drains() && (options.drain_replicas == 0 || index < options.drain_replicas);
        is_chosen.then(|| options.drain_at + u64::from(index) * options.drain_every)
    }
}

/// The calls from one service to another.
#[derive(Clone, Debug)]
pub(crate) struct Edge {
    /// The index of the called service.
    pub(crate) callee: usize,
    pub(crate) nodes: Range<u32>,
    pub(crate) options: CallOptions,
    /// Empty unless the balancer hashes.
    pub(crate) ring: HashRing,
}

impl Edge {
    pub(crate) fn scales(&self, settings: &Settings) -> bool {
        self.nodes.len() > settings.services[self.callee].options.replicas as usize
    }

    /// Whether the balancer may leave out replicas that are ejected, draining or disconnected.
    pub(crate) fn skips_replicas(&self, settings: &Settings) -> bool {
        let callee = &settings.services[self.callee].options;
        self.options.ejects() || callee.drains() || callee.connections && self.options.skip_disconnected
    }

    pub(crate) fn node(&self, replica: usize) -> NodeId {
        NodeId(self.nodes.start + replica as u32)
    }

    pub(crate) fn replica(&self, node: NodeId) -> usize {
        (node.0 - self.nodes.start) as usize
    }
}

/// One role for each service of the scenario.
pub(crate) fn layout(_: &Protocol, values: &Values) -> Option<Roles> {
    let (mut roles, mut start) = (Roles::default(), 0);
    for name in values.table_names("service") {
        let count = |key| match values.get(&format!("service.{name}.{key}")) {
            Some(OptionValue::Integer(count)) => count as u32,
            _ => 1,
        };
        let end = start + count("replicas").max(count("max-replicas"));
        (roles, start) = (roles.with(name, NodeSet::range(start, end)), end);
    }
    (start > 0).then_some(roles)
}

pub(super) fn build(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    if settings.tables.0.is_empty() {
        settings.tables = Tables::from_job(&Job { options: &default_graph(job.setup.nodes), ..*job })?;
    }
    let mut services = place(std::mem::take(&mut settings.tables.0));
    require(
        fits_nodes(&services, job),
        "service",
        "the replicas do not match the nodes; write one number for each, without `any`",
    )?;
    for index in 0..services.len() {
        for (callee, options) in std::mem::take(&mut services[index].options.call_tables.0) {
            connect(&mut services, index, callee, options)?;
        }
    }
    if let Some(uncalled) = services.iter().find(|service| service.options.max_replicas > 0 && service.callers.is_empty()) {
        let message = "clients do not follow scaling; add a service in front that calls this one".to_string();
        return Err(OptionError::at(&format!("service.{}.max-replicas", uncalled.name), message));
    }
    let pairs: u64 = services.iter().map(|service| service.callers.len() * service.nodes.len() as u64).sum();
    require(pairs <= PAIRS_MAX, "service", "more than 20 million pairs of replicas may call each other; write fewer replicas")?;
    (settings.services, settings.duration) = (services, job.setup.duration);
    if job.setup.settings.window.is_some() {
        settings.window = MeteredPeriod::union(&job.setup.settings.metered_periods);
    }
    Ok(())
}

/// For a scenario without services: node 0 is a proxy for the others.
fn default_graph(nodes: u32) -> Values {
    let mut values = Values::default();
    if nodes > 1 {
        values.add_table("service.proxy");
        values.add_table("service.proxy.call.server");
        values.set_value("service.proxy.call.server.timeout", OptionValue::Duration(SECOND));
        values.set_value("service.proxy.call.server.attempts", OptionValue::Integer(3));
        values.set_value("service.server.replicas", OptionValue::Integer((nodes - 1).into()));
    }
    values.add_table("service.server");
    values.set_value("service.server.service-time", OptionValue::Distribution(RandomDuration::constant(MILLISECOND)));
    values
}

fn place(tables: Vec<(&'static str, ServiceOptions)>) -> Vec<Service> {
    let mut start = 0;
    let place_next = |(name, options): (_, ServiceOptions)| {
        let nodes = start..start + options.node_count();
        start = nodes.end;
        let mean_service_time = options.service_time.distribution().mean() as Nanos;
        let (edges, callers, subscribers) = Default::default();
        Service { name, nodes, options, mean_service_time, edges, callers, subscribers }
    };
    tables.into_iter().map(place_next).collect()
}

fn fits_nodes(services: &[Service], job: &Job<'_>) -> bool {
    let roles = &job.setup.settings.roles;
    services.last().is_some_and(|last| last.nodes.end == job.setup.nodes)
        && services.iter().all(|service| roles.get(service.name).is_none_or(|nodes| *nodes == node_set(service)))
}

fn node_set(service: &Service) -> NodeSet {
    NodeSet::range(service.nodes.start, service.nodes.end)
}

fn connect(services: &mut [Service], caller: usize, name: &str, options: CallOptions) -> Result<(), OptionError> {
    let caller_name = services[caller].name;
    let invalid = |message| Err(OptionError::at(&format!("service.{caller_name}.call.{name}"), message));
    let Some(callee) = services.iter().position(|service| service.name == name) else {
        let names: Vec<&str> = services.iter().map(|service| service.name).collect();
        return invalid(format!("there is no service \"{name}\"; the services are: {}", names.join(", ")));
    };
    if reaches(services, callee, caller) {
        return invalid(format!("this call leads back to {caller_name}, so a request would never end; remove a call"));
    }
    let (callers, called) = (node_set(&services[caller]), &mut services[callee]);
    called.callers = called.callers.union(&callers);
    if options.load == LoadSignal::Reports {
        called.subscribers = called.subscribers.union(&callers);
    }
    let nodes = called.nodes.clone();
    let virtual_nodes = if options.balancer == Balancer::ConsistentHash { VIRTUAL_NODES } else { 0 };
    let ring = HashRing::new(nodes.clone().map(NodeId), virtual_nodes);
    services[caller].edges.push(Edge { callee, nodes, options, ring });
    Ok(())
}

fn reaches(services: &[Service], from: usize, to: usize) -> bool {
    let (mut reached, mut frontier) = (ChunkSet::from([from]), vec![from]);
    while let Some(index) = frontier.pop() {
        frontier.extend(services[index].edges.iter().map(|edge| edge.callee).filter(|callee| reached.insert(*callee)));
    }
    reached.contains(&to)
}
