//! What quorate's own crates share. It is not offered, and may change in any release.

use crate::additions::HasAdditions;
use crate::event_log::Datum;
use crate::event_log::EventLog;
use crate::fault::timeline::FaultTimeline;
use crate::network::inbound::InboundQueue;
use crate::retries::RetryCause;
use crate::retries::RetryCounts;
use crate::stalls::Stalls;
use crate::state::initial::Initial;
use crate::state::log::StateLog;
use crate::timer_storm::TimerStormLimits;
use crate::waits::WaitGraph;
use std::borrow::Cow;

/// The links at the start, and after each change. Empty for a full mesh.
pub fn graphs_over_time(faults: &FaultTimeline) -> impl Iterator<Item = (crate::Time, Cow<'_, crate::topology::Graph>)> {
    faults.graphs_over_time()
}

/// Adds the nodes of `other` to the set, or removes them. For a single node, this is faster than a union.
pub fn assign_nodes(set: &mut crate::NodeSet, other: &crate::NodeSet, is_member: bool) {
    set.assign(other, is_member);
}

pub fn stalls(outcome: &crate::outcome::Outcome) -> &Stalls {
    &outcome.additions().observations.stalls
}

/// Notes that the service has worked, and that its rules demand a refusal, as for an overdraft.
pub fn note_declined_update<A: crate::Actor>(ctx: &mut crate::Context<'_, A>) {
    ctx.observations.declined_updates.push(ctx.now);
}

pub fn declined_updates(outcome: &crate::outcome::Outcome) -> &[crate::Time] {
    &outcome.additions().observations.declined_updates
}

/// Adds to [`Stalls::stretched`].
pub fn note_stretched_wait<A: crate::Actor>(ctx: &mut crate::Context<'_, A>, wait: crate::Nanos) {
    ctx.observations.stalls.add_stretched(wait);
}

/// `None` unless the traced run had [`request_event_log`].
pub fn event_log(trace: &crate::trace::Trace) -> Option<&EventLog> {
    trace.event_log()
}

/// `None` unless the message with this id is a retry.
pub fn traced_retry(trace: &crate::trace::Trace, message: u32) -> Option<RetryCause> {
    trace.retry_cause(message)
}

pub fn sampled_retries(sample: &crate::monitoring::Sample) -> &RetryCounts {
    &sample.retried
}

/// `None` unless the traced run had [`request_wait_graph`] and stayed below [`WaitGraph::STEPS_MAX`].
pub fn wait_graph(trace: &crate::trace::Trace) -> Option<&WaitGraph> {
    trace.wait_graph()
}

/// `None` for the queues of hosts, of outgoing interfaces, and of the link of one pair.
pub fn inbound_queue(load: &crate::meter::QueueLoad) -> Option<InboundQueue> {
    load.inbound
}

/// `None` unless the traced run had [`request_states`].
pub fn state_log(trace: &crate::trace::Trace) -> Option<&StateLog> {
    trace.state_log.as_deref()
}

/// The number of events that precede one of the trace's faults.
pub fn events_before_fault(trace: &crate::trace::Trace, (at, fault): &(crate::Time, crate::fault::Fault)) -> usize {
    trace.events_before_fault(*at, fault)
}

/// Keeps the changes of state in step with events that have been removed. `new_index` maps the old index of an event.
pub fn renumber_states(trace: &mut crate::trace::Trace, new_index: &dyn Fn(u32) -> Option<u32>) {
    if let Some(log) = trace.state_log.as_mut().map(std::rc::Rc::make_mut) {
        log.changes.retain(|change| change.event.is_none_or(|event| new_index(event).is_some()));
        log.changes.iter_mut().for_each(|change| change.event = change.event.and_then(new_index));
    }
}

/// The content of a message between replicas, if the event is its sending.
pub fn message_value(trace: &crate::trace::Trace, event: &crate::trace::TraceEvent) -> Option<Datum> {
    trace.message_value(event)
}

/// The node's state in `[initial]`, until its first crash.
pub fn initial_state<A: crate::Actor>(ctx: &crate::Context<'_, A>) -> Option<crate::state::State> {
    Initial::of(&ctx.run.settings).filter(|_| ctx.restarts() == 0).map(|initial| initial.state(ctx.node()))
}

/// Tells the measures of propagation that the digest which this handler reports includes the update of `operation`.
pub fn report_sighting<A: crate::Actor>(ctx: &mut crate::Context<'_, A>, operation: crate::OpId, replaces: Option<crate::OpId>) {
    let node = ctx.node();
    ctx.observations.sightings.push(crate::convergence::blur::Sighting { node, operation, replaces });
}

/// Makes a recorded run discard its script as soon as the text of that script is certain to exceed `bytes_max`.
pub fn limit_recorded_script(setup: &mut crate::setup::Setup, bytes_max: usize) {
    setup.settings_mut().script_bytes_max = Some(bytes_max);
}

/// Passes on what the protocol declares about its leader. It changes measures, but no run.
pub fn set_leader_quorum(settings: &mut crate::setup::Settings, quorum: crate::LeaderQuorum) {
    settings.leader_quorum = quorum;
}

/// Lets a [`Storm`] end the run. Messages that multiply, but are no copies of each other, may first fill a queue of `queue_max`.
pub fn end_storms(run: &mut crate::description::RunDescription, queue_max: u64) {
    run.storm_queue_max = Some(queue_max);
}

/// Lets a [`TimerStorm`] end the run.
pub fn end_timer_storms(run: &mut crate::description::RunDescription, limits: TimerStormLimits) {
    run.timer_storm_limits = Some(limits);
}

/// Equal for the measured runs of one scenario, and for their repetitions. It has no effect on a run.
pub fn scenario_id(setup: &crate::setup::Setup) -> Option<u64> {
    setup.settings().scenario_id
}

pub fn set_scenario_id(setup: &mut crate::setup::Setup, id: u64) {
    setup.settings_mut().scenario_id = Some(id);
}

/// Lets [`report_fingerprint`] skip the digests. The run must not be traced, because traces and certificates contain them.
pub fn allow_fingerprints(setup: &mut crate::setup::Setup) {
    setup.settings_mut().allows_fingerprints = !setup.verify;
}

/// Reports a state whose `digest` takes a pass over all keys. Most runs only compare states, for which a hash that the actor keeps
/// up to date is enough. The digest of such a run takes the final states from [`Actor::replica_digest`](crate::Actor::replica_digest).
#[inline]
pub fn report_fingerprint<A: crate::Actor>(ctx: &mut crate::Context<'_, A>, fingerprint: u64, digest: impl FnOnce() -> u64) {
    ctx.report_digest(if ctx.run.settings.allows_fingerprints { fingerprint } else { digest() });
}

/// The changes of the nodes, and those of [who is cut off](as_cut) as partitions and heals.
pub fn reachability_changes(faults: &FaultTimeline) -> Vec<(crate::Time, crate::fault::Fault)> {
    faults.reachability_changes()
}

/// Like [`OperationOutcome::delays`](crate::outcome::OperationOutcome::delays), but a retry continues the chain of its original.
/// The digest of a run covers that field, so it cannot be corrected.
pub fn delays_of(outcome: &crate::outcome::Outcome, operation: crate::OpId) -> u16 {
    let with_retries = outcome.additions().retried_delays.get(&operation).copied();
    outcome.operations[operation.index()].delays.max(with_retries.unwrap_or(0))
}

/// Gives all disks unlimited space from the time `at` on.
pub fn lift_disk_capacities(setup: &mut crate::setup::Setup, at: crate::Time) {
    setup.settings_mut().unlimited_disks_from = Some(at);
}

/// From this time on, a link loses or changes a message only because of a fault, or if it loses all.
pub fn lift_link_losses(setup: &mut crate::setup::Setup, at: crate::Time) {
    setup.settings_mut().lossless_links_from = Some(at);
}

/// Whether the run only measures, so that no check needs to judge its history.
pub fn only_measures(setup: &crate::setup::Setup) -> bool {
    setup.settings().only_measures
}

pub fn set_only_measures(setup: &mut crate::setup::Setup) {
    setup.settings_mut().only_measures = true;
}
