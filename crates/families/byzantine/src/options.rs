//! Options, quorum sizes and planted mistakes of PBFT and HotStuff.

use super::monitor::{ACCOUNTABILITY, AGREEMENT, TERMINATION, VALIDITY};
use quorate::job::Job;
use quorate::judge::LINEARIZABLE;
use quorate::machine::Object;
use quorate::mistakes::Variant as PlantedVariant;
use quorate::options::{Field, OptionError, Options as _, Values, Variants};
use quorate::prelude::*;
use quorate::reclaim_space::RECLAIM_SPACE;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// How long a replica waits for progress before it asks for a view change. Each failed view adds this much to the wait.
    #[option(default = "500ms", tunes = Timeout)]
    pub view_timeout: Nanos,
    /// Interval between status messages from a replica that makes no progress. Peers reply with the messages that it missed.
    #[option(name = "status-every", default = "100ms", tunes = Period)]
    pub status_interval: Nanos,
    /// Maximum number of requests in one proposal.
    #[option(name = "batch", default = 16, range = 1..=10_000, tunes = InFlightLimit)]
    pub batch_size_max: u32,
    /// The type of object stored under each key.
    #[option(default = Object::Kv)]
    pub object: Object,
    /// Size of a signature on the wire.
    #[option(default = 64, range = 0..=1_000_000)]
    pub signature_bytes: u32,
    /// CPU time to create a signature.
    #[option(default = "20us", range = "0s"..="1s", tunes = NoTimer)]
    pub sign_time: Nanos,
    /// CPU time to verify a signature or an aggregate signature.
    #[option(default = "50us", range = "0s"..="1s", tunes = NoTimer)]
    pub verify_time: Nanos,
    /// The `termination` check ignores requests made within this time of the end of the run. The check extends this time by the
    /// view timeouts that faulty leaders can cause.
    #[option(name = "grace", default = "5s")]
    pub termination_grace: Nanos,
    /// A replica takes a checkpoint each time it has executed this many sequence numbers.
    #[option(name = "checkpoint-every", default = 32, range = 1..=100_000)]
    pub checkpoint_interval: u32,
    /// Maximum number of batches that the primary has proposed but not yet executed. Requests that arrive meanwhile share a
    /// batch. 0 means that only the water marks limit them, to twice checkpoint-every beyond the stable checkpoint.
    #[option(name = "pipeline", default = 0, range = 0..=10_000)]
    pub pipeline_max: u32,
    #[option(field = RECLAIM_SPACE)]
    pub reclaim_space: bool,
    #[option(computed)]
    pub algorithm: Algorithm,
    #[option(computed)]
    pub node_count: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Algorithm {
    #[default]
    Pbft,
    HotStuff,
    ChainedHotStuff,
}

/// The planted mistakes: deliberate bugs that the checks must catch. `PROTOCOL_TABLE` lists those that each protocol supports.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// Quorums have 2f replicas, as if n = 3f were enough, so two quorums may overlap only in a byzantine replica.
    #[variant("three-f", caught_by = AGREEMENT)]
    #[exempt(search = "needs a liar, a view change or more nodes")]
    QuorumTooSmall,
    /// A client accepts the first reply, which may be forged, instead of waiting for f+1 matching replies.
    #[variant("first-answer", caught_by = LINEARIZABLE.name)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    TrustsFirstReply,
    /// Replicas do not verify the client's signature, so a leader can make up requests.
    #[variant(caught_by = VALIDITY)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    UncheckedRequest,
    /// Replicas do not verify the signatures of votes, so a byzantine replica can vote in the name of an honest one.
    #[variant(caught_by = ACCOUNTABILITY)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    UncheckedVote,
    /// A replica forgets its proposals and votes in a crash, and then contradicts them.
    #[variant(caught_by = ACCOUNTABILITY)]
    VoteAmnesia,
    /// A replica executes a request as soon as it is prepared, although the request may not survive a view change.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(search = "needs a liar, a view change or more nodes")]
    NoCommitPhase,
    /// Backups do not check a new primary's proposals against the view-change messages, so committed requests can be replaced.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    UncheckedNewView,
    /// A new primary does not fill gaps with null requests, so execution waits forever at the first gap.
    #[variant(caught_by = TERMINATION)]
    #[exempt(search = "needs a liar, a view change or more nodes")]
    NoNullRequests,
    /// A replica votes for a block that conflicts with its lock, so a leader can fork the chain below a decided block.
    #[variant("no-lock", caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    IgnoresLock,
    /// Replicas do not verify quorum certificates, so a leader can forge certificates.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    UncheckedCertificate,
    /// A block is decided as soon as it has a certificate, before any replica is locked on the block.
    #[variant("one-chain", caught_by = AGREEMENT)]
    #[exempt(search = "needs a liar, a view change or more nodes")]
    DecidesOnOneChain,
    /// The leader changes every view. A decision needs four honest leaders in a row, so one silent replica in four prevents any.
    #[variant(caught_by = TERMINATION)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    RotateEveryView,
    /// Replicas count the signatures of a certificate instead of its signers, so a byzantine replica can repeat its own.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    RepeatedSigner,
    /// Backups accept a new view that rests on view-change messages for earlier views, which omit what was prepared since.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    StaleViewChange,
    /// A replica votes for each proposal of a view, not only for the first.
    #[variant(caught_by = ACCOUNTABILITY)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    VotesTwice,
    /// A replica locks one block too low, so a leader can fork just below a decided block.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    LaggingLock,
    /// Replicas do not check that a proposal's certificate is for its parent, so the newest certificate justifies any fork.
    #[variant(caught_by = AGREEMENT)]
    #[exempt(worlds = "needs a replica that lies or stays down", search = "needs a liar, a view change or more nodes")]
    UncheckedParent,
}

impl Mistake {
    /// This mistake's entry in the protocol registry.
    pub(super) const fn variant_info(self) -> PlantedVariant {
        Mistake::VARIANTS[self as usize]
    }
}

impl Options {
    /// All options except the last three, because HotStuff has neither checkpoints nor a limit on its pipeline.
    pub(super) const HOTSTUFF_FIELDS: &'static [Field] = Options::FIELDS.split_at(Options::FIELDS.len() - 3).0;

    /// Reads the options of one protocol. Options that the protocol does not expose get their defaults.
    pub(super) fn for_algorithm(job: &Job<'_>, algorithm: Algorithm) -> Result<Options, OptionError> {
        let mut values = Values::defaults(Options::FIELDS);
        job.options.iter().for_each(|(name, value)| values.set_value(name, value));
        Ok(Options { algorithm, node_count: job.setup.nodes, ..Options::from_job(&Job { options: &values, ..job.clone() })? })
    }

    pub fn has_mistake(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// The number of faulty replicas that the protocol tolerates, usually called f.
    pub fn faulty_max(&self) -> u32 {
        (self.node_count - 1) / 3
    }

    /// The number of matching votes that a certificate needs.
    pub fn quorum(&self) -> u32 {
        if self.has_mistake(Mistake::QuorumTooSmall) { (self.node_count / 3 * 2).max(1) } else { quorum(self.node_count) }
    }

    /// The size of a set that includes an honest replica: more than a third of the replicas (f+1 of 3f+1).
    pub fn weak_quorum(&self) -> u32 {
        self.node_count / 3 + 1
    }

    /// The view timeout after `failed_view_count` consecutive failed views. The timeout grows so that a view eventually outlasts
    /// any bounded message delay.
    pub fn view_timeout_after(&self, failed_view_count: u32) -> Nanos {
        self.view_timeout.saturating_mul(u64::from(failed_view_count) + 1)
    }
}

/// The quorum size: more than two thirds of the replicas (2f+1 of 3f+1), so that any two quorums share an honest replica.
pub fn quorum(node_count: u32) -> u32 {
    node_count - (node_count - 1) / 3
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(node_count: u32, variant: &str) -> Options {
        let setup =
            quorate_engine::setup::Setup::plain(1, node_count, 1, quorate_engine::latency::Distribution::Constant { ns: 1 });
        let detail = quorate::job::ReportDetail::Metrics;
        let job = Job { setup: &setup, options: &Values::default(), variant, workload: &[], text: None, keep: detail };
        Options::for_algorithm(&job, Algorithm::Pbft).unwrap()
    }

    #[test]
    fn quorums_overlap_in_an_honest_replica_and_the_honest_replicas_form_a_quorum() {
        for node_count in 1..=200 {
            let correct = options(node_count, "right");
            let (f, quorum, weak_quorum) = (correct.faulty_max(), correct.quorum(), correct.weak_quorum());
            assert!(3 * f < node_count && node_count <= 3 * (f + 1), "f is the largest number below a third of {node_count}");
            assert!(weak_quorum > f, "a weak quorum of {node_count} replicas may lack an honest one");
            assert!(2 * quorum > node_count + f, "the overlap of two quorums of {node_count} replicas may lack an honest one");
            assert!(quorum.max(weak_quorum) <= node_count - f, "the honest ones of {node_count} replicas do not form a quorum");
            let mistake_is_unsafe = 2 * options(node_count, "three-f").quorum() <= node_count + node_count / 3;
            assert!(node_count < 3 || mistake_is_unsafe, "with {node_count} replicas, the planted mistake has safe quorums");
        }
    }
}
