//! Total order broadcast with a token that circulates on a ring. Only the token holder assigns sequence numbers. Two protocols
//! share one actor:
//!
//! - `token-ring`: the holder sequences and broadcasts its own messages (Amir, Moser, Melliar-Smith, Agarwal and Ciarfella, "The
//!   Totem single-ring ordering and membership protocol", ACM TOCS 13(4), 1995; privilege-based in Défago, Schiper and Urbán,
//!   "Total order broadcast and multicast algorithms", ACM Computing Surveys 36(4), 2004, §4.3);
//! - `moving-sequencer`: messages are broadcast at once, and the holder sequences all messages that it has, from any sender
//!   (Chang and Maxemchuk, "Reliable broadcast protocols", ACM TOCS 2(3), 1984; Défago, Schiper and Urbán, §4.2).
//!
//! | paper | here |
//! |---|---|
//! | Totem: `token.seq` | [`message::Token::next_number`] minus 1 |
//! | Totem: `token.aru` ("all received up to") | [`message::Token::stable_upto`]; here a majority suffices, not all members |
//! | Totem: `token.rtr`, retransmission requests | [`message::Token::retransmit_requests`] |
//! | Totem: the token's hop count | [`message::TokenPosition::hop`] |
//! | Totem: safe delivery | `regeneration = "quorum"` |
//! | Totem: agreed delivery | `regeneration = "none"` |
//! | Totem: ring identifier; Chang and Maxemchuk: version of the token list | [`Epoch`](super::sequencer::epoch::Epoch) |
//! | Totem: membership protocol; Chang and Maxemchuk: reformation phase | the module `regeneration` |
//! | Chang and Maxemchuk: token site, token list | the token's holder; [`message::Token::ring`] |
//! | Chang and Maxemchuk: acknowledgement with timestamp | [`message::Message::SequenceNumber`] |
//!
//! Processes crash and recover with their disks; links lose and duplicate messages. The token is presumed lost when its holder
//! crashes or is unreachable. An unreachable process may still hold the token, so a new token must fence off the old one. As in
//! Paxos, each token has an epoch, and the token's creator makes a majority promise to reject earlier epochs. The new token
//! starts above the highest sequence number that a majority may have accepted. A message is therefore delivered only once a
//! majority has accepted that message and all earlier ones in the same epoch.
//!
//! With `regeneration = "none"` no new token is created: processes log the token, and the ring stops while the holder is down.
//! Messages are then delivered as soon as they arrive without a gap. Losing the holder's disk stops the ring forever.
//!
//! Not implemented from Totem: extended virtual synchrony (both sides of a partition continue), ring-wide flow control, multiple
//! rings, and groups. Not implemented from Chang and Maxemchuk: passing the token inside acknowledgements.

mod data_path;
mod invariants;
mod limits;
pub mod message;
pub mod monitor;
pub mod node;
pub mod options;
mod regeneration;
mod report;
mod token;
mod total_order;

use super::checks;
use super::request::ChannelBroadcast;
use crate::promises::{self, hop_time};
use crate::resending;
use crate::stored_by_majority::STORED_BY_MAJORITY;
use monitor::ASSIGNED_ONCE;
use node::Process;
use options::{Options, SequencingMode};
use quorate::check_info::concat_arrays;
use quorate::delivery_order::DeliveryOrder;
use quorate::options::conditions::{custom, is};
use quorate::orders::declare_promised_order;
use quorate::prelude::*;

pub const TOKEN_RING: Protocol = Protocol::on_shared_engine::<TokenRing>();
pub const MOVING_SEQUENCER: Protocol = Protocol::on_shared_engine::<MovingSequencer>();

struct TokenRing;

impl Declaration for TokenRing {
    type Actor = Process;
    type Object = ChannelBroadcast;

    const NAME: &'static str = "token-ring";
    const FAMILY: &'static str = "order";
    const SUMMARY: &'static str = "total order by a token ring: the token holder sequences and broadcasts its own messages";
    const SOURCE: &'static str = "Amir et al. 1995 (Totem); Défago, Schiper and Urbán 2004, §4.3";
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = &concat_arrays::<CheckInfo, 1, 4, 5>(
        [CheckInfo::new(ASSIGNED_ONCE, "no token ever assigns the same sequence number to two messages")],
        checks::CHECKS,
    );
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["delivered"]), &["no-creation", "no-duplication", "ordered", "agreement", STORED_BY_MAJORITY]),
        (Cases::Facts(&["numbered"]), &["numbered-once", invariants::TOKEN_RULES]),
        (Cases::Facts(&["regenerated"]), &[crate::epoch_lemmas::CHECK.name]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "order/token-ring.toml",
        "order/token-wait.toml",
        "order/token-loss.toml",
        "order/token-ring-swarm.toml",
        "order/token-ring-cost-swarm.toml",
        "order/token-ring-stress-swarm.toml",
        "order/token-ring-loss-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        declare_promised_order(rules, DeliveryOrder::Total);
        rules.include::<Options>();
        resending::declare(rules, "ack-timeout");
        rules.tunes("token-timeout", Tuning::Timeout);
        let regenerates = is("regeneration", "quorum").and(promises::majority_survives());
        rules.promise(&["agreement", "converges"], promises::all_survive().or(regenerates));
        let is_patient =
            custom("token-timeout above two rotations, and tries times ack-timeout above two round trips", |scope| {
                let rotation = f64::from(scope.job.setup.nodes) * (scope.number("pace") + hop_time(scope));
                scope.number("token-timeout") > 2.0 * rotation
                    && scope.number("tries") * scope.number("ack-timeout") > 4.0 * hop_time(scope)
            });
        rules.promise(&["agreement", "converges"], is("regeneration", "none").or(is_patient));
    }

    fn report(run: &RunView<'_, Process>, report: &mut Report) {
        report::report(run, report);
    }

    fn leader_quorum(options: &Options, _: &Setup) -> LeaderQuorum {
        options.leader_quorum()
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}

struct MovingSequencer;

impl Declaration for MovingSequencer {
    type Actor = Process;
    type Object = ChannelBroadcast;

    const NAME: &'static str = "moving-sequencer";
    const FAMILY: &'static str = TokenRing::FAMILY;
    const SUMMARY: &'static str =
        "total order by a moving sequencer: messages are broadcast at once, and the token holder assigns their sequence numbers";
    const SOURCE: &'static str = "Chang and Maxemchuk 1984; Défago, Schiper and Urbán 2004, §4.2";
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = TokenRing::CHECKS;
    const CASES: &'static [CasesOfChecks] = TokenRing::CASES;
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = TokenRing::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "order/moving-sequencer.toml",
        "order/moving-sequencer-swarm.toml",
        "order/moving-sequencer-cost-swarm.toml",
        "order/moving-sequencer-stress-swarm.toml",
    ];

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        Ok(Options { sequencing: SequencingMode::MovingSequencer, ..TokenRing::options(job)? })
    }

    fn declare_rules(rules: &mut OptionRules) {
        declare_promised_order(rules, DeliveryOrder::Total);
        TokenRing::declare_rules(rules);
    }

    fn report(run: &RunView<'_, Process>, report: &mut Report) {
        report::report(run, report);
    }

    fn leader_quorum(options: &Options, _: &Setup) -> LeaderQuorum {
        options.leader_quorum()
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}
