//! The check `lemmas` of Paxos Commit (Gray and Lamport 2006, §4), beyond [those of all](crate::lemmas). An acceptor answers its own
//! node by a durable record.
//!
//! | a node that | must have |
//! |---|---|
//! | stores an acceptor's state | kept its promise and acceptances; for each new one of ballot 0, that participant's yes vote |
//! | sends a promise | reported each vote on its disk |
//! | proposes votes | a quorum's promises of this ballot, and for each participant their highest vote, or else `Aborted` |
//! | decides | a quorum's acceptances of one ballot whose votes mean that, or a no vote |

use super::message::{Message, Proposals, Record, Vote};
use super::node::Node;
use crate::lemmas::{Knowledge, Known};
use crate::{Fact, TxId};
use quorate::invariants::{Step, require};
use quorate::prelude::*;
use quorate_consensus::ballot_lemmas::{Promises, StoredAcceptor};
use quorate_consensus::paxos::ballot::{Ballot, Proposal};

#[derive(Default)]
pub(crate) struct Lemmas {
    knowledge: Knowledge,
    acceptors: ChunkMap<TxId, StoredAcceptor<NodeId, Vote>>,
    /// The later ballots of this node.
    rounds: ChunkMap<(TxId, Ballot), Round>,
}

#[derive(Default)]
struct Round {
    promises: Promises<NodeId, Vote>,
    /// Whether the proposed votes mean a commit.
    outcome: Option<bool>,
    accepted_by: ChunkSet<NodeId>,
}

fn find(proposals: &Proposals, participant: NodeId) -> Option<&Proposal<Vote>> {
    proposals.iter().find(|(other, _)| *other == participant).map(|(_, proposal)| proposal)
}

impl Invariant<Node> for Lemmas {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Message(from, message) => self.note_message(from, message),
            Input::Durable(&Record::Prepared(tx, ref work)) => self.knowledge.note_prepared(tx, &work.accesses),
            Input::Durable(&Record::Aborted(tx)) => self.knowledge.note_outcome(step.node, tx, false),
            Input::Durable(&Record::Committed(tx)) => self.knowledge.note_outcome(step.node, tx, true),
            Input::Durable(&Record::Acceptor { tx, ref participants, promised, ref accepted }) => {
                self.note_own_answers(step.node, tx, participants.len(), promised, accepted);
                self.acceptors.insert(tx, StoredAcceptor { promised, accepted: accepted.iter().cloned().collect() });
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        match *message {
            Message::Phase1b(tx, ballot, ref reported) => {
                self.acceptors.entry(tx).or_default().check_report(ballot, .., |participant| find(reported, participant))
            }
            Message::Phase2a(tx, ballot, ref votes) => {
                let (round, quorum) = (self.round(tx, ballot), step.options.quorum_size());
                round.outcome = Some(votes.iter().all(|(_, vote)| *vote == Vote::Prepared));
                votes.iter().try_for_each(|(participant, vote)| {
                    round.promises.check_proposal(*participant, vote, quorum)?;
                    let is_known = *vote == Vote::Aborted || round.promises.is_inherited(*participant, vote, quorum);
                    require(is_known, format_args!("no acceptor has reported a yes vote of {participant}"))
                })
            }
            _ => Ok(()),
        }
    }

    fn check_fact(&mut self, step: &Step<'_, Node>, fact: &Fact) -> Result<(), String> {
        if let Fact::Decided { tx, commit } = *fact {
            require(self.is_chosen(tx, commit, step.options.quorum_size()), "no quorum has accepted votes that mean this")?;
        }
        self.knowledge.check_fact(step.node, fact)
    }

    fn check_record(&mut self, _: &Step<'_, Node>, record: &Record) -> Result<(), String> {
        match *record {
            Record::Prepared(tx, ref work) => self.knowledge.check_prepared(tx, &work.accesses),
            Record::Acceptor { tx, promised, ref accepted, .. } => self.check_acceptor(tx, promised, accepted),
            Record::Aborted(_) | Record::Committed(_) => Ok(()),
        }
    }
}

impl Lemmas {
    fn round(&mut self, tx: TxId, ballot: Ballot) -> &mut Round {
        self.rounds.entry((tx, ballot)).or_default()
    }

    fn note_message(&mut self, from: NodeId, message: &Message) {
        match *message {
            Message::Begin { tx, .. } | Message::Vote { tx, .. } => self.knowledge.add(tx, Known::VotedYes, from),
            Message::NoVote(tx, _) => self.knowledge.add(tx, Known::VotedNo, from),
            Message::Accepted(tx, _) => self.knowledge.add(tx, Known::AcceptedVotes, from),
            Message::Decision { tx, decision, .. } => self.knowledge.add(tx, Known::Decided(decision.is_commit()), from),
            Message::Phase1b(tx, ballot, ref reported) => self.round(tx, ballot).promises.add(from, reported.iter().cloned()),
            Message::Phase2b(tx, ballot) => _ = self.round(tx, ballot).accepted_by.insert(from),
            _ => {}
        }
    }

    fn note_own_answers(&mut self, me: NodeId, tx: TxId, participant_count: usize, promised: Ballot, accepted: &Proposals) {
        let count_in = |ballot| accepted.iter().filter(|(_, proposal)| proposal.ballot == ballot).count();
        if count_in(Ballot::default()) == participant_count {
            self.knowledge.add(tx, Known::AcceptedVotes, me);
        }
        if promised == Ballot::default() || promised.proposer != me.0 {
            return;
        }
        let round = self.round(tx, promised);
        if count_in(promised) == participant_count {
            round.outcome = Some(accepted.iter().all(|(_, proposal)| proposal.value == Vote::Prepared));
            round.accepted_by.insert(me);
        } else {
            round.promises.add(me, accepted.iter().cloned());
        }
    }

    /// Each record has the acceptor's whole state. So it has accepted a new proposal since the previous record.
    fn check_acceptor(&mut self, tx: TxId, promised: Ballot, accepted: &Proposals) -> Result<(), String> {
        let stored = self.acceptors.entry(tx).or_default();
        stored.check_acceptance(promised)?;
        for participant in stored.accepted.keys() {
            require(find(accepted, *participant).is_some(), format_args!("it drops the vote of {participant}"))?;
        }
        for (participant, proposal) in accepted.iter().filter(|(node, proposal)| stored.accepted.get(node) != Some(proposal)) {
            stored.check_acceptance(proposal.ballot)?;
            let has_source = proposal.ballot != Ballot::default() || self.knowledge.has(tx, Known::VotedYes, *participant);
            require(has_source, format_args!("it lacks the yes vote of {participant}"))?;
        }
        Ok(())
    }

    /// Only a participant itself proposes `Prepared` for the first time, so its no vote needs no quorum.
    fn is_chosen(&self, tx: TxId, commit: bool, quorum: usize) -> bool {
        let is_chosen_in_first_ballot = match commit {
            true => self.knowledge.nodes(tx, Known::AcceptedVotes).count() >= quorum,
            false => self.knowledge.has_any(tx, Known::VotedNo),
        };
        let mut rounds = self.rounds.range((tx, Ballot::default())..).take_while(|((other, _), _)| *other == tx);
        is_chosen_in_first_ballot || rounds.any(|(_, round)| round.outcome == Some(commit) && round.accepted_by.len() >= quorum)
    }
}
