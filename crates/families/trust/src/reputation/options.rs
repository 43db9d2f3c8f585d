//! The options and planted mistakes of `reputation`.

use super::report::{BANS_TRUE, COLLUSION_BOUNDED, ECLIPSE_ESCAPED};
use crate::judging::validate;
use quorate::group_commit::GROUP_COMMIT;
use quorate::prelude::*;

/// The sum of a peer's ratings at the start.
pub(super) const INITIAL_POINTS: u64 = 1_000_000;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// The number of pre-trusted peers, which are the first nodes. With 0, every identity has the same pre-trust.
    #[option(default = 2, range = 0..=1_048_576)]
    pub(super) pre_trusted: u32,
    /// The share of all trust that returns to the pre-trusted peers in each iteration: EigenTrust's a.
    #[option(default = 0.15, range = 0.01..=1.0)]
    pub(super) pre_trust_weight: f64,
    /// The number of the attacker's identities. They are the last nodes, and rate only each other.
    #[option(default = 0, range = 0..=1_048_576)]
    pub(super) attackers: u32,
    /// What else the attacker's identities do.
    #[option(default = Attack::Collude, when = above("attackers", 0))]
    pub(super) attack: Attack,
    /// The share of its trust that each honest peer gives to an attacker at the start.
    #[option(default = 0.0, range = 0.0..=1.0, when = above("attackers", 0))]
    pub(super) misplaced_trust: f64,
    /// The time between two pulls of a peer.
    #[option(default = "100ms")]
    pub(super) interval: Nanos,
    /// The places in a peer's table of contacts, if there are that many other nodes.
    #[option(default = 8, range = 1..=256, when = custom("a third node", |scope| scope.job.setup.nodes > 2))]
    pub(super) contacts: u32,
    /// Whether a ping from any node can take a free place, as in Kademlia. Otherwise a peer takes only addresses that it draws.
    #[option(default = true)]
    pub(super) learn_from_pings: bool,
    /// A peer suspects an eclipse when it has pulled from each contact this often without a new beacon. With 0, it never does.
    #[option(default = 3, range = 0..=1_000, when = above("pre-trusted", 0))]
    pub(super) suspect_rounds: u32,
    /// Whether a peer bans the signer of two lists of ratings with the same version, and passes the proof on.
    #[option(default = true)]
    pub(super) ban_equivocators: bool,
    #[option(field = GROUP_COMMIT)]
    pub(super) group_commit: bool,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) peer_count: u32,
    #[option(computed)]
    pub(super) honest_count: u32,
}

impl Settings {
    pub(super) fn is_attacker(&self, node: NodeId) -> bool {
        node.0 >= self.honest_count
    }

    pub(super) fn attackers_withhold(&self) -> bool {
        matches!(self.attack, Attack::Withhold | Attack::Eclipse)
    }

    pub(super) fn withholds(&self, node: NodeId) -> bool {
        self.is_attacker(node) && self.attackers_withhold()
    }

    pub(super) fn is_pre_trusted(&self, node: NodeId) -> bool {
        node.0 < self.pre_trusted
    }

    /// A peer needs the beacons of a pre-trusted peer other than itself.
    pub(super) fn can_detect_eclipse(&self, node: NodeId) -> bool {
        self.suspect_rounds > 0 && self.pre_trusted > u32::from(self.is_pre_trusted(node)) && !self.is_attacker(node)
    }
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let (nodes, attackers) = (job.setup.nodes, settings.attackers);
    let honest_count = nodes.saturating_sub(attackers);
    validate(honest_count >= 2, "attackers", || format!("two peers must be honest; write at least nodes = {}", attackers + 2))?;
    validate(settings.pre_trusted <= honest_count, "pre-trusted", || {
        format!("only {honest_count} peers are honest; write at most {honest_count}")
    })?;
    for (field, is_set) in [("attack", settings.attack != Attack::Collude), ("misplaced-trust", settings.misplaced_trust > 0.0)] {
        validate(attackers > 0 || !is_set, field, || "the attacker has no node; write attackers = 1 or more".to_string())?;
    }
    (settings.peer_count, settings.honest_count) = (nodes, honest_count);
    settings.contacts = settings.contacts.min(nodes - 1);
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Attack {
    /// Nothing: they follow the protocol.
    Collude,
    /// They sign other ratings for the peers with odd numbers, under the same version.
    Equivocate,
    /// They pass on neither ratings nor beacons of others, which eclipses a peer that has drawn only attackers.
    Withhold,
    /// They withhold, and ping all honest peers in each interval, to take the free places in their tables.
    Eclipse,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The iteration never returns to the pre-trusted peers, so one misplaced rating drains all trust into the colluders' ring.
    #[variant(caught_by = COLLUSION_BOUNDED.name)]
    #[exempt(search = "needs an attacker")]
    NoPretrust,
    /// A peer takes anyone's beacon as a sign that it is connected, so attackers can hide an eclipse.
    #[variant(caught_by = ECLIPSE_ESCAPED.name)]
    #[exempt(search = "needs an attacker")]
    TrustsAnyBeacon,
    /// A peer signs a version of its ratings before it is on disk. After a crash it signs another, and is banned.
    #[variant(caught_by = BANS_TRUE.name)]
    #[exempt(search = "needs two updates at one node")]
    SignsBeforeSync,
}
