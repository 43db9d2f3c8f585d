//! The declared state, in the words of the paper's figure 2, and the disks that hold a given state.

use super::config::Server;
use super::log::{Entry, Payload, Term};
use super::message::Record;
use super::monitor::Rule;
use super::options::Options;
use super::server::Raft;
use quorate_engine::collections::ChunkMap;
use quorate_engine::state::{Datum, InitialError, State, StateVariable};
use quorate_engine::{Actor, NodeId, SharedContent};

pub(super) const VARIABLES: &[StateVariable] = &[
    StateVariable::new("role", "follower, candidate or leader.").one_of(&["follower", "candidate", "leader"]),
    StateVariable::new("term", "currentTerm. In [initial], by default the highest term in any log.").initial(),
    StateVariable::new("voted-for", "The candidate that got this server's vote in its term.").initial(),
    StateVariable::new("voters", "The voters, once the membership has changed."),
    StateVariable::new("commit-index", "The highest index known to be committed."),
    StateVariable::new("log", "The term of each entry. Entries in [initial] are no-ops.").initial(),
    StateVariable::new("data", "The state machine, by key."),
];

pub(super) const CHECKS_WITHOUT_PAST: [&str; 5] = [
    Rule::ElectionSafety.name(),
    Rule::LeaderAppendOnly.name(),
    Rule::LogMatching.name(),
    Rule::StateMachineSafety.name(),
    Rule::CommittedKept.name(),
];

pub(super) fn declare(server: &Raft) -> State {
    let compacted = (0..server.log.base().index).map(|_| Datum::Opaque);
    let voters = || Datum::list(server.configuration.voters.iter().map(|voter| voter.node));
    State::default()
        .with("role", server.summary().role)
        .with("term", server.term)
        .with("voted-for", server.voted_for)
        .with("voters", (server.configuration_index > 0).then(voters))
        .with("commit-index", server.commit_index)
        .with("log", Datum::list(compacted.chain(server.log.iter().map(|(_, entry)| entry.term.into()))))
        .with("data", server.machine.to_datum())
}

struct Disk {
    node: NodeId,
    term: Term,
    vote: Option<NodeId>,
    log: Vec<Term>,
}

pub(super) fn initial_disks(options: &Options, states: &[State]) -> Result<Vec<Vec<Record>>, InitialError> {
    let mut disks = Vec::new();
    for (node, state) in (0..).map(NodeId).zip(states) {
        let vote = state.read(node, "voted-for", |vote| vote.node(states.len()))?;
        disks.push(Disk { node, term: 0, vote, log: state.read(node, "log", read_log)?.unwrap_or_default() });
    }
    let holders = check_log_matching(&disks)?;
    let highest = holders.last().map_or(0, |(term, _)| *term);
    for (disk, state) in disks.iter_mut().zip(states) {
        disk.term = state.read(disk.node, "term", read_term)?.unwrap_or(highest);
    }
    disks.iter().try_for_each(|disk| check_term(disk, &disks))?;
    holders.into_iter().try_for_each(|(term, holder)| restore_election(options, &mut disks, term, holder))?;
    let records = |disk: Disk| {
        let entry = |(index, term)| Record::Entry(index, SharedContent::new(Entry { term, payload: Payload::Noop }));
        [Record::Term(disk.term, disk.vote)].into_iter().chain((1..).zip(disk.log).map(entry)).collect()
    };
    Ok(disks.into_iter().map(records).collect())
}

fn read_term(term: &Datum) -> Result<Term, String> {
    term.integer::<u32>().map(Term::from)
}

fn read_log(log: &Datum) -> Result<Vec<Term>, String> {
    let terms: Vec<Term> = log.items()?.iter().map(read_term).collect::<Result<_, _>>()?;
    if terms.contains(&0) {
        return Err("terms count from 1".to_string());
    }
    match terms.windows(2).find(|pair| pair[0] > pair[1]) {
        Some(pair) => Err(format!("the terms in a log never decrease, but {} follows {}", pair[1], pair[0])),
        None => Ok(terms),
    }
}

/// Returns each term that has entries, in order, with a server that holds one.
fn check_log_matching(disks: &[Disk]) -> Result<Vec<(Term, NodeId)>, InitialError> {
    let mut starts = ChunkMap::new();
    for disk in disks {
        let previous_terms = [0].into_iter().chain(disk.log.iter().copied());
        for (index, (previous, &term)) in
            previous_terms.zip(&disk.log).enumerate().filter(|(_, (previous, term))| previous != *term)
        {
            let (other, start) = *starts.entry(term).or_insert((disk.node, (index, previous)));
            if start != (index, previous) {
                let rule =
                    format!("Log Matching: term {term} had one leader, so the same entries must precede it here and at {other}");
                return Err(InitialError::new(disk.node, "log", rule));
            }
        }
    }
    Ok(starts.into_iter().map(|(term, (node, _))| (term, node)).collect())
}

fn check_term(disk: &Disk, disks: &[Disk]) -> Result<(), InitialError> {
    if let Some(last) = disk.log.last().filter(|last| **last > disk.term) {
        return Err(InitialError::new(disk.node, "term", format!("a server's term is at least that of its last entry, {last}")));
    }
    match disk.vote.map(|candidate| &disks[candidate.index()]).filter(|candidate| candidate.term < disk.term) {
        Some(Disk { node, term, .. }) => {
            let rule = format!("a candidate has reached the term of its votes, {}, but {node} is in term {term}", disk.term);
            Err(InitialError::new(disk.node, "voted-for", rule))
        }
        None => Ok(()),
    }
}

/// A term with entries had a leader. Fills in its votes where a second server could otherwise win that term.
fn restore_election(options: &Options, disks: &mut [Disk], term: Term, holder: NodeId) -> Result<(), InitialError> {
    let may_have_won = |candidate: &&Disk| {
        let may_have_voted =
            |voter: &Disk| voter.term > term || voter.term == term && voter.vote.is_none_or(|vote| vote == candidate.node);
        may_have_voted(candidate) && options.initial_members.is_quorum(|voter: Server| may_have_voted(&disks[voter.node.index()]))
    };
    let winner = disks.iter().filter(may_have_won).max_by_key(|disk| disk.log.iter().rposition(|entry| *entry == term));
    let Some(winner) = winner.map(|disk| disk.node) else {
        let rule = format!(
            "Election Safety: an entry of term {term} needs a majority that has reached term {term} and voted for one leader in it"
        );
        return Err(InitialError::new(holder, "log", rule));
    };
    let is_bound = |voter: &Disk| voter.term > term || voter.term == term && voter.vote == Some(winner);
    if disks.iter().any(|disk| disk.term < term)
        && !options.initial_members.is_quorum(|voter| is_bound(&disks[voter.node.index()]))
    {
        disks.iter_mut().filter(|disk| disk.term == term).for_each(|disk| _ = disk.vote.get_or_insert(winner));
    }
    Ok(())
}
