//! The backup role: replicates the primary's log and acknowledges entries once they are *safe* (on disk). A *view* is a numbered
//! configuration with one primary and its backups. A backup has *joined* a view once its log has caught up with the primary's.

use super::actor::Ctx;
use super::message::{Append, Message};
use super::replica::{Replica, Role};
use quorate_engine::NodeId;

#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct BackupState {
    /// Length of the log prefix known to match the primary's. `None` until the logs have been compared.
    matching_len: Option<u32>,
    /// The latest read-confirmation round received from the primary. Echoing it confirms that this backup is still in the view.
    read_round: u32,
}

impl Replica {
    fn backup_state(&mut self) -> Option<&mut BackupState> {
        match &mut self.role {
            Role::Backup(backup) => Some(backup),
            _ => None,
        }
    }

    /// Appends the primary's entries, first truncating any conflicting suffix of the local log.
    pub(super) fn handle_append(&mut self, ctx: Ctx<'_, '_>, from: NodeId, append: Append) {
        if !self.accept_primary(ctx, from, append.view) {
            return;
        }
        let Append { view, view_start, round, view_before, first, committed, entries } = append;
        let Some(backup) = self.backup_state() else { return };
        backup.read_round = backup.read_round.max(round);
        // The log matching check: the entry before `first` must exist here and come from the same view as the primary's.
        if first > self.log.len() || self.log.view_before(first) != view_before {
            return ctx.send(from, Message::LogMismatch { view, view_ends: self.log.view_ends() });
        }
        let length_before = self.log.len();
        let mut next_index = first;
        for entry in entries.iter() {
            if next_index < self.log.len() && self.log.entry(next_index).view != entry.view {
                self.truncate(ctx, next_index);
            }
            if next_index == self.log.len() {
                self.append_entry(ctx, entry.clone());
            }
            next_index += 1;
        }
        let matched_len = self.backup_state().map_or(next_index, |backup| {
            let matched_len = next_index.max(backup.matching_len.unwrap_or(0));
            backup.matching_len = Some(matched_len);
            matched_len
        });
        // Once the log matches the primary's up to the start of the view, any further entries from older views were never
        // acknowledged, so drop them.
        if matched_len >= view_start && matched_len < self.log.len() && self.log.entry(matched_len).view < view {
            self.truncate(ctx, matched_len);
        }
        // The backup joins the view once it has every entry from earlier views and every committed entry.
        if matched_len >= view_start.max(committed) {
            self.log_joined_view(ctx, view);
        }
        self.commit_matching(ctx, committed);
        self.journal.force(ctx);
        // Acknowledge now unless new entries are still being written; in that case `synced` acknowledges them.
        if self.log.len() <= length_before || self.safe_entry_count(ctx) >= matched_len {
            self.acknowledge(ctx);
        }
    }

    /// Learns the primary's commit index from a heartbeat.
    pub(super) fn handle_heartbeat(&mut self, ctx: Ctx<'_, '_>, from: NodeId, view: u32, committed: u32) {
        if !self.accept_primary(ctx, from, view) {
            return;
        }
        let Some(backup) = self.backup_state() else { return };
        if backup.matching_len.is_none() {
            // This replica has restarted without the primary noticing, so ask the primary to compare logs.
            return ctx.send(from, Message::LogMismatch { view, view_ends: self.log.view_ends() });
        }
        self.commit_matching(ctx, committed);
    }

    /// Commits up to the primary's commit index, but not beyond the prefix that is known to match the primary's log.
    fn commit_matching(&mut self, ctx: Ctx<'_, '_>, committed: u32) {
        let matched_len = self.backup_state().and_then(|backup| backup.matching_len);
        if let Some(matched_len) = matched_len {
            self.commit(ctx, committed.min(matched_len));
        }
    }

    /// Tells the primary how many matching entries are durable here. A backup that has not yet joined the view must not
    /// acknowledge, because it would not be eligible to replace the primary.
    pub(super) fn acknowledge(&mut self, ctx: Ctx<'_, '_>) {
        let (safe_len, joined_view) = (self.safe_entry_count(ctx), self.joined_view());
        let Some((view, primary)) = self.view.as_ref().map(|view| (view.number, view.primary)) else { return };
        let Some(BackupState { matching_len: Some(matching_len), read_round }) = self.backup_state() else { return };
        let (safe_entries, round) = (safe_len.min(*matching_len), *read_round);
        if joined_view == view {
            ctx.send(primary, Message::Acked { view, round, safe_entries });
        }
    }
}
