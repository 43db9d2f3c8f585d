//! The options and planted mistakes of `secret-sharing`.

use super::monitor::{RECOVERED_RIGHT, SHARES_DURABLE};
use super::report::SECRECY;
use crate::judging::validate;
use quorate::options::conditions::{Condition, above, custom, is};
use quorate::prelude::*;

/// The nonzero elements of the field.
const HOLDERS_MAX: u32 = 255;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// The number of holders, n. They are the last nodes. 0 stands for all nodes, up to 255.
    #[option(default = 0, range = 0..=255)]
    pub(super) holders: u32,
    /// The number of shares that give the key, k. 0 stands for a majority of the holders. With 1, each holder has a copy.
    #[option(default = 0, range = 0..=255)]
    pub(super) threshold: u32,
    /// The length of a key, and of each share.
    #[option(default = 32, range = 1..=4_096)]
    pub(super) key_bytes: u32,
    /// Whether an owner checks its own signature on each share that comes back.
    #[option(default = true, when = has_wrong_shares())]
    pub(super) verify_shares: bool,
    /// The number of holders that attack. They are the last nodes.
    #[option(default = 0, range = 0..=255)]
    pub(super) attackers: u32,
    /// What the attackers do with their shares.
    #[option(default = Attack::Pool, when = above("attackers", 0))]
    pub(super) attack: Attack,
    /// How long an owner waits at least before it repeats a message. It gives up after 20 such periods.
    #[option(default = "200ms", tunes = ResendInterval)]
    pub(super) resend: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) holder_nodes: NodeSet,
    #[option(computed)]
    honest_count: u32,
}

impl Settings {
    pub(super) fn is_attacker(&self, node: NodeId) -> bool {
        node.0 >= self.honest_count
    }
}

/// The mistake makes no false share, but `verify-shares` decides whether its violation is excused.
fn has_wrong_shares() -> Condition {
    let mistake = custom("the mistake counts-share-twice", |scope| scope.job.variant == "counts-share-twice");
    above("attackers", 0).and(is("attack", "falsify")).or(mistake)
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let nodes = job.setup.nodes;
    let holders = if settings.holders == 0 { nodes.min(HOLDERS_MAX) } else { settings.holders };
    validate(holders <= nodes, "holders", || format!("there are only {nodes} nodes; write at most {nodes}, or add nodes"))?;
    validate(settings.threshold <= holders, "threshold", || format!("there are only {holders} shares; write at most {holders}"))?;
    let attackers_max = holders.min(nodes - 1);
    validate(settings.attackers <= attackers_max, "attackers", || {
        format!("attackers must be holders, and node 0 must be honest; write at most {attackers_max}")
    })?;
    settings.holders = holders;
    if settings.threshold == 0 {
        settings.threshold = holders / 2 + 1;
    }
    settings.holder_nodes = NodeSet::range(nodes - holders, nodes);
    settings.honest_count = nodes - settings.attackers;
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Attack {
    /// They send them to the last node, which tries to interpolate the key.
    Pool,
    /// They hand back false ones.
    Falsify,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The owner draws coefficients from 1 to 255, so k - 1 shares exclude a value of each byte of the key (RUSTSEC-2024-0398).
    #[variant(caught_by = SECRECY.name)]
    #[exempt(search = "shows only in the statistics of many keys")]
    NonzeroCoefficients,
    /// The polynomials have one coefficient too few, so k - 1 shares give the key.
    #[variant(caught_by = SECRECY.name)]
    #[exempt(search = "shows only at the end of a run")]
    DegreeTooLow,
    /// A holder acknowledges a share before it is on disk, so a crash can lose a confirmed key.
    #[variant(caught_by = SHARES_DURABLE.name)]
    AcknowledgesBeforeSync,
    /// The owner counts a share again if it arrives twice, and interpolates too early.
    #[variant(caught_by = RECOVERED_RIGHT.name)]
    #[exempt(search = "needs a read")]
    CountsShareTwice,
}
