//! Options for gossip rounds: how often a replica contacts peers, which peers, and what it sends. Shared with the CRDT protocols.

use super::actor::FANOUT_MAX;
use quorate::options::conditions::{Condition, Scope};
use quorate::prelude::*;
use quorate_engine::topology::Topology;

#[derive(Clone, Debug, Options)]
pub struct Rounds {
    /// Whether a replica pushes its state to a peer, pulls the peer's state, or does both.
    #[option(default = Mode::PushPull)]
    pub mode: Mode,
    /// Number of peers that a replica contacts in each round.
    #[option(default = 3, range = 1..=FANOUT_MAX, when = custom("more than 2 nodes", |scope| scope.job.setup.nodes > 2))]
    pub fanout: usize,
    /// Time between two rounds of a replica, measured on the replica's clock.
    #[option(default = "1s", range = "1us"..="24h")]
    pub interval: Nanos,
    /// When a replica's first round starts.
    #[option(default = Start::Staggered)]
    pub start: Start,
    /// Which state a replica sends in its reply to a pull or push-pull.
    #[option(default = Reply::Live, when = is_not("mode", "push"))]
    pub reply: Reply,
    /// Which replicas a replica may choose as peers.
    #[option(default = Partners::Neighbours, when = custom("a topology other than a full mesh", may_lack_links))]
    pub partners: Partners,
}

impl Rounds {
    /// The run leaves enough rounds for an update to reach all replicas, except with negligible probability.
    pub fn suffice_to_converge() -> Condition {
        let needs = "12 + 2 log2(nodes) rounds after the last fault and update, or 15 rounds per node without a full mesh";
        quorate::options::conditions::custom(needs, |scope| {
            let nodes = scope.job.setup.nodes;
            // The centre of a star contacts one given leaf in only one of n rounds.
            quiet_rounds(scope) >= f64::from(if may_lack_links(scope) { 15 * nodes } else { 12 + 2 * nodes.max(1).ilog2() })
        })
    }
}

/// An update at the instant of a round may miss it, and the idle interval then counts as a round.
pub(crate) fn update_on_a_round(job: &Job<'_>) -> Option<OptionError> {
    let interval = job.options.duration("interval");
    let is_on_round = matches!(job.workload, [only] if only.at.0.is_multiple_of(interval));
    let message =
        "the update falls on the start of a round, so counts of rounds can be one too high; send it half an interval later";
    (is_on_round && job.options.choice("start") == "together")
        .then(|| OptionError { field: "start", message: message.to_string() })
}

/// How often the option `interval` fits between the last fault or operation and the end of the run.
pub fn quiet_rounds(scope: &Scope<'_>) -> f64 {
    let setup = scope.job.setup;
    let faults = setup.faults.iter().map(|fault| fault.at);
    let operations = scope.job.workload.iter().map(|operation| operation.at);
    let last_change = faults.chain(operations).chain(setup.populations.iter().map(|population| population.until)).max();
    setup.duration.saturating_sub(last_change.map_or(0, |time| time.0)) as f64 / scope.number("interval")
}

fn may_lack_links(scope: &Scope<'_>) -> bool {
    let network = &scope.job.setup.network;
    network.topology != Topology::Mesh || !network.changes.is_empty()
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Mode {
    /// The replica sends its state to the peer.
    Push,
    /// The replica requests the peer's state.
    Pull,
    /// The replica sends its state, and the peer replies with its own.
    PushPull,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Start {
    /// Each replica starts at a uniformly random time within the first interval.
    #[choice("spread")]
    Staggered,
    /// All replicas start after one interval, so rounds are synchronous if the clocks agree.
    #[choice("together")]
    Aligned,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Reply {
    /// The replica's current state.
    Live,
    /// The replica's state at the start of its current round; published round counts assume this.
    RoundStart,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Partners {
    /// The replica's neighbours in the topology.
    Neighbours,
    /// All other replicas; messages to non-neighbours are forwarded hop by hop.
    Anyone,
}
