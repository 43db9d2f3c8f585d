//! Options and planted mistakes (deliberate bugs) of the coordination patterns, which spread a client's update to all nodes.

use super::monitor::NO_FALSE_ACKNOWLEDGEMENT;
use super::tree::Tree;
use quorate::prelude::*;
use quorate::run::CONVERGES;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// The communication pattern that spreads an update to all nodes.
    #[option(default = Pattern::Tree)]
    pub pattern: Pattern,
    /// Number of children per node, with node 0 as the root. Applies only with pattern = "tree".
    #[option(default = 2, range = 1..=1_000, when = is("pattern", "tree"))]
    pub branching: u32,
    /// If true, a node contacts its neighbours one at a time instead of all at once. Applies only to "tree" and "master".
    #[option(name = "one-by-one", default = false, when = is_any("pattern", &["tree", "master"]))]
    pub is_sequential: bool,
    /// Number of peers that a node contacts in a round. Applies only with pattern = "gossip".
    #[option(default = 2, range = 1..=1_000, when = is("pattern", "gossip"))]
    pub fanout: u32,
    /// Interval between a node's gossip rounds. Applies only with pattern = "gossip".
    #[option(name = "interval", default = "100ms", when = is("pattern", "gossip"))]
    pub gossip_interval: Nanos,
    /// Interval between retransmissions of unacknowledged messages, with "master", "mesh" and "tree". One timer serves all
    /// messages, so the first retransmission comes after one to two intervals.
    #[option(name = "resend", default = "200ms", when = is_any("pattern", &["master", "mesh", "tree"]), tunes = ResendInterval)]
    pub resend_interval: Nanos,
    /// If true, unacknowledged messages are sent again. Applies only to "master", "mesh" and "tree".
    #[option(name = "again", default = true, when = is_any("pattern", &["master", "mesh", "tree"]))]
    pub is_retransmission_enabled: bool,
    /// Timeout after which a node answers its client even if some nodes have not confirmed the update. Rounded up to whole gossip
    /// rounds or resend intervals. The update keeps spreading afterwards.
    #[option(name = "patience", default = "2s", when = is_not("pattern", "none"), tunes = Timeout)]
    pub reply_timeout: Nanos,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Pattern {
    /// No coordination: each node keeps its own updates.
    None,
    /// Node 0 sends an update to every other node and collects their acknowledgements.
    Master,
    /// Every node sends the update to every other node, so each node learns who has the update.
    Mesh,
    /// Each node forwards to its neighbours in a tree and acknowledges when its whole subtree has the update.
    Tree,
    /// In each round, a node sends the update to random peers, together with the set of nodes known to have it.
    Gossip,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A node in the tree acknowledges for its whole subtree as soon as the node itself has the update.
    #[variant("ack-early", caught_by = NO_FALSE_ACKNOWLEDGEMENT)]
    #[exempt(search = "needs a third node, a timeout or a restart")]
    AcksBeforeSubtree,
    /// A node forwards and acknowledges updates before forcing them to disk.
    #[variant("tell-before-force", caught_by = NO_FALSE_ACKNOWLEDGEMENT)]
    SendsBeforeSync,
    /// A node counts acknowledgements without checking their senders, so a duplicate counts as another node.
    #[variant("count-acks", caught_by = NO_FALSE_ACKNOWLEDGEMENT)]
    CountsDuplicateAcks,
    /// When the reply timeout expires, a node tells the client that all nodes have the update, even those that never answered.
    #[variant("silence-is-consent", caught_by = NO_FALSE_ACKNOWLEDGEMENT)]
    #[exempt(search = "needs a third node, a timeout or a restart")]
    CountsSilentNodes,
    /// A restarted node does not resume spreading the updates that some nodes still lack.
    #[variant("leave-off", caught_by = CONVERGES.name)]
    #[exempt(search = "needs a third node, a timeout or a restart")]
    NoResendAfterRestart,
}

impl Options {
    /// The period of the node's only timer, which starts gossip rounds or retransmits, depending on the pattern.
    pub(super) fn timer_interval(&self) -> Nanos {
        if self.pattern == Pattern::Gossip { self.gossip_interval } else { self.resend_interval }
    }

    /// The tree along which updates travel, if the pattern has one. The master pattern is a star around node 0.
    pub(super) fn tree(&self, node_count: u32) -> Option<Tree> {
        match self.pattern {
            Pattern::Master => Some(Tree { node_count, branching: node_count.saturating_sub(1).max(1) }),
            Pattern::Tree => Some(Tree { node_count, branching: self.branching }),
            Pattern::None | Pattern::Mesh | Pattern::Gossip => None,
        }
    }

    /// Why these options do not guarantee convergence, or `None` if they do.
    pub(super) fn non_convergence_reason(&self) -> Option<&'static str> {
        match self.pattern {
            Pattern::None => Some("there is no coordination"),
            Pattern::Gossip => None,
            _ if self.is_retransmission_enabled => None,
            _ => Some("retransmission is off, so lost messages stay lost"),
        }
    }
}
