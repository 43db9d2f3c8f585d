//! Options of state synchronisation: what nodes send after an update, and what they send periodically.

use quorate::group_commit::GROUP_COMMIT;
use quorate::prelude::*;
use quorate::run::CONVERGES;
use quorate_epidemic::newest::{NEWEST_WINS, NO_FORGETTING};

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// What a node sends when one of its registers changes.
    #[option(default = OnUpdate::Delta)]
    pub on_update: OnUpdate,
    /// Number of children per node, with node 0 as the root. Applies only with on-update = "tree".
    #[option(default = 2, range = 1..=1_000, when = is("on-update", "tree"))]
    pub branching: u32,
    /// The peers to which a node periodically announces its version (a digest of its state). If two versions differ, the nodes
    /// compare their states and exchange the newer values.
    #[option(name = "versions", default = AnnounceTo::One)]
    pub announce_to: AnnounceTo,
    /// Interval between a node's version announcements.
    #[option(name = "interval", default = "10s", when = is_not("versions", "nothing"))]
    pub announce_interval: Nanos,
    #[option(field = GROUP_COMMIT)]
    pub group_commit: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum OnUpdate {
    /// Send nothing; only the periodic version announcements spread the update.
    Nothing,
    /// Every node that receives something new sends its whole state to all other nodes: n(n-1) messages for n nodes.
    FullState,
    /// The node that the client contacted sends only the change (a delta) to all other nodes: n-1 messages.
    Delta,
    /// The change travels along a tree: n-1 messages, of which each node sends only a few.
    Tree,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum AnnounceTo {
    /// Do not announce versions, so lost messages are never repaired.
    #[choice("nothing")]
    Nobody,
    /// Announce to all other nodes.
    All,
    /// Announce to one random node.
    One,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A node ignores a version that differs from its own, so a lost delta is never repaired.
    #[variant(caught_by = CONVERGES.name)]
    #[exempt(search = "needs a third node, a timeout or a restart")]
    NoRepair,
    /// A delta replaces the current value even if the delta is older.
    // The bug does not affect full states, because two nodes would then overwrite each other's values forever.
    #[variant("overwrite", caught_by = NEWEST_WINS)]
    DeltaOverwritesNewer,
    /// A node announces and acknowledges values before forcing them to disk.
    #[variant("tell-before-force", caught_by = NO_FORGETTING)]
    SendsBeforeSync,
}
