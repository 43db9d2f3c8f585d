//! The messages, records, timers and facts of `global-coordinator`.

use super::certificate::{Acceptance, Certificate, Flaw};
use super::ledger::{Decision, Entry};
use super::market::{Share, UnitValues};
use super::proofs::{Block, Opening, Pair};
use quorate::prelude::*;
use quorate_consensus::raft::message as raft;
use quorate_engine::SharedContent;
use std::fmt;

/// One attempt of one organiser at a round. A client's retry can start a second one at the same time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Wire)]
pub(super) struct Deal {
    pub(super) round: u32,
    pub(super) operation: OpId,
    pub(super) organiser: NodeId,
    /// Unique at the organiser, even across restarts.
    pub(super) number: u64,
}

impl fmt::Debug for Deal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Deal").field("round", &self.round).finish()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Offer {
    pub(super) share: Share,
    pub(super) price: UnitValues,
    pub(super) deal: Deal,
    pub(super) blindings: Pair,
}

impl Offer {
    pub(super) fn opening(&self) -> Opening {
        Opening { share: self.share, blindings: self.blindings }
    }
}

/// What an organiser asks of the coordinators.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Command {
    Open { pool: u32, operation: OpId },
    Seal(SharedContent<Certificate>),
    Read { pool: u32, operation: OpId },
}

impl Command {
    pub(super) fn to_entry(&self) -> Entry {
        match *self {
            Command::Open { pool, operation } => Entry::Open { pool, operation },
            Command::Read { pool, operation } => Entry::Read { pool, operation },
            Command::Seal(ref certificate) => {
                let Certificate { evidence, root } = &**certificate;
                Entry::Seal { pool: evidence.pool, operation: evidence.deal.operation, value: evidence.value, root: *root }
            }
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    #[kind(embedded)]
    Raft(raft::Message),
    #[kind("open", 0: Command::Open { .. })]
    #[kind("seal", 0: Command::Seal(_))]
    #[kind("read")]
    Submit(Command),
    Decided {
        decision: Decision,
        operation: OpId,
    },
    Ask(Deal),
    Bid {
        values: UnitValues,
        deal: Deal,
    },
    Offer(Box<Offer>),
    Accept(Signed<Acceptance>),
    Reject(Deal),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Record {
    Raft(raft::Record),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) enum Timer {
    #[timer(embedded)]
    Raft(raft::Timer),
    Resend,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(super) enum Fact {
    /// A participant has signed the commitments to its share.
    #[story("accepted {cpus} CPUs and {memory} GB")]
    Accepted { share: Share, deal: Deal },
    /// An organiser has composed the evidence of a round into a certificate.
    #[story("composed the certificate of round {round}")]
    Composed(SharedContent<Certificate>),
    /// The leader has found no flaw in a certificate.
    #[story("verified the certificate with {multiplications} multiplications")]
    Verified { multiplications: u64 },
    /// The leader has found a flaw in a certificate.
    #[story("rejected the certificate: {flaw}")]
    Rejected { flaw: Flaw },
    /// A coordinator has learnt that a certificate is in the log.
    #[story("sealed round {round}")]
    Sealed { round: u32, root: Block },
    /// A coordinator has become the Raft leader.
    #[fact(becomes_leader, term_field = 0)]
    #[story("became the leader of term {0}")]
    Elected(u64),
    /// A coordinator is no longer the leader.
    #[fact(no_trigger, steps_down)]
    Deposed,
}
