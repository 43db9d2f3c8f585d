//! Matches the forced writes of a node with the records that need them.

/// All allowances end when the disk is idle.
#[derive(Default)]
pub(super) struct Disk {
    /// The records that have not had their forced write. Without group commit, each has its own.
    waiting_records: u64,
    /// Whether recovery has logged one of those. The node then may force it, but need not.
    has_optional_record: bool,
    /// With group commit, how many more forced writes need no such record.
    spare_writes: u8,
    writes_in_progress: u64,
}

impl Disk {
    pub(super) fn add_forced_record(&mut self, is_optional: bool) {
        self.waiting_records += 1;
        self.has_optional_record |= is_optional;
    }

    /// An answer may wait for the whole log: for a forced write that its handler starts, and for the next.
    pub(super) fn allow_forcing_all(&mut self) {
        self.spare_writes = 2;
    }

    pub(super) fn has_waiting_record(&self) -> bool {
        self.waiting_records > 0
    }

    pub(super) fn is_busy(&self) -> bool {
        self.writes_in_progress > 0
    }

    pub(super) fn start_write(&mut self, has_group_commit: bool) -> Result<(), String> {
        let is_needed = self.has_waiting_record() || self.spare_writes > 0;
        self.waiting_records = if has_group_commit { 0 } else { self.waiting_records.saturating_sub(1) };
        self.spare_writes = self.spare_writes.saturating_sub(has_group_commit.into());
        self.writes_in_progress += 1;
        if !is_needed {
            Err("the protocol forces none of the records that it has logged since its last one".to_string())
        } else if has_group_commit && self.writes_in_progress > 1 {
            Err("another is in progress, and group commit waits for that".to_string())
        } else {
            Ok(())
        }
    }

    pub(super) fn end_write(&mut self) {
        self.writes_in_progress = self.writes_in_progress.saturating_sub(1);
    }

    /// Returns whether the handler has left a record waiting beside an idle disk.
    pub(super) fn end_handler(&mut self) -> bool {
        if self.is_busy() {
            return false;
        }
        let idle = std::mem::take(self);
        idle.has_waiting_record() && !idle.has_optional_record
    }
}
