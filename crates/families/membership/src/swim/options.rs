//! The options of SWIM, with the names and defaults of HashiCorp's memberlist, and its planted mistakes.

use super::checks::{INCARNATION_ORDER, SUSPICION_FIRST};
use crate::detection::{COMPLETENESS, VIEWS_CONVERGE, founders};
use quorate::options::conditions::{Condition, above, custom, is, is_on};
use quorate::options::{OptionType, join_fields};
use quorate::prelude::*;
use quorate_engine::time::{MILLISECOND, SECOND};

/// Beyond this number of members, each doubling adds one `push-pull-interval` between two exchanges.
const PUSH_PULL_SCALE_THRESHOLD: u32 = 32;

#[derive(Clone, Debug, Options)]
#[options(finalize = Settings::finalize)]
pub(crate) struct Settings {
    /// Time between two probes of a member: the protocol period.
    #[option(default = "1s", range = "1ms"..="1h")]
    pub(super) probe_interval: Nanos,
    /// How long a member waits for an ack before it asks others to probe. If the period ends first, their help comes too late.
    #[option(default = "500ms", range = "1us"..="1h", tunes = Timeout)]
    pub(super) probe_timeout: Nanos,
    /// The number of members that are asked to probe indirectly.
    #[option(default = 3, range = 0..=100)]
    pub(super) indirect_checks: u32,
    /// Omits the second direct ping that accompanies the indirect probes, which memberlist sends over TCP.
    #[option(default = false)]
    pub(super) disable_tcp_pings: bool,
    /// How a member chooses the target of a probe.
    #[option(default = ProbeOrder::RoundRobin)]
    pub(super) probe_order: ProbeOrder,
    /// Whether the members' periods begin at random times instead of together.
    #[option(default = true)]
    pub(super) stagger_probes: bool,
    /// Among n members, a suspicion lasts at least this many probe intervals times max(1, log10 n).
    #[option(default = 4, range = 1..=100)]
    suspicion_mult: u32,
    /// Enables Lifeguard: a member that misses answers probes more slowly, a suspicion lasts longer until others confirm it, and a
    /// ping tells a suspect of the suspicion.
    #[option(default = true)]
    pub(super) lifeguard: bool,
    /// With Lifeguard, a suspicion that nobody confirms lasts this many times the minimum.
    #[option(default = 6, range = 1..=100, when = awaits_confirmations())]
    suspicion_max_timeout_mult: u64,
    /// With Lifeguard, a member that doubts its own health waits up to this many probe intervals for an ack.
    #[option(default = 8, range = 1..=100, when = is_on("lifeguard"))]
    pub(super) awareness_max_multiplier: u32,
    /// Among n members, each sends a piece of news this many times ceil(log10(n + 1)).
    #[option(default = 4, range = 0..=100)]
    retransmit_mult: u32,
    /// Time between two rounds of gossip, while a member has news. With 0, news travels only with probes.
    #[option(default = "200ms", range = "0ns"..="1h", when = above("retransmit-mult", 0))]
    pub(super) gossip_interval: Nanos,
    /// The number of recipients in a round of gossip.
    #[option(default = 3, range = 0..=100, when = gossips())]
    pub(super) gossip_nodes: u32,
    /// How long a convicted member still receives gossip, so that it can refute its death.
    #[option(default = "30s", range = "0ns"..="24h", when = gossips().and(above("gossip-nodes", 0)))]
    pub(super) gossip_to_the_dead_time: Nanos,
    /// The bytes of news that fit into a message.
    #[option(default = 1_400, range = 32..=65_535, when = above("retransmit-mult", 0))]
    pub(super) udp_buffer_size: u64,
    /// Time between two exchanges of the whole member list, or 0 for none. It grows by as much with each doubling beyond 32 members.
    #[option(default = "30s", range = "0ns"..="24h")]
    pub(super) push_pull_interval: Nanos,
    /// Time between two attempts to exchange lists with a convicted member, as in Serf, or 0 for none.
    #[option(default = "30s", range = "0ns"..="24h")]
    pub(super) reconnect_interval: Nanos,
    /// A member that restarts or joins contacts this many nodes, from node 0 upwards.
    #[option(default = 3, range = 1..=1_000)]
    pub(super) seed_nodes: u32,
    /// The name under which a node returns after a crash.
    #[option(default = RestartName::Same)]
    pub(super) restart_name: RestartName,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) founders: NodeSet,
}

/// The same options with the defaults of memberlist's `DefaultWANConfig`.
pub(super) const WAN_FIELDS: [Field; Settings::FIELDS.len()] = {
    let mut fields = join_fields(&[Settings::FIELDS]);
    let mut index = 0;
    while index < Settings::FIELDS.len() {
        if let OptionType::Duration { default, .. } | OptionType::Integer { default, .. } = &mut fields[index].kind {
            *default = match Settings::FIELDS[index].name.as_bytes() {
                b"probe-interval" => 5 * SECOND,
                b"probe-timeout" => 3 * SECOND,
                b"suspicion-mult" => 6,
                b"gossip-interval" => 500 * MILLISECOND,
                b"gossip-nodes" => 4,
                b"gossip-to-the-dead-time" | b"push-pull-interval" => 60 * SECOND,
                _ => *default,
            };
        }
        index += 1;
    }
    fields
};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum ProbeOrder {
    /// All members in turn, in a new random order for each pass.
    RoundRobin,
    /// Any member, drawn anew for each probe.
    Random,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum RestartName {
    /// The member keeps its name, and has forgotten its incarnation.
    Same,
    /// A new member takes over the address: n2.1 follows n2.
    New,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// One failed probe convicts a member, which gets no time to refute.
    #[variant(caught_by = SUSPICION_FIRST.name)]
    #[exempt(search = "shows only at the end of a run")]
    NoSuspicion,
    /// A member answers a ping that is meant for an earlier holder of its address.
    #[variant(caught_by = COMPLETENESS.name)]
    #[exempt(worlds = "needs a new name and a long quiet period", search = "shows only at the end of a run")]
    PingWrongNode,
    /// News that a member is alive overrides a suspicion or a death of the same incarnation.
    #[variant(caught_by = INCARNATION_ORDER.name)]
    StaleAlive,
    /// A member refutes only accusations of its current incarnation, and ignores higher ones from before its restart.
    #[variant(caught_by = VIEWS_CONVERGE.name)]
    #[exempt(search = "shows only at the end of a run")]
    IncarnationAmnesia,
}

fn gossips() -> Condition {
    above("retransmit-mult", 0).and(above("gossip-interval", 0))
}

/// See [`Settings::confirmations_expected`]. With new names, a list can have more members than there are nodes.
fn awaits_confirmations() -> Condition {
    let has_enough_nodes =
        custom("at least suspicion-mult nodes", |scope| f64::from(scope.job.setup.nodes) >= scope.number("suspicion-mult"));
    is_on("lifeguard").and(above("suspicion-mult", 2)).and(has_enough_nodes.or(is("restart-name", "new")))
}

impl Settings {
    fn finalize(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let intervals = [
            ("gossip-interval", self.gossip_interval),
            ("push-pull-interval", self.push_pull_interval),
            ("reconnect-interval", self.reconnect_interval),
        ];
        if let Some((field, _)) = intervals.into_iter().find(|(_, interval)| (1..MILLISECOND).contains(interval)) {
            return Err(OptionError {
                field,
                message: "the interval is too short; write at least 1ms, or 0s for never".to_string(),
            });
        }
        if !self.lifeguard {
            (self.awareness_max_multiplier, self.suspicion_max_timeout_mult) = (1, 1);
        }
        self.seed_nodes = self.seed_nodes.min(job.setup.nodes);
        self.founders = founders(job.setup);
        Ok(())
    }

    /// The number of confirmations that shorten a suspicion to its minimum: none if too few members could give them.
    pub(super) fn confirmations_expected(&self, member_count: u32) -> u32 {
        if self.lifeguard && member_count >= self.suspicion_mult { self.suspicion_mult.saturating_sub(2) } else { 0 }
    }

    pub(super) fn suspicion_timeout(&self, member_count: u32, confirmations: u32) -> Nanos {
        let shortest = f64::from(self.suspicion_mult) * libm::log10(member_count.into()).max(1.0) * self.probe_interval as f64;
        let expected = self.confirmations_expected(member_count);
        if confirmations >= expected {
            return shortest as Nanos;
        }
        let longest = shortest * self.suspicion_max_timeout_mult as f64;
        (longest - (longest - shortest) * libm::log1p(confirmations.into()) / libm::log1p(expected.into())) as Nanos
    }

    /// The time that a suspect has to refute, in a cluster of any size.
    pub(super) fn suspicion_timeout_min(&self) -> Nanos {
        u64::from(self.suspicion_mult) * self.probe_interval
    }

    pub(super) fn retransmit_limit(&self, member_count: u32) -> u32 {
        self.retransmit_mult * (member_count.ilog10() + 1)
    }

    pub(super) fn scaled_push_pull_interval(&self, member_count: u32) -> Nanos {
        let doublings = member_count.div_ceil(PUSH_PULL_SCALE_THRESHOLD).next_power_of_two().ilog2();
        self.push_pull_interval * u64::from(doublings + 1)
    }
}
