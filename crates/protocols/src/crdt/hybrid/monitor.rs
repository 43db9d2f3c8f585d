//! The events (facts) that replicas report about their tallies, and a monitor that checks that consensus neither loses nor
//! invents increments. A *tally* is the running total of one *origin*, which is a replica's id until the replica loses its disk.

use super::node::HybridReplica;
use super::options::Options;
use super::tally::Tallies;
use crate::crdt::types::dot::Origin;
use quorate_derive::Fact;
use quorate_engine::{Monitor, NodeId, PropertyViolation};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A replica counted an increment.
    #[fact(unkept)]
    Counted(Origin, u32),
    /// A replica proposed its tally for agreement.
    #[fact("proposes")]
    Proposed(u64),
    /// A replica learned that its proposal was agreed on.
    Agreed {
        origin: Origin,
        proposed: u64,
        /// The replica's tally after the agreement.
        tally: u64,
    },
    /// A replica learned of a later agreed value.
    #[fact(unkept)]
    Learned(Tallies),
    /// A replica restarted with the tally on its disk.
    Started(Origin, u64),
    /// A replica started to lead the slow path.
    #[fact(leads = 0)]
    Elected(u64),
    /// The replica no longer leads the slow path.
    #[fact(unnamed, steps_down)]
    Deposed,
}

/// The property that a replica's tally never falls below what it has acknowledged.
pub const INCREMENTS_KEPT: &str = "increments-kept";
/// The property that no agreed value exceeds what replicas have counted.
pub const COUNTED_ONCE: &str = "counted-once";

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct TallyMonitor {
    /// The true tally of each origin: the sum of the increments that it has reported.
    reported_tallies: Tallies,
}

impl TallyMonitor {
    fn reported_tally(&self, origin: Origin) -> u64 {
        self.reported_tallies.get(origin).unwrap_or(0)
    }

    /// Checks that `tally` is at least what the origin has counted. `occasion` is a phrase for the violation message, such as
    /// "when it restarts".
    fn check_increments_kept(&self, origin: Origin, tally: u64, occasion: &str) -> Result<(), PropertyViolation> {
        let counted = self.reported_tally(origin);
        if tally >= counted {
            return Ok(());
        }
        let evidence =
            format!("{origin} had counted {counted}, but {occasion} its tally is {tally}: {} are lost", counted - tally);
        Err(PropertyViolation { property: INCREMENTS_KEPT, evidence })
    }
}

impl Monitor<HybridReplica> for TallyMonitor {
    const PROPERTIES: &'static [&'static str] = &[INCREMENTS_KEPT, COUNTED_ONCE];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Counted(origin, amount) => {
                self.reported_tallies.raise(*origin, self.reported_tally(*origin).saturating_add(u64::from(*amount)));
                Ok(())
            }
            Fact::Agreed { origin, proposed, tally } => {
                self.check_increments_kept(*origin, *tally, &format!("when {proposed} is agreed on"))
            }
            Fact::Started(origin, tally) => {
                let result = self.check_increments_kept(*origin, *tally, "when it restarts");
                // The disk may contain increments that became durable but were not reported before the crash.
                self.reported_tallies.raise(*origin, *tally);
                result
            }
            Fact::Learned(agreed) => match agreed.iter().find(|(origin, tally)| *tally > self.reported_tally(*origin)) {
                None => Ok(()),
                Some((origin, tally)) => {
                    let evidence = format!(
                        "{node} takes {tally} as the agreed tally of {origin}, which has counted {}",
                        self.reported_tally(origin)
                    );
                    Err(PropertyViolation { property: COUNTED_ONCE, evidence })
                }
            },
            Fact::Proposed(_) | Fact::Elected(_) | Fact::Deposed => Ok(()),
        }
    }
}
