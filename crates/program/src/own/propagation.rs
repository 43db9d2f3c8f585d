//! Finds the times of propagation and of catching up in the answers to probes. Each is too high by up to the time between two probes.

use super::Sample;
use crate::events::NodeFact;
use crate::judge::Run;
use quorate_engine::events::EventValues;
use quorate_engine::headlines::Headlines;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::{NodeId, Time};

/// A smaller share of omitted updates is not worth a remark.
const OMITTED_SHARE_DIVISOR: usize = 20;

pub(crate) struct Arrivals {
    pub(crate) propagation: EventValues,
    pub(crate) catch_up: EventValues,
    pub(crate) omits_overlapped: bool,
}

/// For each probe, the state that a node has last returned since its start.
type Answers = Vec<Option<usize>>;

/// The answers of the live replicas from a time on, without repeats.
struct Moment {
    at: Time,
    answers: Vec<Answers>,
    /// Those of the replicas that are also connected.
    connected: Vec<Answers>,
}

impl Moment {
    fn agreed(&self) -> Option<&Answers> {
        agreed(&self.answers)
    }
}

fn agreed(distinct: &[Answers]) -> Option<&Answers> {
    let [answers] = distinct else { return None };
    (!answers.contains(&None)).then_some(answers)
}

/// A request that may have changed the state.
struct Update {
    requested: Time,
    acknowledged: Option<Time>,
    element: Option<u64>,
}

/// The first time from `start` on at which the replicas are in such a moment.
fn first_time(moments: &[Moment], start: Time, is_wanted: impl Fn(&Moment) -> bool) -> Option<Time> {
    let current = moments.partition_point(|moment| moment.at <= start).saturating_sub(1);
    moments[current..].iter().find(|moment| is_wanted(moment)).map(|moment| moment.at.max(start))
}

impl Run<'_> {
    pub(crate) fn arrivals(&self, facts: &[(Time, NodeId, NodeFact)]) -> Arrivals {
        let (moments, updates) = (self.moments(facts), self.updates());
        match self.options.operations.probes.iter().position(|probe| probe.lists_elements) {
            Some(probe) => self.arrivals_of_elements(&moments, &updates, probe),
            None => self.arrivals_by_agreement(&moments, &updates),
        }
    }

    /// A replica holds an update once its set has the element.
    fn arrivals_of_elements(&self, moments: &[Moment], updates: &[Update], probe: usize) -> Arrivals {
        let elements_of = |answers: &Answers| self.state.probing.elements.get(&answers[probe]?);
        let count_holders = |among: &[Answers], element: u64| {
            among.iter().filter(|answers| elements_of(answers).is_some_and(|held| held.binary_search(&element).is_ok())).count()
        };
        let all_hold = |among: &[Answers], element: u64| !among.is_empty() && count_holders(among, element) == among.len();
        // A catch-up does not wait for what only the replicas hold that are still cut off.
        let is_as_far_as_possible = |Moment { answers, connected, .. }: &Moment, element: u64| {
            all_hold(connected, element) || count_holders(connected, element) == 0 && count_holders(answers, element) > 0
        };
        let acknowledged = || updates.iter().filter_map(|update| Some((update.requested, update.acknowledged?, update.element?)));
        let (mut propagation, mut catch_up) = (EventValues::default(), EventValues::default());
        for (requested, _, element) in acknowledged() {
            propagation.add_wait(requested, first_time(moments, requested, |moment| all_hold(&moment.answers, element)));
        }
        for repair in self.repairs().filter(|_| acknowledged().next().is_some()) {
            let due = || acknowledged().rev().filter(|(_, at, _)| *at <= repair);
            let has_caught_up = |moment: &Moment| due().all(|(.., element)| is_as_far_as_possible(moment, element));
            catch_up.add_wait(repair, first_time(moments, repair, has_caught_up));
        }
        Arrivals { propagation, catch_up, omits_overlapped: false }
    }

    /// Other states do not show single updates. One has arrived once the replicas agree, and go on to agree until the next request.
    fn arrivals_by_agreement(&self, moments: &[Moment], updates: &[Update]) -> Arrivals {
        let (mut propagation, mut catch_up) = (EventValues::default(), EventValues::default());
        let mut omitted_count = 0;
        for (index, update) in updates.iter().enumerate() {
            let Some(acknowledged) = update.acknowledged else { continue };
            let next = updates.get(index + 1).map(|next| next.requested);
            let until_next = &moments[..moments.partition_point(|moment| moment.at < next.unwrap_or(Time::NEVER))];
            let agreed = until_next.last().and_then(Moment::agreed);
            let since = until_next.iter().rev().take_while(|moment| agreed.is_some() && moment.agreed() == agreed).last();
            let is_probed_in_time = next.is_none_or(|next| acknowledged + self.options.probe_interval < next);
            match since.map(|moment| moment.at) {
                // The update has not changed the state.
                Some(since) if since < update.requested && is_probed_in_time => {}
                Some(since) if is_probed_in_time => propagation.add_wait(update.requested, Some(since)),
                None if next.is_none() => propagation.add_wait(update.requested, None),
                _ => omitted_count += 1,
            }
        }
        for repair in self.repairs() {
            catch_up.add_wait(repair, first_time(moments, repair, |moment| agreed(&moment.connected).is_some()));
        }
        Arrivals { propagation, catch_up, omits_overlapped: omitted_count * OMITTED_SHARE_DIVISOR > updates.len() }
    }

    /// In the order of their requests.
    fn updates(&self) -> Vec<Update> {
        let operations = self.calls.iter().map(|(request, _)| request).zip(&self.outcome.operations);
        let possible = operations.filter(|(request, outcome)| !request.is_read() && outcome.status != OperationStatus::Refused);
        let mut updates = Vec::new();
        for (request, outcome) in possible {
            let Some(requested) = outcome.invoked() else { continue };
            let element = request.body["message"].as_u64().or(request.body["element"].as_u64()).filter(|_| !request.is_own);
            let acknowledged = outcome.completed().filter(|_| outcome.status == OperationStatus::Ok);
            updates.push(Update { requested, acknowledged, element });
        }
        updates.sort_by_key(|update| update.requested);
        updates
    }

    fn headlines(&self) -> Option<&Headlines> {
        self.outcome.headlines.as_deref()
    }

    fn repairs(&self) -> impl Iterator<Item = Time> {
        self.headlines().into_iter().flat_map(|headlines| headlines.repairs.iter().copied())
    }

    /// The first is at time 0.
    fn moments(&self, facts: &[(Time, NodeId, NodeFact)]) -> Vec<Moment> {
        let faults = self.outcome.faults();
        let replicas: Vec<NodeId> = self.replicas().iter().filter(|node| self.options.has_command(*node)).collect();
        let samples = facts.iter().filter_map(|(at, node, fact)| match fact {
            NodeFact::Probed(sample) => Some((*at, Some((*node, sample)))),
            _ => None,
        });
        let fault_times = [Time::ZERO].into_iter().chain(faults.changes().iter().map(|(at, _)| *at));
        let mut events: Vec<(Time, Option<(NodeId, &Sample)>)> = fault_times.map(|at| (at, None)).chain(samples).collect();
        events.sort_by_key(|(at, _)| *at);
        let unknown = vec![None; self.options.operations.probes.len()];
        let mut latest = vec![unknown.clone(); self.is_up.len()];
        let mut moments = Vec::new();
        for (at, sample) in events {
            match sample {
                Some((node, sample)) if latest[node.index()][sample.probe] == Some(sample.state) => continue,
                Some((node, sample)) => latest[node.index()][sample.probe] = Some(sample.state),
                None => {
                    let is_fresh = |node: &&NodeId| faults.last_outage(**node, at).is_some_and(|outage| outage.until >= at);
                    replicas.iter().filter(is_fresh).for_each(|node| latest[node.index()].clone_from(&unknown));
                }
            }
            let distinct_answers = |is_selected: &dyn Fn(NodeId) -> bool| {
                let nodes = replicas.iter().filter(|node| faults.is_up(**node, at) && is_selected(**node));
                let mut answers: Vec<Answers> = nodes.map(|node| latest[node.index()].clone()).collect();
                answers.sort_unstable();
                answers.dedup();
                answers
            };
            let connected = distinct_answers(&|node| self.headlines().is_none_or(|headlines| headlines.is_connected(node, at)));
            moments.push(Moment { at, answers: distinct_answers(&|_| true), connected });
        }
        moments
    }
}
