//! Gossip of a versioned key-value state: anti-entropy between random peers (Demers et al., "Epidemic algorithms for replicated
//! database maintenance", PODC 1987, §1.3).
//!
//! Each key has a value and a timestamp, and the higher timestamp wins ([`store`]). Timestamps come from a Lamport or hybrid
//! clock. Messages carry whole states; for deltas and Merkle trees, see the crate `quorate-crdt`.

pub mod actor;
mod costs;
pub mod message;
pub mod monitor;
pub mod options;
pub mod report;
pub mod store;

use actor::Replica;
use monitor::Rule;
use options::Rounds;
use quorate::group_commit::{GROUP_COMMIT, declare_group_commit};
use quorate::objects::register::Register;
use quorate::prelude::*;
use quorate::run::CONVERGES;

pub const PROTOCOL: Protocol = Protocol::fast::<Gossip>();

pub const ROUNDS_METRIC: &str = "gossip.rounds";

struct Gossip;

impl Declaration for Gossip {
    type Actor = Replica;
    type Object = Register;

    const NAME: &'static str = "gossip";
    const FAMILY: &'static str = "epidemic";
    const SUMMARY: &'static str = "replicas exchange a versioned key-value state with random peers until all agree";
    const SOURCE: &'static str = "Demers et al. 1987";
    // Gossip is only eventually consistent, so none of the standard consistency checks for registers applies.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const METRICS: &'static [MetricInfo] =
        &[MetricInfo::number(ROUNDS_METRIC, "rounds from the last update until it reached every live replica")];
    const SCENARIOS: &'static [&'static str] = &[
        "gossip/push-pull-100.toml",
        "gossip/push.toml",
        "gossip/pull.toml",
        "gossip/clock-skew.toml",
        "gossip/two-writers.toml",
        "gossip/rounds.toml",
        "gossip/bench.toml",
        "gossip/million.toml",
        "gossip/churn.toml",
        "gossip/gossip-swarm.toml",
        "gossip/gossip-tcp-swarm.toml",
        "gossip/gossip-cost-swarm.toml",
        "world/nemesis.toml",
        "world/regions.toml",
        "world/topologies.toml",
        "world/bandwidth.toml",
        "world/relay.toml",
        "world/clocks.toml",
        "world/byzantine.toml",
        "course/chat.toml",
        "course/restaurant.toml",
        "gossip/gossip-stress-swarm.toml",
        "gossip/gossip-initial-swarm.toml",
        "gossip/by-hand.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.promise(&[CONVERGES.name, Rule::Register.name()], Rounds::suffice_to_converge());
        rules.add_caution(options::update_on_a_round);
        declare_group_commit(rules);
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Replica>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}

#[derive(Clone, Debug, Options)]
pub struct Options {
    #[option(group)]
    pub rounds: Rounds,
    /// The clock that gives each write its timestamp (version). The write with the highest timestamp wins.
    #[option(
        name = "version",
        default = ClockKind::Lamport,
        when = custom("a variant other than \"wall-clock\"", |scope| scope.job.variant != "wall-clock")
    )]
    pub clock: ClockKind,
    #[option(field = GROUP_COMMIT)]
    pub group_commit: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum ClockKind {
    /// A Lamport clock: one more than the highest timestamp that the writer knows.
    Lamport,
    /// A hybrid logical clock: the wall clock, but always above the highest timestamp that the writer knows.
    // Unlike the clock of Kulkarni et al. 2014, this one has no separate logical counter: it increments the nanoseconds.
    Hybrid,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// Timestamps come from the local wall clock, so under clock skew an older write can replace a newer one.
    #[variant(caught_by = Rule::NoLostUpdate)]
    WallClock,
    /// Only a strictly higher timestamp wins and ties are not broken, so replicas can keep different writes forever.
    #[variant("strict-timestamp", caught_by = CONVERGES.name)]
    #[exempt(search = "a failure to converge shows only at the end of a run")]
    NoTieBreak,
    /// A replica contacts one peer more than `fanout` in each round.
    #[variant(caught_by = Cost::Idle.name())]
    ExtraPeer,
    /// A replica forces each write twice.
    #[variant(caught_by = Cost::Syncs.name())]
    ForcesTwice,
}
