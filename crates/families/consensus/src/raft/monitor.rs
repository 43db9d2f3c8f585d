//! A monitor that checks Raft's safety properties (Raft paper, figure 3) against the facts (events) that servers report.

use super::by_index::ByIndex;
use super::config::Configuration;
use super::disks::Disks;
use super::log::{Index, Payload, Position, Term};
use super::message::{Record, Snapshot};
use super::options::Options;
use super::server::Raft;
use super::snapshot_check::{Committed, SnapshotCheck};
use crate::{CheckResult, ensure};
use quorate::prelude::*;

/// Events that a server reports for checks, triggers and traces.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// The server starts with this term and snapshot. [`Fact::Stored`] follows for each log entry after the snapshot.
    #[fact(monitor_only)]
    #[story("started in term {term}")]
    Started {
        /// Identifies the server's disk. A changed [`generation`](super::config::Server::generation) means a new server.
        generation: u64,
        term: Term,
        /// The index of the last entry that the snapshot includes.
        last_included: Index,
    },
    /// A server started an election in a new term.
    #[story("started an election in term {0}")]
    Candidate(Term),
    /// A server became the leader of a term.
    #[fact(becomes_leader, term_field = 0)]
    #[story("became the leader of term {0}")]
    Elected(Term),
    /// A leader stepped down: it learned of a later term, lost contact with a majority, or found its disk hung.
    #[fact(steps_down)]
    #[story("stepped down as the leader of term {0}")]
    Deposed(Term),
    /// A server voted in a term.
    #[fact(not_stored)]
    #[story("voted for {candidate} in term {term}")]
    Voted { term: Term, candidate: NodeId },
    /// The server appended this entry to its log, or recovered the entry from disk. `digest` hashes the entry.
    #[fact(monitor_only)]
    #[story("stored entry {index} of term {term}")]
    Stored { index: Index, term: Term, digest: u64, previous_term: Term },
    /// The server removed the entries from index `from` on, from its log. `term` is the server's current term.
    #[fact(monitor_only)]
    #[story("truncated its log from entry {from} in term {term}")]
    Truncated { from: Index, term: Term },
    /// The server learned in `commit_term` that an entry is committed, and applied it. `digest` hashes the new state.
    #[fact(monitor_only)]
    #[story("applied entry {index} of term {term}")]
    Applied { index: Index, term: Term, commit_term: Term, digest: u64 },
    /// A server compacted its log into a snapshot.
    Snapshot {
        /// The index of the last entry that the snapshot includes.
        last: Index,
        /// The digest of the snapshot's state machine.
        digest: u64,
    },
    /// A follower installed its leader's snapshot.
    Installed {
        /// The last entry that the snapshot includes.
        last: Position,
        /// The digest of the snapshot's state machine.
        digest: u64,
        /// Whether the server kept the entries after the snapshot.
        keeps_suffix: bool,
    },
    /// A server restarted under a new identity, because its disk was lost or unreadable.
    #[fact("born")]
    NewGeneration,
    /// The server uses this configuration from now on.
    #[fact(monitor_only)]
    Configured(Box<Configuration>),
    /// A leader committed a new cluster configuration.
    #[story("committed the configuration in entry {0}")]
    Reconfigured(Index),
    /// A leader began handing over leadership by telling another server to start an election.
    #[fact("hands-over")]
    #[story("told {0} to start an election")]
    TimeoutNowSent(NodeId),
}

/// The properties of figure 3 (§5.2 to §5.4.3), and the requirements on persistent state (figure 2) and on membership changes
/// (Ongaro's thesis, chapter 4).
#[derive(Clone, Copy, Checks)]
#[checks(of = Raft)]
pub enum Rule {
    /// Each term has at most one leader.
    #[check(monitor, facts = [Fact::Elected])]
    ElectionSafety,
    /// A server votes at most once per term, and its term never decreases, not even after a restart.
    #[check("promises", monitor, facts = [Fact::Candidate, Fact::Voted])]
    TermAndVote,
    /// A leader never removes entries from its log.
    #[check(monitor, facts = [Fact::Elected])]
    LeaderAppendOnly,
    /// Two entries with the same index and term are equal, and so are all entries before them.
    #[check(monitor, facts = [Fact::Elected])]
    LogMatching,
    /// Every elected leader has all entries that were committed in earlier terms.
    #[check(monitor, facts = [Fact::Elected])]
    LeaderCompleteness,
    /// All servers apply the same entry at each index with the same result, and every snapshot matches the state at its index.
    #[check(monitor, facts = [Fact::Elected])]
    StateMachineSafety,
    /// No server drops a committed entry or rolls back an entry that it has applied.
    #[check(monitor, facts = [Fact::Elected])]
    CommittedKept,
    /// When a leader is elected or commits an entry, a majority has the votes or the entry on disk.
    #[check(monitor, facts = [Fact::Elected])]
    MajorityOnDisk,
    /// When a leader changes the membership, old and new majorities intersect, and no learner is also a voter.
    #[check(monitor, facts = [Fact::Reconfigured])]
    MajoritiesOverlap,
    /// Every confirmed membership change or leadership transfer really took effect.
    #[check("orders-done", report)]
    AdminCommandsEffective,
    #[check(durable_state = super::actions::OnDisk)]
    DurablePromises,
    #[check(leader_actions = super::actions::Claims, facts = [Fact::Elected])]
    LeaderActions,
    /// Each vote, election, acknowledgement, commit, read and change of members follows from what the server has received and stored.
    #[check(invariant = super::lemmas::ByServer, facts = [Fact::Elected])]
    Lemmas,
}

/// Tracks the state of all servers, in order to check the properties above after each fact.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Invariants {
    /// The leader of each term.
    leaders: ChunkMap<Term, NodeId>,
    /// The state of each server, by node.
    servers: Vec<ServerState>,
    /// For each term and index: the digest of the entry, and the term of the entry before it.
    entries: ChunkMap<Term, ByIndex<(u64, Term)>>,
    /// For each index, the first entry that any server applied there.
    applied_entries: ByIndex<AppliedEntry>,
    /// Every configuration that has reached some server's disk, keyed by the index and term of its entry.
    configurations: ChunkMap<(Index, Term), Configuration>,
    disks: Disks,
    initial_members: Configuration,
    snapshots: SnapshotCheck,
    /// What is wrong with a snapshot that has become durable. The next fact reports it, at the latest that of a restart.
    snapshot_flaw: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct AppliedEntry {
    term: Term,
    /// The term of the leader that committed the entry.
    commit_term: Term,
    /// The digest of the state machine after the entry.
    digest: u64,
}

/// The state of a server, reconstructed from its facts.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct ServerState {
    generation: u64,
    last_voted_term: Term,
    /// The server's vote in `last_voted_term`.
    voted_for: Option<NodeId>,
    /// The term in which the server is leader, if any.
    leading_term: Option<Term>,
    /// The term of each log entry.
    log: ByIndex<Term>,
    /// The last entry that the server's snapshot includes.
    base: Position,
    /// The index of the last entry that the server has applied, directly or through a snapshot.
    last_applied: Index,
    configuration: Configuration,
}

impl Monitor<Raft> for Invariants {
    fn fact(&mut self, options: &Options, node: NodeId, fact: &Fact) -> CheckResult {
        if matches!(fact, Fact::Started { .. }) {
            self.initial_members.clone_from(&options.initial_members);
        }
        self.check_fact(node, fact)
    }

    fn durable(&mut self, node: NodeId, records: &[Record]) {
        for record in records {
            if let Record::Entry(index, entry) = record
                && let Payload::Configuration(configuration) = &entry.payload
            {
                self.configurations.entry((*index, entry.term)).or_insert_with(|| configuration.clone());
            }
            if let Record::Snapshot(snapshot) = record {
                self.check_stored_snapshot(node, snapshot);
            }
            self.disks.add_record(node, record);
        }
    }
}

impl Invariants {
    /// The highest index that any server has applied. Unlike a server's commit index, it survives restarts.
    pub(super) fn committed_count(&self) -> u64 {
        self.applied_entries.end_index().saturating_sub(1)
    }

    fn check_fact(&mut self, node: NodeId, fact: &Fact) -> CheckResult {
        match *fact {
            Fact::Candidate(_) | Fact::NewGeneration | Fact::Reconfigured(_) | Fact::TimeoutNowSent(_) => {}
            Fact::Configured(ref configuration) => self.check_configured(node, configuration)?,
            Fact::Deposed(_) => self.server(node).leading_term = None,
            Fact::Started { generation, term, last_included } => self.check_started(node, generation, term, last_included)?,
            Fact::Elected(term) => self.check_elected(node, term)?,
            Fact::Voted { term, candidate } => self.check_voted(node, term, candidate)?,
            Fact::Stored { index, term, digest, previous_term } => self.check_stored(node, index, term, digest, previous_term)?,
            Fact::Truncated { from, term } => self.check_truncated(node, from, term)?,
            Fact::Applied { index, term, commit_term, digest } => {
                self.check_applied(node, index, AppliedEntry { term, commit_term, digest })?;
            }
            Fact::Snapshot { last, digest } => {
                let last_applied = self.server(node).last_applied;
                ensure(Rule::StateMachineSafety, last == last_applied, || {
                    format!("{node} has applied entry {last_applied}, but takes a snapshot up to entry {last}")
                })?;
                self.check_state_digest(node, last, digest)?;
            }
            Fact::Installed { last, digest, keeps_suffix } => self.check_installed(node, last, digest, keeps_suffix)?,
        }
        ensure(Rule::StateMachineSafety, self.snapshot_flaw.is_none(), || self.snapshot_flaw.take().unwrap_or_default())
    }

    #[inline]
    fn server(&mut self, node: NodeId) -> &mut ServerState {
        if self.servers.len() <= node.index() {
            self.servers.resize_with(node.index() + 1, ServerState::default);
        }
        &mut self.servers[node.index()]
    }

    /// The configuration in the committed entry at `index`, if there is one.
    pub(super) fn committed_configuration(&self, index: Index) -> Option<&Configuration> {
        self.configurations.get(&(index, self.applied_entries.get(index)?.term))
    }

    #[cold]
    fn check_stored_snapshot(&mut self, node: NodeId, snapshot: &Snapshot) {
        let last = snapshot.last.index;
        let flaw = match self.applied_entries.get(last) {
            None => Some("includes an entry that no server has applied".to_string()),
            Some(&AppliedEntry { term, digest, .. }) => {
                let is_committed =
                    |(index, term): (Index, Term)| self.applied_entries.get(index).is_some_and(|entry| entry.term == term);
                let latest = self.configurations.range(..=(last, Term::MAX)).rev().find(|(entry, _)| is_committed(**entry));
                let (configuration_index, configuration) =
                    latest.map_or((0, &self.initial_members), |((index, _), members)| (*index, members));
                let (previous_last, commands) = self.disks.replaced_by(node, snapshot.last);
                let committed = Committed { term, digest, configuration_index, configuration };
                self.snapshots.find_flaw(snapshot, previous_last, commands, &committed)
            }
        };
        if let Some(flaw) = flaw {
            self.snapshot_flaw.get_or_insert(format!("the snapshot of {node} up to entry {last} {flaw}"));
        }
    }

    /// Checks that a leader's old and new quorums intersect, and that no learner is also a voter.
    #[cold]
    fn check_configured(&mut self, node: NodeId, next: &Configuration) -> CheckResult {
        let server = self.server(node);
        let previous = std::mem::replace(&mut server.configuration, next.clone());
        let is_safe = server.leading_term.is_none() || (previous.overlaps(next) && next.learners.is_disjoint(&next.voters));
        ensure(Rule::MajoritiesOverlap, is_safe, || format!("leader {node} changes the membership from {previous:?} to {next:?}"))
    }

    /// Checks that a restarted server's term is at least the last term in which it voted.
    #[cold]
    fn check_started(&mut self, node: NodeId, generation: u64, term: Term, last_included: Index) -> CheckResult {
        let server = self.server(node);
        if server.generation != generation {
            *server = ServerState { generation, ..ServerState::default() };
        }
        server.leading_term = None;
        server.last_applied = last_included;
        server.log.split_off(last_included + 1);
        let last_voted_term = server.last_voted_term;
        ensure(Rule::TermAndVote, term >= last_voted_term, || {
            format!("{node} restarts in term {term}, although it voted or led in term {last_voted_term}")
        })
    }

    /// Checks a new leader: it is the only one of its term, has all committed entries, and has a majority of votes on disk.
    #[cold]
    fn check_elected(&mut self, node: NodeId, term: Term) -> CheckResult {
        if let Some(other_leader) = self.leaders.insert(term, node) {
            let evidence = format!("{node} is elected in term {term}, but {other_leader} already won that term");
            return Err(Rule::ElectionSafety.violated(evidence));
        }
        // Ignore entries committed in this or later terms: delayed votes can elect a leader whose term is already obsolete.
        let last_committed = self.applied_entries.iter().rev().find(|(_, entry)| entry.commit_term < term);
        let required_entry = last_committed.map(|(index, entry)| (index, entry.term));
        let server = self.server(node);
        server.leading_term = Some(term);
        if let Some((index, committed_term)) = required_entry.filter(|(index, _)| *index > server.base.index) {
            let stored_term = server.log.get(index).copied();
            ensure(Rule::LeaderCompleteness, stored_term == Some(committed_term), || {
                let actual_entry = match stored_term {
                    Some(stored_term) => format!("its entry {index} has term {stored_term}"),
                    None => format!("has no entry {index}"),
                };
                format!(
                    "{node} is elected in term {term} but {actual_entry}; entry {index} of term {committed_term} was already committed"
                )
            })?;
        }
        let has_votes = self.servers[node.index()].configuration.is_quorum(|voter| self.disks.has_vote(voter, term, node));
        ensure(Rule::MajorityOnDisk, has_votes, || {
            format!("{node} is elected in term {term}, but its votes are not on a majority of disks")
        })
    }

    /// Checks that a server votes at most once per term, and never goes back to an earlier term.
    #[cold]
    fn check_voted(&mut self, node: NodeId, term: Term, candidate: NodeId) -> CheckResult {
        let server = self.server(node);
        let last_voted_term = server.last_voted_term;
        ensure(Rule::TermAndVote, term >= last_voted_term, || {
            format!("{node} votes in term {term}, although it already voted in term {last_voted_term}")
        })?;
        if term > server.last_voted_term {
            (server.last_voted_term, server.voted_for) = (term, None);
        }
        let first_candidate = server.voted_for.replace(candidate).unwrap_or(candidate);
        ensure(Rule::TermAndVote, candidate == first_candidate, || {
            format!("{node} votes for {candidate} in term {term}, although it already voted for {first_candidate}")
        })
    }

    /// Checks Log Matching: entries with the same index and term are identical, and so are the terms of their predecessors.
    fn check_stored(&mut self, node: NodeId, index: Index, term: Term, digest: u64, previous_term: Term) -> CheckResult {
        let content = (digest, previous_term);
        self.server(node).log.insert(index, term);
        let first_content = *self.entries.entry(term).or_default().get_or_insert(index, content);
        ensure(Rule::LogMatching, content == first_content, || {
            let difference = if first_content.0 == content.0 { "a different predecessor" } else { "different content" };
            format!("entry {index} of term {term} has {difference} on {node} than on the first server that stored it")
        })
    }

    /// Checks that no leader removes entries, and that a follower removes no entry committed in `current_term` or earlier.
    #[cold]
    fn check_truncated(&mut self, node: NodeId, from: Index, current_term: Term) -> CheckResult {
        let server = self.server(node);
        let removed = server.log.split_off(from);
        if let Some(term) = server.leading_term {
            let evidence = format!("{node}, the leader of term {term}, truncates its log at entry {from}");
            return Err(Rule::LeaderAppendOnly.violated(evidence));
        }
        self.check_removed_entries(node, &removed, current_term)
    }

    /// Checks that `removed` holds no entry that `node` has applied, or that was committed in `commit_term_max` or earlier.
    ///
    /// An entry that was committed in a later term may be removed. Leader Completeness (figure 3) does not bind leaders of terms
    /// before the commit, so their delayed appends may overwrite the entry on a lagging follower outside the committing majority.
    fn check_removed_entries(&self, node: NodeId, removed: &ByIndex<Term>, commit_term_max: Term) -> CheckResult {
        let last_applied = self.servers[node.index()].last_applied;
        let is_committed = |index: Index, term: Term| {
            let committed = self.applied_entries.get(index);
            committed.is_some_and(|entry| entry.term == term && (entry.commit_term <= commit_term_max || index <= last_applied))
        };
        removed.iter().try_for_each(|(index, term)| {
            ensure(Rule::CommittedKept, !is_committed(index, *term), || {
                format!("{node} removes entry {index} of term {term}, which was committed")
            })
        })
    }

    /// Checks that installing a snapshot loses no applied or committed entry, and yields the same state as on other servers.
    #[cold]
    fn check_installed(&mut self, node: NodeId, last: Position, digest: u64, keeps_suffix: bool) -> CheckResult {
        let server = self.server(node);
        let later_entries = server.log.split_off(last.index + 1);
        let (log, removed) = if keeps_suffix { (later_entries, ByIndex::default()) } else { (ByIndex::default(), later_entries) };
        (server.log, server.base) = (log, last);
        let last_applied = std::mem::replace(&mut server.last_applied, last.index);
        ensure(Rule::CommittedKept, last.index >= last_applied, || {
            format!("{node} has applied entry {last_applied}, but rolls back to a snapshot that ends at entry {}", last.index)
        })?;
        self.check_removed_entries(node, &removed, Term::MAX)?;
        self.check_state_digest(node, last.index, digest)
    }

    /// Checks that entries are applied in order, are stored by a majority, and are the same on all servers.
    fn check_applied(&mut self, node: NodeId, index: Index, entry: AppliedEntry) -> CheckResult {
        let previously_applied = std::mem::replace(&mut self.server(node).last_applied, index);
        ensure(Rule::StateMachineSafety, index == previously_applied + 1, || {
            format!("{node} applies entry {index} after entry {previously_applied}")
        })?;
        let is_first = self.applied_entries.get(index).is_none();
        let (term, first_term) = (entry.term, self.applied_entries.get_or_insert(index, entry).term);
        // The first server to apply an entry is the leader, and has just committed the entry, so a majority must have it on disk.
        let configuration = &self.servers[node.index()].configuration;
        let is_on_majority = !is_first || configuration.is_quorum(|voter| self.disks.has_entry(voter, index, term));
        ensure(Rule::MajorityOnDisk, is_on_majority, || {
            format!("{node} applies entry {index} of term {term}, but no majority has it on disk")
        })?;
        ensure(Rule::StateMachineSafety, term == first_term, || {
            format!(
                "{node} applies entry {index} of term {term}, but an entry of term {first_term} was already applied at that index"
            )
        })?;
        self.check_state_digest(node, index, entry.digest)
    }

    /// Checks that all servers reach the same state after applying entry `last`.
    fn check_state_digest(&mut self, node: NodeId, last: Index, digest: u64) -> CheckResult {
        let is_same = self.applied_entries.get(last).is_none_or(|first| first.digest == digest);
        ensure(Rule::StateMachineSafety, is_same, || {
            format!("after entry {last}, the state of {node} differs from that of the first server to apply that entry")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::log::{Entry, Payload};
    use quorate::machine::{Command, Machine, Request};
    use quorate_engine::{OpId, SharedContent};

    const TERM: Term = 1;
    const DIGEST: u64 = 7;

    fn entry(index: Index) -> Record {
        Record::Entry(index, SharedContent::new(Entry { term: TERM, payload: Payload::Noop }))
    }

    fn applied(index: Index) -> Fact {
        Fact::Applied { index, term: TERM, commit_term: TERM, digest: DIGEST }
    }

    fn installed(index: Index, keeps_suffix: bool) -> Fact {
        Fact::Installed { last: Position { term: TERM, index }, digest: DIGEST, keeps_suffix }
    }

    /// Asserts which property, if any, is violated when server 0 of three reports `fact`. Server 0 has four entries: three
    /// are durable, and two are applied. Server 1 has two durable entries, and server 2 has none.
    fn assert_violation(fact: &Fact, expected: Option<Rule>) {
        let mut monitor = Invariants::default();
        let members = Configuration::new((0..3).map(NodeId), []);
        for node in [0, 1, 2].map(NodeId) {
            let started = Fact::Started { generation: 0, term: 0, last_included: 0 };
            monitor.check_fact(node, &started).expect("starting violates no property");
            monitor.check_fact(node, &Fact::Configured(Box::new(members.clone()))).expect("the configuration is valid");
        }
        for node in [0, 1].map(NodeId) {
            monitor.durable(node, &[Record::Term(TERM, Some(NodeId(0))), entry(1), entry(2)]);
        }
        monitor.durable(NodeId(0), &[entry(3)]);
        for index in 1..=4 {
            let stored = Fact::Stored { index, term: TERM, digest: index, previous_term: TERM };
            monitor.check_fact(NodeId(0), &stored).expect("storing an entry violates no property");
        }
        for index in 1..=2 {
            monitor.check_fact(NodeId(0), &applied(index)).expect("a majority has the entry on disk");
        }
        let violation = monitor.check_fact(NodeId(0), fact).err();
        let property = violation.as_ref().map(|violation| violation.property);
        assert_eq!(property, expected.map(Rule::name), "{fact:?}: {violation:?}");
    }

    #[test]
    fn committed_entries_are_kept_by_a_majority() {
        assert_violation(&applied(3), Some(Rule::MajorityOnDisk));
        assert_violation(&applied(4), Some(Rule::StateMachineSafety));
        assert_violation(&Fact::Elected(TERM), None);
        assert_violation(&Fact::Elected(TERM + 1), Some(Rule::MajorityOnDisk));
        for keeps_suffix in [true, false] {
            assert_violation(&installed(3, keeps_suffix), None);
            assert_violation(&installed(1, keeps_suffix), Some(Rule::CommittedKept));
        }
        assert_violation(&Fact::Snapshot { last: 2, digest: DIGEST }, None);
        assert_violation(&Fact::Snapshot { last: 3, digest: DIGEST }, Some(Rule::StateMachineSafety));
        assert_violation(&applied(2), Some(Rule::StateMachineSafety));
        assert_violation(&Fact::Truncated { from: 3, term: TERM }, None);
        assert_violation(&Fact::Truncated { from: 2, term: TERM }, Some(Rule::CommittedKept));
    }

    #[test]
    fn every_part_of_a_stored_snapshot_is_checked() {
        let members = Configuration::new([NodeId(0)], []);
        let (last, machine) = (Position { term: TERM, index: 2 }, Machine::default());
        let right = Snapshot { last, configuration: members.clone(), configuration_index: 1, machine };
        let ending_at = |term, index| Snapshot { last: Position { term, index }, ..right.clone() };
        let cases = [
            (right.clone(), None),
            (ending_at(TERM + 1, 2), Some("names term 2")),
            (Snapshot { configuration_index: 2, ..right.clone() }, Some("from entry 2, instead of")),
            (
                Snapshot { configuration: Configuration::new([NodeId(0)], [NodeId(1)]), ..right.clone() },
                Some("from entry 1, instead of"),
            ),
            (ending_at(TERM, 3), Some("lacks the response to the command in entry 3")),
            (ending_at(TERM, 4), Some("differs from the state")),
            (ending_at(TERM, 5), Some("no server has applied")),
        ];
        let mut monitor = Invariants::default();
        monitor.check_fact(NodeId(0), &Fact::Configured(Box::new(members.clone()))).unwrap();
        let read = Payload::Command(Command { operation: OpId(0), request: Request::Read(0) });
        for (payload, index) in [Payload::Configuration(members), Payload::Noop, read, Payload::Noop].into_iter().zip(1..) {
            monitor.durable(NodeId(0), &[Record::Entry(index, SharedContent::new(Entry { term: TERM, payload }))]);
            let digest = right.machine.digest() ^ u64::from(index == 4);
            monitor.check_fact(NodeId(0), &Fact::Applied { index, term: TERM, commit_term: TERM, digest }).unwrap();
        }
        for (snapshot, expected) in cases {
            let mut monitor = monitor.clone();
            monitor.durable(NodeId(0), &[Record::Snapshot(SharedContent::new(snapshot))]);
            match (monitor.check_fact(NodeId(0), &Fact::Candidate(TERM)), expected) {
                (Ok(()), None) => {}
                (Err(violation), Some(words)) if violation.evidence.contains(words) => {}
                other => panic!("{other:?}"),
            }
        }
    }

    /// Server 0 commits an entry of term 1 in term 3. Server 1 stores the entry too, but has not applied it.
    #[test]
    fn only_a_leader_from_before_the_commit_may_overwrite_an_entry() {
        for (node, term, is_allowed) in [(1, 2, true), (1, 3, false), (1, 4, false), (0, 2, false)] {
            let mut monitor = Invariants::default();
            monitor.durable(NodeId(0), &[entry(1)]);
            let stored = Fact::Stored { index: 1, term: TERM, digest: DIGEST, previous_term: 0 };
            for (reporter, fact) in [
                (0, Fact::Configured(Box::new(Configuration::new([NodeId(0)], [NodeId(1)])))),
                (0, stored.clone()),
                (1, stored),
                (0, Fact::Applied { index: 1, term: TERM, commit_term: 3, digest: DIGEST }),
            ] {
                monitor.check_fact(NodeId(reporter), &fact).expect("the setup must not violate a property");
            }
            let result = monitor.check_fact(NodeId(node), &Fact::Truncated { from: 1, term });
            assert_eq!(result.is_ok(), is_allowed, "server {node} in term {term}: {result:?}");
        }
    }
}
