//! Planted mistakes (deliberate bugs that a check must catch) and option validation, shared by single-decree and Multi-Paxos.

use super::monitor::{AGREEMENT, ONE_VALUE_PER_BALLOT};
use quorate::costs::Cost;
use quorate::job::Job;
use quorate::options::{OptionError, Options, Variants};
use quorate::prelude::Variant;
use quorate_engine::time::SECOND;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// An acceptor does not raise its promised ballot when it accepts a proposal, and may later accept a lower ballot.
    #[variant(caught_by = "promise-monotone")]
    #[exempt(search = "needs three proposals in a row")]
    #[exempt(worlds = "needs competing proposers and late messages", only = ["multi-paxos"])]
    AcceptNoPromise,
    /// Promises and acceptances are kept in memory only; a restart forgets them.
    #[variant(caught_by = AGREEMENT)]
    AcceptorAmnesia,
    /// Ballots do not include the proposer's id, so two proposers may use the same ballot.
    #[variant(caught_by = ONE_VALUE_PER_BALLOT)]
    #[exempt(search = "needs three proposals in a row", only = ["multi-paxos"])]
    BallotReuse,
    /// An acceptor forgets an accepted value after one second (its time to live) on the acceptor's wall clock.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(search = "needs time to pass")]
    StateTtl,
    /// A learner forces each decision to disk, although it could learn the decision again.
    #[variant(caught_by = Cost::Syncs.name())]
    ForceDecisions,
    /// A proposer waits for one acceptance more than a quorum, if there are that many acceptors.
    #[variant(caught_by = Cost::Delays.name())]
    WaitForExtraAcceptor,
    /// Every promise restarts the acceptor's election timer, so a candidate that hears nobody keeps the others from campaigning.
    #[variant(caught_by = Cost::Waits.name())]
    PostponeEndlessly,
    /// A proposer does not set its timer again if that fires while its promise waits for the disk, and so repeats nothing.
    #[variant(caught_by = Cost::Waits.name())]
    ForgottenTimer,
}

impl Mistake {
    /// The mistake's entry in the protocol registry.
    pub(super) const fn variant(self) -> Variant {
        <Mistake as Variants>::VARIANTS[self as usize]
    }
}

/// With [`Mistake::StateTtl`]: how long an acceptor remembers a proposal, in wall-clock ns.
pub(super) const STATE_TTL_NS: i64 = SECOND as i64;

/// Checks that the duration `min_option` does not exceed the duration `max_option`. Both must name fields of `O`.
pub(super) fn check_min_max<O: Options>(job: &Job<'_>, min_option: &str, max_option: &str) -> Result<(), OptionError> {
    let field = |name: &str| O::FIELDS.iter().find(|field| field.name == name).expect("the protocol declares this option");
    job.options.range(field(min_option), field(max_option)).map(|_| ())
}
