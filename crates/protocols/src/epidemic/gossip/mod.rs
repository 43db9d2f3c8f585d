//! Gossip of a versioned key-value state: anti-entropy between random peers (Demers et al., "Epidemic algorithms for replicated
//! database maintenance", PODC 1987, §1.3).
//!
//! Each key has a value and a version, and the later version wins ([`store`]). Versions come from Lamport or hybrid clocks.
//! Messages carry whole states; for deltas and Merkle trees, see the replicated data types.

pub mod actor;
pub mod lineage;
pub mod message;
pub mod options;
pub(crate) mod report;
pub mod store;

use crate::harness::{CONVERGES, RunView};
use crate::registers::Register;
use crate::registry::{CheckInfo, MetricInfo, Protocol, Report};
use actor::Replica;
use lineage::NO_LOST_UPDATE;
use options::Rounds;
use quorate_derive::{Choice, Options, Variant};
use quorate_harness::declaration::Declaration;

pub const PROTOCOL: Protocol = Protocol::of::<Gossip>();

const REGISTER_CHECK: &str = "register";
pub(crate) const ROUNDS_METRIC: &str = "gossip.rounds";

struct Gossip;

impl Declaration for Gossip {
    type Actor = Replica;
    type Object = Register;

    const NAME: &'static str = "gossip";
    const FAMILY: &'static str = "epidemic";
    const SUMMARY: &'static str = "replicas exchange a versioned key-value state with random peers until all agree";
    const SOURCE: &'static str = "Demers et al. 1987";
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = &[
        CheckInfo::new(NO_LOST_UPDATE, "no write is replaced by one that its author had already overwritten"),
        CheckInfo::new(REGISTER_CHECK, "at the end registers hold a value that was written and not overwritten"),
    ];
    const METRICS: &'static [MetricInfo] =
        &[MetricInfo::count(ROUNDS_METRIC, "rounds from the last update until every live replica had it")];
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
        "world/nemesis.toml",
        "world/regions.toml",
        "world/topologies.toml",
        "world/bandwidth.toml",
        "world/relay.toml",
        "world/clocks.toml",
        "world/byzantine.toml",
        "course/chat.toml",
        "course/restaurant.toml",
    ];

    fn report(run: &RunView<'_, Replica>, report: &mut Report) {
        report::report(run, report);
    }
}

#[derive(Clone, Debug, Options)]
pub struct Options {
    #[option(group)]
    pub rounds: Rounds,
    /// The source of a write's version. The highest version wins.
    #[option(default = Version::Lamport)]
    pub version: Version,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Version {
    /// A counter: one more than any version that the writer knows.
    // Lamport 1978.
    Lamport,
    /// The wall clock, but always later than any version that the writer knows.
    // Hybrid logical clocks (Kulkarni et al. 2014), with the counter folded into the nanoseconds.
    Hybrid,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// Versions come from the local wall clock: under clock skew an older write replaces a newer one.
    #[variant(caught_by = NO_LOST_UPDATE)]
    WallClock,
    /// Equal timestamps have no tie-break: two writes with equal timestamps never replace each other.
    #[variant(caught_by = CONVERGES.name)]
    StrictTimestamp,
}
