//! Byzantine fault-tolerant (BFT) agreement: a state machine on n replicas, of which f < n/3 may behave arbitrarily.
//!
//! | protocol | messages per decision | message delays, including the client's |
//! |---|---|---|
//! | [`pbft`] | 2n(n-1) | 5 |
//! | [`hotstuff`] | 8(n-1) | 9 |
//! | [`hotstuff`], chained | 2(n-1) per block; a block is decided once three more follow it | 9 |
//!
//! The protocols share the [`options`], the signed [`vote`]s, the [`service`] that queues and executes requests, the [`client`],
//! and the checks in [`monitor`] and `report`.
//!
//! Channels are authenticated, so a message is signed only if the recipient may have to forward it as proof. A replica sends
//! messages only once its log is durable, so a replica that restarts is not one of the f faulty ones, unless it loses its disk.
//!
//! Liars tell the same lies to honest replicas, and share their keys, their messages and all signatures that they have verified.
//! If a bug makes an honest replica cast two contradictory votes, the liars forward both, so that the check `accountability`
//! sees them.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

pub mod client;
mod durable_locks;
mod family;
pub mod forgery;
pub mod hotstuff;
pub mod monitor;
pub mod options;
pub mod pbft;
mod promises;
mod proofs;
mod report;
pub mod service;
pub mod vote;

pub use family::FAMILY;
use monitor::Fact;
use options::{Algorithm, Mistake, Options};
use quorate::job::Job;
use quorate::judge::history_adapter;
use quorate::machine::{Request, Response};
use quorate::mistakes::Variant as PlantedVariant;
use quorate::options::{Field, OptionError, OptionRules};
use quorate::prelude::*;
use quorate::reclaim_space::declare_reclaim_space;
use quorate_engine::setup::Setup;
use service::{BftReplica, Timer};
use std::marker::PhantomData;

pub const PBFT: Protocol = Protocol::on_shared_engine::<BftProtocol<pbft::Replica, { Algorithm::Pbft as usize }>>();
pub const HOTSTUFF: Protocol = Protocol::on_shared_engine::<BftProtocol<hotstuff::Replica, { Algorithm::HotStuff as usize }>>();
pub const CHAINED_HOTSTUFF: Protocol =
    Protocol::on_shared_engine::<BftProtocol<hotstuff::Replica, { Algorithm::ChainedHotStuff as usize }>>();

/// The associated types that the PBFT and HotStuff actors share.
pub trait BftActor: Actor<Options = Options, Timer = Timer, Fact = Fact, Request = Request, Response = Response> {}

impl<A: Actor<Options = Options, Timer = Timer, Fact = Fact, Request = Request, Response = Response>> BftActor for A {}

/// The fields of [`Declaration`] that differ between the protocols.
struct ProtocolInfo {
    algorithm: Algorithm,
    name: &'static str,
    summary: &'static str,
    source: &'static str,
    options: &'static [Field],
    variants: &'static [PlantedVariant],
    scenarios: &'static [&'static str],
}

const HOTSTUFF_SOURCE: &str = "Yin, Malkhi, Reiter, Golan Gueta and Abraham 2019";

/// Indexed by [`Algorithm`].
const PROTOCOL_TABLE: [ProtocolInfo; 3] = [
    ProtocolInfo {
        algorithm: Algorithm::Pbft,
        name: "pbft",
        summary: "a log that tolerates f byzantine replicas among 3f+1: three phases with all-to-all votes, and view changes",
        source: "Castro and Liskov 1999",
        options: <Options as quorate::options::Options>::FIELDS,
        variants: &[
            Mistake::QuorumTooSmall.variant_info(),
            Mistake::TrustsFirstReply.variant_info(),
            Mistake::UncheckedRequest.variant_info(),
            Mistake::UncheckedVote.variant_info(),
            Mistake::VoteAmnesia.variant_info(),
            Mistake::NoCommitPhase.variant_info(),
            Mistake::UncheckedNewView.variant_info(),
            Mistake::NoNullRequests.variant_info(),
            Mistake::RepeatedSigner.variant_info(),
            Mistake::StaleViewChange.variant_info(),
            Mistake::VotesTwice.variant_info(),
        ],
        scenarios: &[
            "byzantine/pbft.toml",
            "byzantine/equivocation.toml",
            "byzantine/twins.toml",
            "byzantine/pbft-swarm.toml",
            "byzantine/wan.toml",
            "museum/pbft-3f.toml",
        ],
    },
    ProtocolInfo {
        algorithm: Algorithm::HotStuff,
        name: "hotstuff",
        summary: "a log that tolerates f byzantine replicas among 3f+1: a rotating leader aggregates three rounds of votes",
        source: HOTSTUFF_SOURCE,
        options: Options::HOTSTUFF_FIELDS,
        variants: &[
            Mistake::QuorumTooSmall.variant_info(),
            Mistake::TrustsFirstReply.variant_info(),
            Mistake::UncheckedRequest.variant_info(),
            Mistake::VoteAmnesia.variant_info(),
            Mistake::IgnoresLock.variant_info(),
            Mistake::UncheckedCertificate.variant_info(),
            Mistake::LaggingLock.variant_info(),
            Mistake::UncheckedParent.variant_info(),
        ],
        scenarios: &["byzantine/hotstuff.toml", "byzantine/hotstuff-swarm.toml"],
    },
    ProtocolInfo {
        algorithm: Algorithm::ChainedHotStuff,
        name: "chained-hotstuff",
        summary: "pipelined HotStuff: each round of votes certifies a block and advances the two before it",
        source: HOTSTUFF_SOURCE,
        options: Options::HOTSTUFF_FIELDS,
        variants: &[
            Mistake::QuorumTooSmall.variant_info(),
            Mistake::IgnoresLock.variant_info(),
            Mistake::UncheckedCertificate.variant_info(),
            Mistake::DecidesOnOneChain.variant_info(),
            Mistake::RotateEveryView.variant_info(),
            Mistake::UncheckedParent.variant_info(),
        ],
        scenarios: &["byzantine/chained-hotstuff.toml", "byzantine/chained-swarm.toml"],
    },
];

/// The [`Declaration`] of `PROTOCOL_TABLE[INDEX]`, whose actor is `A`.
struct BftProtocol<A, const INDEX: usize>(PhantomData<A>);

impl<A: BftReplica, const INDEX: usize> Declaration for BftProtocol<A, INDEX> {
    type Actor = A;
    type Object = objects::KeyValue;

    const NAME: &'static str = PROTOCOL_TABLE[INDEX].name;
    const FAMILY: &'static str = "byzantine";
    const SUMMARY: &'static str = PROTOCOL_TABLE[INDEX].summary;
    const SOURCE: &'static str = PROTOCOL_TABLE[INDEX].source;
    /// Empty because the applicable history checks depend on the option `object`. `report` runs those checks instead.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["decided"]), &["agreement", "validity", "decisions-locked"]),
        (Cases::Facts(&["decided", "suspects", "view-changed"]), &["accountability", proofs::VALID_PROOFS]),
    ];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const OPTIONS: &'static [Field] = PROTOCOL_TABLE[INDEX].options;
    const VARIANTS: &'static [PlantedVariant] = PROTOCOL_TABLE[INDEX].variants;
    const SCENARIOS: &'static [&'static str] = PROTOCOL_TABLE[INDEX].scenarios;

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        Options::for_algorithm(job, PROTOCOL_TABLE[INDEX].algorithm)
    }

    fn declare_rules(rules: &mut OptionRules) {
        promises::declare(rules);
        if INDEX == Algorithm::Pbft as usize {
            declare_reclaim_space(rules);
        }
    }

    fn request(options: &Options, operation_index: u64, operation: &ClientOperation) -> Result<Request, String> {
        options.object.request(operation_index, operation)
    }

    fn history(options: &Options) -> HistoryAdapter<A> {
        history_adapter(options.object)
    }

    fn report(run: &RunView<'_, A>, report: &mut Report) {
        report::report(run, report);
    }

    fn fault_model(options: &Options, _nodes: u32) -> FaultModel {
        FaultModel::CRASH_RECOVERY.with_byzantine(options.faulty_max())
    }

    fn leader_quorum(options: &Options, _: &Setup) -> LeaderQuorum {
        LeaderQuorum::Nodes(options.quorum())
    }

    fn counts_values(options: &Options) -> bool {
        options.object.has_values()
    }
}

/// Expands to the methods of [`Actor`] that are identical in PBFT and HotStuff. The replica must have a field `service`.
macro_rules! shared_actor_methods {
    () => {
        fn synced(&mut self, ctx: &mut Context<'_, Self>, upto: u64) {
            self.service.outbox.synced(ctx, upto);
        }

        fn describe_state(&self, _: &Options) -> Option<String> {
            Some(self.service.machine.describe())
        }

        fn replica_digest(&self) -> Option<u64> {
            Some(self.service.machine.compute_digest())
        }

        fn request_targets(_: &Options, node_count: u32, _: &Request, _: NodeId, targets: &mut Vec<NodeId>) {
            // Send to all replicas: a replica must know of a request to suspect a leader that ignores the request.
            targets.extend((0..node_count).map(NodeId));
        }

        fn on_replies(options: &Options, _: &Request, replies: &[(NodeId, Response)]) -> quorate::prelude::ClientStep<Self> {
            $crate::client::on_replies(options, replies)
        }

        fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
            request.observed_value(response)
        }

        fn forge_response(response: &Response, _: u64) -> Option<Response> {
            $crate::forgery::forge_response(response)
        }

        fn signature_costs(options: &Options) -> quorate::prelude::SignatureCosts {
            quorate::prelude::SignatureCosts {
                bytes: options.signature_bytes,
                sign: options.sign_time,
                verify: options.verify_time,
            }
        }
    };
}
use shared_actor_methods;
