//! The facts (events for monitors and traces) that replicas report, and a monitor that checks that consensus neither loses nor
//! invents increments. A *tally* is a replica's local total. Tallies are keyed by *origin*: a node id and a generation number
//! that changes when the node loses its disk.

use super::node::HybridReplica;
use super::options::Options;
use super::tally::Tallies;
use crate::types::dot::Origin;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A replica added an increment to its local total.
    #[fact("counted", not_stored)]
    #[story("counted {1} locally")]
    Incremented(Origin, u32),
    /// A replica proposed its local total to Raft.
    #[fact("proposes")]
    #[story("proposed its local total {0}")]
    Proposed(u64),
    /// A replica learned that its proposal was committed.
    #[fact("agreed")]
    #[story("learned that its {proposed} was committed")]
    ProposalCommitted {
        origin: Origin,
        proposed: u64,
        /// The replica's tally after the commit.
        tally: u64,
    },
    /// A replica learned of newly committed totals.
    #[fact(not_stored)]
    #[story(skip)]
    Learned(Tallies),
    /// A replica restarted and recovered its local total from disk.
    #[fact("started")]
    #[story("recovered the local total {1}")]
    Restarted(Origin, u64),
    /// A replica was elected as the Raft leader.
    #[fact(becomes_leader, term_field = 0)]
    #[story("became the leader of term {0}")]
    Elected(u64),
    /// A replica stepped down as the Raft leader.
    #[fact(no_trigger, steps_down)]
    Deposed,
}

#[derive(Clone, Copy, Checks)]
#[checks(of = HybridReplica)]
pub enum Rule {
    /// A replica's local total never falls below the sum of the increments that it has acknowledged.
    #[check(monitor, facts = [Fact::Incremented])]
    IncrementsKept,
    /// A committed total never exceeds the sum of the increments that its replica received.
    #[check(monitor, facts = [Fact::Incremented])]
    CountedOnce,
    /// The final value is the sum of all acknowledged increments and possibly some unanswered ones.
    #[check(report, facts = [Fact::Incremented])]
    HybridValue,
    #[check(report, shared = quorate::judge::LINEARIZABLE)]
    Linearizable,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct TallyMonitor {
    /// The correct tally of each origin: the sum of the increments that the origin has reported.
    reported_tallies: Tallies,
}

impl TallyMonitor {
    /// Checks that `tally` includes every increment that the origin has reported. `when` is a phrase such as "after a restart".
    fn check_increments_kept(&self, origin: Origin, tally: u64, when: &str) -> Result<(), PropertyViolation> {
        let reported_tally = self.reported_tallies.get_or_zero(origin);
        if tally >= reported_tally {
            return Ok(());
        }
        let loss = reported_tally - tally;
        let evidence = format!("{origin} had counted {reported_tally}, but its total is {tally} {when}, a loss of {loss}");
        Err(Rule::IncrementsKept.violated(evidence))
    }
}

impl Monitor<HybridReplica> for TallyMonitor {
    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match *fact {
            Fact::Incremented(origin, amount) => {
                self.reported_tallies.raise(origin, self.reported_tallies.get_or_zero(origin).saturating_add(u64::from(amount)));
            }
            Fact::ProposalCommitted { origin, proposed, tally } => {
                self.check_increments_kept(origin, tally, &format!("after committing {proposed}"))?;
            }
            Fact::Restarted(origin, tally) => {
                let result = self.check_increments_kept(origin, tally, "after a restart");
                // The disk may contain increments that became durable but were not reported before the crash.
                self.reported_tallies.raise(origin, tally);
                return result;
            }
            Fact::Learned(ref committed) => {
                if let Some((origin, tally)) = committed.first_exceeding(&self.reported_tallies) {
                    let reported_tally = self.reported_tallies.get_or_zero(origin);
                    let evidence =
                        format!("{node} sees a committed total of {tally} for {origin}, which has counted only {reported_tally}");
                    return Err(Rule::CountedOnce.violated(evidence));
                }
            }
            Fact::Proposed(_) | Fact::Elected(_) | Fact::Deposed => {}
        }
        Ok(())
    }
}
