//! Checks Raft's responses to admin commands (membership changes and leadership transfers). A confirmed command must have been in
//! effect at some time between its request and its response.

use super::config::Configuration;
use super::monitor::Fact;
use super::server::Raft;
use quorate::machine::{Request, Response};
use quorate::prelude::*;
use quorate_engine::workload::AdminCommand;

/// The committed configurations and the elected leaders, each with the time at which it took effect.
struct Timeline<'a> {
    configurations: Vec<(Time, &'a Configuration)>,
    leaders: Vec<(Time, NodeId)>,
    /// Elections that were won after a later term already had a leader, for example by a candidate that was paused.
    stale_elections: Vec<(Time, NodeId)>,
}

/// Looks for an admin command that was confirmed without being in effect.
pub(super) fn check(run: &RunView<'_, Raft>, report: &Report) -> Finding {
    let timeline = Timeline::new(run);
    let false_confirmation = report.outcome.operations.iter().zip(run.client_calls).find_map(|(operation, client_call)| {
        let (Request::Change(command), Some(Response::Done)) = client_call else { return None };
        let (invoked, completed) = (operation.invoked()?, operation.completed()?);
        (!timeline.was_in_effect_between(command, invoked, completed))
            .then(|| format!("{command:?}, requested at {invoked}, is confirmed at {completed}, but had no effect"))
    });
    let is_command = |(request, response): &&(Request, Option<_>)| matches!(request, Request::Change(_)) && response.is_some();
    match run.client_calls.iter().filter(is_command).count() {
        0 => Finding::nothing_seen("no membership change or transfer of leadership was confirmed"),
        count => false_confirmation.into_finding().with_cases(count),
    }
}

impl<'a> Timeline<'a> {
    fn new(run: &RunView<'a, Raft>) -> Timeline<'a> {
        let mut configurations = ChunkMap::from([(0, (Time::ZERO, &run.options.initial_members))]);
        let (mut leaders, mut stale_elections, mut latest_term) = (Vec::new(), Vec::new(), 0);
        for (time, node, fact) in run.facts {
            match fact {
                // A later leader may report the same entry as committed again; keep the earliest report.
                Fact::Reconfigured(index) => {
                    if let Some(configuration) = run.monitor.committed_configuration(*index) {
                        configurations.entry(*index).or_insert((*time, configuration));
                    }
                }
                Fact::Elected(term) if *term > latest_term => {
                    latest_term = *term;
                    leaders.push((*time, *node));
                }
                Fact::Elected(_) => stale_elections.push((*time, *node)),
                _ => {}
            }
        }
        Timeline { configurations: configurations.into_values().collect(), leaders, stale_elections }
    }

    /// Whether `command` was in effect at any time between `from` and `to`.
    fn was_in_effect_between(&self, command: &AdminCommand, from: Time, to: Time) -> bool {
        match command {
            // A transfer is complete when its target wins an election. Stale elections count too, because neither the target nor
            // the old leader can know whether a later term has begun elsewhere.
            AdminCommand::TransferLeadership(target) => {
                values_between(&self.leaders, from, to).any(|leader| leader == target)
                    || self.stale_elections.iter().any(|(time, winner)| winner == target && (from..=to).contains(time))
            }
            command => values_between(&self.configurations, from, to).any(|configuration| is_in_effect(command, configuration)),
        }
    }
}

/// The values in effect at any time between `from` and `to`. Each timeline entry holds a value and the time when it took effect.
fn values_between<T>(timeline: &[(Time, T)], from: Time, to: Time) -> impl Iterator<Item = &T> {
    let first = timeline.partition_point(|(since, _)| *since <= from).saturating_sub(1);
    timeline[first..].iter().take_while(move |(since, _)| *since <= to).map(|(_, value)| value)
}

/// Whether `configuration` shows that `command` has completed. A joint configuration (with `outgoing` voters) never does.
fn is_in_effect(command: &AdminCommand, configuration: &Configuration) -> bool {
    let Configuration { voters, outgoing, learners } = configuration;
    let has_voter = |node: NodeId| voters.iter().any(|server| server.node == node);
    let has_learner = |node: NodeId| learners.iter().any(|server| server.node == node);
    outgoing.is_empty()
        && match command {
            AdminCommand::AddMembers(nodes) => nodes.iter().all(has_voter),
            AdminCommand::AddLearners(nodes) => nodes.iter().all(|node| has_learner(node) && !has_voter(node)),
            AdminCommand::RemoveMembers(nodes) => nodes.iter().all(|node| !has_learner(node) && !has_voter(node)),
            AdminCommand::SetMembers(nodes) => nodes.iter().all(has_voter) && nodes.len() == voters.len() as u64,
            AdminCommand::TransferLeadership(_) => false,
        }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::NodeSet;
    use std::ops::Range;

    #[test]
    fn a_change_must_be_in_effect_between_request_and_response() {
        let members = |voters: Range<u32>, learners: Range<u32>| Configuration::new(voters.map(NodeId), learners.map(NodeId));
        let configurations = [members(0..3, 3..4), members(0..4, 4..4), members(0..3, 4..4)];
        let timeline = Timeline {
            configurations: [0, 10, 20].map(Time).into_iter().zip(&configurations).collect(),
            leaders: vec![(Time(5), NodeId(0)), (Time(15), NodeId(1))],
            stale_elections: vec![(Time(17), NodeId(2))],
        };
        let only = |node| NodeSet::one(NodeId(node));
        for (command, effective_period) in [
            (AdminCommand::AddMembers(only(3)), 10..20),
            (AdminCommand::AddLearners(only(3)), 0..10),
            (AdminCommand::RemoveMembers(only(3)), 20..30),
            (AdminCommand::SetMembers(NodeSet::range(0, 4)), 10..20),
            (AdminCommand::TransferLeadership(NodeId(0)), 5..15),
            (AdminCommand::TransferLeadership(NodeId(2)), 17..18),
        ] {
            for (from, to) in (0..30).flat_map(|from| (from..30).map(move |to| (from, to))) {
                let overlaps = from < effective_period.end && effective_period.start <= to;
                let was_in_effect = timeline.was_in_effect_between(&command, Time(from), Time(to));
                assert_eq!(was_in_effect, overlaps, "{command:?} from {from} to {to}");
            }
        }
    }
}
