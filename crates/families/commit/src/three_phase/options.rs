//! Options and planted mistakes (deliberate bugs) of three-phase commit.

use crate::Rule;
use crate::no_votes::NoVotes;
use crate::{CommonOptions, RetryOptions, WaitPolicy};
use quorate::candidate_backoff::CANDIDATE_BACKOFF;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::check_commit_quorum)]
pub struct Options {
    #[option(group)]
    pub common: CommonOptions,
    /// How participants finish a transaction when they cannot reach its coordinator.
    #[option(default = Termination::Quorum)]
    pub termination: Termination,
    /// Number Q of participants that must precommit before a commit, or 0 for a majority. To abort without the coordinator,
    /// N + 1 - Q of the N participants must preabort (promise never to precommit). Applies only with termination = "quorum".
    #[option(default = 0, range = 0..=1_000_000, when = is("termination", "quorum"))]
    pub(super) commit_quorum: usize,
    /// What happens when a transaction needs a key that another transaction has locked.
    #[option(default = WaitPolicy::WaitDie)]
    pub concurrency: WaitPolicy,
    /// How long a transaction waits for a lock. Applies only with concurrency = "timeout".
    #[option(default = "1s", when = is("concurrency", "timeout"))]
    pub lock_timeout: Nanos,
    /// How long a coordinator waits for all votes before it aborts.
    #[option(default = "10s")]
    pub prepare_timeout: Nanos,
    /// How long a participant that voted yes waits for the decision before it asks the coordinator, and then again
    /// before it turns to the other nodes. Also how long a coordinator waits for precommit acknowledgements before it retransmits.
    #[option(default = "5s")]
    pub commit_timeout: Nanos,
    #[option(group)]
    pub retry: RetryOptions,
    /// If true, all records that are appended during a forced write (fsync) are batched into the next forced write.
    #[option(default = true)]
    pub group_commit: bool,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(field = CANDIDATE_BACKOFF)]
    pub candidate_backoff: bool,
    #[option(group)]
    pub(crate) no_votes: NoVotes,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// The termination rule. `Quorum` is Skeen's quorum-based rule (1982), and `Skeen` is his original rule (1981).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Termination {
    /// A quorum of the participants decides; safe under all failures, but blocks without a quorum.
    Quorum,
    /// The participants that respond decide; never blocks, but is safe only if crashes are the only failures.
    Skeen,
    /// Participants wait for the coordinator.
    #[choice("none")]
    WaitForCoordinator,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A participant decides alone after commit-timeout: it commits if it has precommitted, and aborts otherwise.
    #[variant("3pc-partition", caught_by = Rule::AtomicAgreement)]
    #[exempt(search = "needs a timeout after the six steps of the phases")]
    DecidesAlone,
    /// A participant acknowledges a precommit before the record is on disk, so a restart can erase the precommit.
    #[variant("precommit-amnesia", caught_by = Rule::AtomicAgreement)]
    #[exempt(search = "needs a timeout after the six steps of the phases")]
    AckBeforeSync,
    /// The coordinator forces an abort before it announces it, although no participant has precommitted.
    #[variant(caught_by = Cost::Syncs.name())]
    ForcedAbort,
    /// The coordinator waits for the precommits of all participants, although a quorum is enough.
    #[variant(caught_by = Cost::Delays.name())]
    AwaitsAllPrecommits,
}

impl Options {
    fn check_commit_quorum(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        let (quorum, participant_count) = (self.commit_quorum, self.common.participant_count);
        if quorum > participant_count as usize {
            let message = format!(
                "commit-quorum = {quorum} exceeds the number of participants ({participant_count}); lower it, or 0 for a majority"
            );
            return Err(OptionError { field: "commit-quorum", message });
        }
        Ok(())
    }

    /// Returns the size of a commit quorum if `commit`, and of an abort quorum otherwise. The two sizes add up to
    /// `participant_count + 1`, so every commit quorum intersects every abort quorum (Skeen 1982, §3).
    pub fn quorum_size(&self, participant_count: usize, commit: bool) -> usize {
        let commit_quorum = match self.commit_quorum {
            0 => participant_count / 2 + 1,
            size => size.min(participant_count),
        };
        if commit { commit_quorum } else { participant_count + 1 - commit_quorum }
    }

    /// The number of participants that must be precommitted before the coordinator commits.
    pub(super) fn precommits_needed(&self, participant_count: usize) -> usize {
        match self.termination {
            Termination::Quorum => self.quorum_size(participant_count, true),
            Termination::Skeen | Termination::WaitForCoordinator => participant_count,
        }
    }
}
