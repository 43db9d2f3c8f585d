//! Six broadcast protocols with different guarantees, implemented by one actor (Hadzilacos and Toueg, "A modular approach to
//! fault-tolerant broadcasts and related problems", 1994; Cachin, Guerraoui and Rodrigues, "Introduction to Reliable and Secure
//! Distributed Programming", 2011, chapter 3; Lamport, "Time, clocks, and the ordering of events in a distributed system", CACM
//! 1978).
//!
//! | Cachin, Guerraoui and Rodrigues 2011 | here |
//! |---|---|
//! | Algorithm 3.1, basic broadcast; 2.2, retransmit forever | `best-effort-broadcast`, option `resend` |
//! | Algorithm 3.2, lazy reliable broadcast; 3.3, eager | `reliable-broadcast`, option `relay` |
//! | Algorithm 3.5, majority-ack uniform reliable broadcast | `uniform-broadcast` |
//! | Algorithm 3.12, broadcast with sequence number: FIFO | `fifo-broadcast` |
//! | Algorithm 3.14, waiting causal broadcast | `causal-broadcast` |
//! | Lamport 1978, mutual exclusion rules 1 to 5, without the release messages | `lamport-broadcast` |
//! | §3.5, logged delivery | each process logs its deliveries |
//! | beb-deliver, rb-deliver, crb-deliver | [`node::Process`] delivers a message when the selected guarantee allows |
//!
//! A process logs a message before sending, relaying or acknowledging it, and logs a delivery before reporting it, so the process
//! can resume after a restart. A process that has lost its disk announces the loss and leaves the protocol, and the others stop
//! waiting for its acknowledgements. `lamport-broadcast` then stalls, because it needs a timestamp from every process. With
//! [`options::Links::Lossless`], nothing is acknowledged or retransmitted, so the message counts match those in the papers.
//!
//! For total order by consensus or by a sequencer, see the sibling modules.

mod ack_tracker;
mod detector;
pub mod fact;
mod handlers;
mod hold_back_queue;
mod invariants;
mod limits;
pub mod message;
pub mod node;
pub mod options;
mod report;
mod waits;

use crate::checks::{AGREEMENT_CHECK, CHECKS, NO_CREATION_CHECK, NO_DUPLICATION_CHECK};
use crate::request::ChannelBroadcast;
use crate::{promises, resending};
use invariants::STEPS_JUSTIFIED;
use node::Process;
use options::{Guarantee, Mistake, Options};
use quorate::delivery_order::DeliveryOrder;
use quorate::options::conditions::custom;
use quorate::orders::declare_promised_order;
use quorate::prelude::*;
use quorate::run::DIGESTS_MATCH_STATES;
use report::{METRICS, VALIDITY_CHECK};

pub const BEST_EFFORT: Protocol = Protocol::on_shared_engine::<BroadcastProtocol<{ Guarantee::BestEffort as usize }>>();
pub const RELIABLE: Protocol = Protocol::on_shared_engine::<BroadcastProtocol<{ Guarantee::Reliable as usize }>>();
pub const UNIFORM: Protocol = Protocol::on_shared_engine::<BroadcastProtocol<{ Guarantee::Uniform as usize }>>();
pub const FIFO: Protocol = Protocol::on_shared_engine::<BroadcastProtocol<{ Guarantee::Fifo as usize }>>();
pub const CAUSAL: Protocol = Protocol::on_shared_engine::<BroadcastProtocol<{ Guarantee::Causal as usize }>>();
pub const LAMPORT: Protocol = Protocol::on_shared_engine::<BroadcastProtocol<{ Guarantee::Total as usize }>>();

/// The parts of a [`Declaration`] that differ between the broadcast protocols.
#[derive(Clone, Copy)]
struct ProtocolInfo {
    guarantee: Guarantee,
    name: &'static str,
    summary: &'static str,
    source: &'static str,
    options: &'static [Field],
    variants: &'static [Variant],
    scenarios: &'static [&'static str],
}

const DEFAULT_SOURCE: &str = "Hadzilacos and Toueg 1994; Cachin, Guerraoui and Rodrigues 2011, chapter 3";

/// Indexed by [`Guarantee`].
const PROTOCOL_TABLE: [ProtocolInfo; 6] = [
    ProtocolInfo {
        guarantee: Guarantee::BestEffort,
        name: "best-effort-broadcast",
        summary: "the sender sends its message to all processes; some may miss it if the sender crashes",
        source: DEFAULT_SOURCE,
        options: Options::LINK_OPTIONS,
        variants: &[
            Mistake::ForgetsDelivered.variant_info(),
            Mistake::ResendsToAll.variant_info(),
            Mistake::NeverForgets.variant_info(),
        ],
        scenarios: &[
            "order/broadcast-best-effort.toml",
            "order/best-effort-swarm.toml",
            "order/best-effort-cost-swarm.toml",
            "world/transfer.toml",
            "order/broadcast-cost.toml",
            "order/best-effort-stress-swarm.toml",
        ],
    },
    ProtocolInfo {
        guarantee: Guarantee::Reliable,
        name: "reliable-broadcast",
        summary: "if one correct process delivers a message, all do; messages are relayed always or when the sender is suspected",
        source: DEFAULT_SOURCE,
        options: <Options as quorate::options::Options>::FIELDS,
        variants: &[
            Mistake::NoRelay.variant_info(),
            Mistake::ForgetsDelivered.variant_info(),
            Mistake::ResendsToAll.variant_info(),
        ],
        scenarios: &[
            "order/broadcast-reliable.toml",
            "order/reliable-swarm.toml",
            "order/reliable-cost-swarm.toml",
            "order/reliable-stress-swarm.toml",
            "order/reliable-loss-swarm.toml",
        ],
    },
    ProtocolInfo {
        guarantee: Guarantee::Uniform,
        name: "uniform-broadcast",
        summary: "if any process delivers a message, all correct ones do; delivery waits until a majority stores the message",
        source: DEFAULT_SOURCE,
        options: Options::LINK_OPTIONS,
        variants: &[
            Mistake::DeliversBeforeMajority.variant_info(),
            Mistake::ForgetsDelivered.variant_info(),
            Mistake::ResendsToAll.variant_info(),
        ],
        scenarios: &[
            "order/broadcast-uniform.toml",
            "order/uniform-swarm.toml",
            "order/uniform-cost-swarm.toml",
            "order/uniform-stress-swarm.toml",
        ],
    },
    ProtocolInfo {
        guarantee: Guarantee::Fifo,
        name: "fifo-broadcast",
        summary: "reliable broadcast that delivers each sender's messages in the order in which they were sent",
        source: DEFAULT_SOURCE,
        options: <Options as quorate::options::Options>::FIELDS,
        variants: &[
            Mistake::FifoSkipsHoldBack.variant_info(),
            Mistake::ForgetsDelivered.variant_info(),
            Mistake::NeedlessVectorClock.variant_info(),
        ],
        scenarios: &[
            "order/broadcast-fifo.toml",
            "order/fifo-swarm.toml",
            "order/fifo-cost-swarm.toml",
            "order/fifo-stress-swarm.toml",
        ],
    },
    ProtocolInfo {
        guarantee: Guarantee::Causal,
        name: "causal-broadcast",
        summary: "reliable broadcast with vector clocks: a message is delivered after everything that its sender had delivered",
        source: DEFAULT_SOURCE,
        options: <Options as quorate::options::Options>::FIELDS,
        variants: &[
            Mistake::CausalIgnoresOtherSenders.variant_info(),
            Mistake::ForgetsDelivered.variant_info(),
            Mistake::ResendsToAll.variant_info(),
        ],
        scenarios: &[
            "order/broadcast-causal.toml",
            "order/causal-swarm.toml",
            "order/causal-cost-swarm.toml",
            "order/causal-stress-swarm.toml",
        ],
    },
    ProtocolInfo {
        guarantee: Guarantee::Total,
        name: "lamport-broadcast",
        summary: "total order by Lamport timestamps: a message is held back until every process has announced a later timestamp",
        source: "Lamport 1978; Hadzilacos and Toueg 1994; Défago, Schiper and Urbán 2004, §4.4",
        options: Options::LINK_OPTIONS,
        variants: &[
            Mistake::LamportSkipsWait.variant_info(),
            Mistake::ForgetsDelivered.variant_info(),
            Mistake::ResendsToAll.variant_info(),
        ],
        scenarios: &[
            "order/broadcast-lamport.toml",
            "order/lamport-swarm.toml",
            "order/lamport-cost-swarm.toml",
            "order/lamport-stress-swarm.toml",
            "order/lamport-loss-swarm.toml",
        ],
    },
];

/// The [`Declaration`] of `PROTOCOL_TABLE[INDEX]`.
struct BroadcastProtocol<const INDEX: usize>;

impl<const INDEX: usize> BroadcastProtocol<INDEX> {
    const INFO: ProtocolInfo = {
        assert!(PROTOCOL_TABLE[INDEX].guarantee as usize == INDEX, "`PROTOCOL_TABLE` must be in the order of `Guarantee`");
        PROTOCOL_TABLE[INDEX]
    };
}

const DELIVERIES: Cases = Cases::Facts(&["delivered"]);
const BROADCASTS: Cases = Cases::Facts(&["broadcast"]);

impl<const INDEX: usize> Declaration for BroadcastProtocol<INDEX> {
    type Actor = Process;
    type Object = ChannelBroadcast;

    const NAME: &'static str = Self::INFO.name;
    const FAMILY: &'static str = "order";
    const SUMMARY: &'static str = Self::INFO.summary;
    const SOURCE: &'static str = Self::INFO.source;
    const CONVERGES: bool = !matches!(Self::INFO.guarantee, Guarantee::BestEffort);
    const IS_QUIESCENT: bool = true;
    const CHECKS: &'static [CheckInfo] = match Self::INFO.guarantee {
        Guarantee::BestEffort => &[DIGESTS_MATCH_STATES, NO_CREATION_CHECK, NO_DUPLICATION_CHECK, VALIDITY_CHECK],
        Guarantee::Reliable | Guarantee::Uniform => &[NO_CREATION_CHECK, NO_DUPLICATION_CHECK, AGREEMENT_CHECK],
        Guarantee::Fifo | Guarantee::Causal | Guarantee::Total => &CHECKS,
    };
    const CASES: &'static [CasesOfChecks] = match Self::INFO.guarantee {
        Guarantee::BestEffort => {
            &[(DELIVERIES, &["no-creation", "no-duplication"]), (BROADCASTS, &["validity", STEPS_JUSTIFIED])]
        }
        Guarantee::Reliable | Guarantee::Uniform => {
            &[(DELIVERIES, &["no-creation", "no-duplication"]), (BROADCASTS, &["agreement", STEPS_JUSTIFIED])]
        }
        _ => &[(DELIVERIES, &["no-creation", "no-duplication", "ordered"]), (BROADCASTS, &["agreement", STEPS_JUSTIFIED])],
    };
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = METRICS;
    const OPTIONS: &'static [Field] = Self::INFO.options;
    const VARIANTS: &'static [Variant] = Self::INFO.variants;
    const SCENARIOS: &'static [&'static str] = Self::INFO.scenarios;

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        Options::for_guarantee(job, Self::INFO.guarantee)
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        resending::declare(rules, "resend");
        match Self::INFO.guarantee {
            Guarantee::Fifo => declare_promised_order(rules, DeliveryOrder::Fifo),
            Guarantee::Causal => declare_promised_order(rules, DeliveryOrder::Causal),
            Guarantee::Total => declare_promised_order(rules, DeliveryOrder::Total),
            Guarantee::BestEffort | Guarantee::Reliable | Guarantee::Uniform => {}
        }
        let liveness: &[&str] = if Self::CONVERGES { &["agreement", "converges"] } else { &["validity"] };
        rules.promise(liveness, promises::messages_arrive());
        match Self::INFO.guarantee {
            Guarantee::Uniform => rules.promise(liveness, promises::majority_survives()),
            Guarantee::Total => rules.promise(liveness, promises::all_survive()),
            _ => rules.promise(
                liveness,
                custom("a node that is up at the end, with its disk", |scope| {
                    promises::lost_node_count(scope) < scope.job.setup.nodes.into()
                }),
            ),
        }
    }

    fn report(run: &RunView<'_, Process>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}
