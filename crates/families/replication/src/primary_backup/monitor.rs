//! The facts (events) that primary-backup nodes report, and a monitor that checks the facts during a run. A *view* is a numbered
//! configuration with one primary and its backups.

use super::actor::PrimaryBackupNode;
use super::options::{Mode, Options};
use quorate_derive::Fact;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{Monitor, NodeId, PropertyViolation};

/// Events that a node reports for checks, triggers and traces. A `u32` tuple field is a view number.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node became the primary of a view and serves clients.
    #[fact(becomes_leader, term_field = view)]
    #[story("became the primary of view {view} with log length {entry_count}")]
    Primary {
        view: u32,
        /// Number of entries in the primary's log when the view began.
        entry_count: u32,
    },
    /// A node became a backup in a view.
    #[story("became a backup in view {0}")]
    Backup(u32),
    /// The log of a backup caught up with the primary's.
    #[fact("synced-up")]
    #[story("caught up with the primary of view {0}")]
    CaughtUp(u32),
    /// A primary learned of a later view.
    #[fact(steps_down)]
    Deposed(u32),
    /// The view server started a new view.
    #[story("started view {0}")]
    ViewChanged(u32),
    /// A node found an unreadable record in its log during recovery.
    Damaged,
    /// The view server found that it has lost view records, and permanently stopped changing views.
    ViewsLost,
    /// The primary of a view has acknowledged the first `entry_count` entries to clients.
    #[fact(monitor_only)]
    #[story("acknowledged up to entry {entry_count} in view {view}")]
    Acknowledged { view: u32, entry_count: u32 },
}

/// Property: each view has at most one primary, and no node becomes primary of an older view than before.
pub const ONE_PRIMARY_PER_VIEW: &str = "one-primary";
/// Property: a view begins with all entries that were acknowledged in earlier views. Only checked in synchronous mode.
pub const VIEW_HAS_ACKED_WRITES: &str = "handed-over";

/// Tracks the start of each view and the entries acknowledged in each view.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ViewMonitor {
    /// Per view: (primary, log length when the view began).
    view_starts: ChunkMap<u32, (NodeId, u32)>,
    /// Per view: the number of acknowledged entries.
    acknowledged_counts: ChunkMap<u32, u32>,
}

impl ViewMonitor {
    /// Returns a violation message if `view` already had a primary, or if `node` was already the primary of a later view.
    fn find_wrong_primary(&self, node: NodeId, view: u32) -> Option<String> {
        if let Some((earlier_primary, _)) = self.view_starts.get(&view) {
            return Some(format!("{node} becomes the primary of view {view}, but {earlier_primary} was already its primary"));
        }
        let (later_view, _) = self.view_starts.range(view..).find(|(_, (primary, _))| *primary == node)?;
        Some(format!("{node} becomes the primary of view {view} after being the primary of view {later_view}"))
    }

    /// Returns a violation message for the first view that began with fewer entries than an earlier view had acknowledged.
    fn find_incomplete_view(&self) -> Option<String> {
        let mut acknowledgements = self.acknowledged_counts.iter().peekable();
        // (view, entry count) of the longest prefix acknowledged in any earlier view.
        let mut longest_acknowledged: Option<(u32, u32)> = None;
        for (view, (primary, entry_count)) in &self.view_starts {
            while let Some((earlier_view, acked_count)) = acknowledgements.next_if(|(earlier_view, _)| *earlier_view < view) {
                if longest_acknowledged.is_none_or(|(_, longest)| *acked_count > longest) {
                    longest_acknowledged = Some((*earlier_view, *acked_count));
                }
            }
            let longer_prefix = longest_acknowledged.filter(|(_, acked_count)| acked_count > entry_count);
            if let Some((earlier_view, acked_count)) = longer_prefix {
                return Some(format!(
                    "view {view} began on {primary} with log length {entry_count}, but view {earlier_view} acknowledged up to entry {acked_count}"
                ));
            }
        }
        None
    }
}

impl Monitor<PrimaryBackupNode> for ViewMonitor {
    const PROPERTIES: &'static [&'static str] = &[ONE_PRIMARY_PER_VIEW, VIEW_HAS_ACKED_WRITES];

    fn fact(&mut self, options: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match *fact {
            Fact::Primary { view, entry_count } => {
                if let Some(evidence) = self.find_wrong_primary(node, view) {
                    return Err(PropertyViolation { property: ONE_PRIMARY_PER_VIEW, evidence });
                }
                self.view_starts.insert(view, (node, entry_count));
            }
            Fact::Acknowledged { view, entry_count } => {
                let acked_count = self.acknowledged_counts.entry(view).or_default();
                *acked_count = entry_count.max(*acked_count);
                // A new acknowledgement can cause a violation only if a later view has already begun.
                if self.view_starts.range(view + 1..).next().is_none() {
                    return Ok(());
                }
            }
            _ => return Ok(()),
        }
        match self.find_incomplete_view().filter(|_| options.mode == Mode::Synchronous) {
            Some(evidence) => Err(PropertyViolation { property: VIEW_HAS_ACKED_WRITES, evidence }),
            None => Ok(()),
        }
    }
}
