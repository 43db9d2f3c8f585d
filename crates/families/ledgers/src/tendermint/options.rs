//! Options and planted mistakes. The timeouts have the names and defaults of CometBFT.

use super::checks::{ACCOUNTABILITY, SIGNERS_SIGNED, TERMINATION, VOTES_JUSTIFIED};
use crate::stakes::{Stakes, ValidatorGroup};
use quorate::machine::Object;
use quorate::options::Tables;
use quorate::prelude::*;
use quorate_engine::time::MILLISECOND;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(super) struct Settings {
    /// How long a validator waits for the proposal of round 0 before it prevotes nil.
    #[option(default = "3s", tunes = Timeout)]
    pub(super) timeout_propose: Nanos,
    /// Each round adds this much to timeout-propose.
    #[option(default = "500ms", range = "0s"..="3600s")]
    pub(super) timeout_propose_delta: Nanos,
    /// How long a validator waits after a quorum of differing prevotes before it precommits nil.
    #[option(default = "1s")]
    pub(super) timeout_prevote: Nanos,
    /// Each round adds this much to timeout-prevote.
    #[option(default = "500ms", range = "0s"..="3600s")]
    pub(super) timeout_prevote_delta: Nanos,
    /// How long a validator waits after a quorum of precommits without a decision before it starts the next round.
    #[option(default = "1s")]
    pub(super) timeout_precommit: Nanos,
    /// Each round adds this much to timeout-precommit.
    #[option(default = "500ms", range = "0s"..="3600s")]
    pub(super) timeout_precommit_delta: Nanos,
    /// How long a validator collects late precommits and new requests after a decision.
    #[option(default = "1s", range = "0s"..="3600s")]
    pub(super) timeout_commit: Nanos,
    /// Whether a height starts although no request waits.
    #[option(default = true)]
    pub(super) create_empty_blocks: bool,
    /// A validator that makes no progress for this long asks a peer for the votes and blocks that it may have missed.
    #[option(default = "250ms", tunes = ResendInterval)]
    pub(super) pull_interval: Nanos,
    /// Maximum number of requests in a block.
    #[option(name = "batch", default = 10_000, range = 1..=1_000_000)]
    pub(super) batch_size_max: u32,
    /// The type of object stored under each key.
    #[option(default = Object::Kv)]
    pub(super) object: Object,
    /// Size of a signature on the wire.
    #[option(default = 64, range = 0..=1_000_000)]
    pub(super) signature_bytes: u32,
    /// CPU time to create a signature.
    #[option(default = "20us", range = "0s"..="1s", tunes = NoTimer)]
    pub(super) sign_time: Nanos,
    /// CPU time to verify a signature.
    #[option(default = "50us", range = "0s"..="1s", tunes = NoTimer)]
    pub(super) verify_time: Nanos,
    #[option(group)]
    pub(super) groups: Tables<ValidatorGroup>,
    #[option(computed)]
    pub(super) stakes: Stakes,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    if settings.create_empty_blocks && settings.timeout_commit < MILLISECOND {
        let message = "empty blocks could follow each other without end; write at least \"1ms\", or create-empty-blocks = false";
        return Err(OptionError { field: "timeout-commit", message: message.to_string() });
    }
    settings.stakes = Stakes::new(&settings.groups, job)?;
    Ok(())
}

impl Settings {
    pub(super) fn has_mistake(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A validator forgets its lock and its valid block in a later round, although another validator may have decided that block.
    #[variant(caught_by = VOTES_JUSTIFIED)]
    #[exempt(search = "needs several rounds and four nodes")]
    Amnesia,
    /// A validator verifies the last commit in a block only up to a quorum, so a proposer can list signers that never signed.
    #[variant(caught_by = SIGNERS_SIGNED)]
    #[exempt(worlds = "needs a liar", search = "needs a liar")]
    FalseWitness,
    /// A validator does not verify the signatures in evidence, so a proposer can convict an honest validator.
    #[variant(caught_by = ACCOUNTABILITY)]
    #[exempt(worlds = "needs a liar", search = "needs a liar")]
    UncheckedEvidence,
    /// A validator forgets in a crash what it has signed, and then contradicts it.
    #[variant(caught_by = ACCOUNTABILITY)]
    #[exempt(search = "is judged at the end of a run")]
    DoubleSign,
    /// More than half of the stake counts as a quorum, so two quorums may overlap only in a liar.
    #[variant(caught_by = VOTES_JUSTIFIED)]
    #[exempt(search = "needs three nodes")]
    SimpleMajority,
    /// A proposer always makes a new block, for which locked validators never vote.
    #[variant(caught_by = TERMINATION)]
    #[exempt(search = "is judged at the end of a run")]
    NoValidValue,
}
