//! Recovers a primary-backup replica from its disk after a restart. Without a view server (the coordinator that picks the
//! primary), the primary never changes. If its log may be incomplete, the primary first fetches the logs of all other replicas.

use super::actor::Ctx;
use super::log::{Entry, Log};
use super::message::{Message, Record, Timer, View};
use super::monitor::Fact;
use super::options::{Mistake, Mode};
use super::replica::{LogStatus, Replica, Role};
use quorate::journal::Journal;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{NodeId, SharedContent};

/// The primary of the first view. Without a view server, it is the primary of all views.
pub(super) fn first_primary(ctx: Ctx<'_, '_>) -> NodeId {
    ctx.first_leader().unwrap_or(NodeId(0))
}

impl Replica {
    /// Replays the log. With a view server, the replica then waits for a view; without one, the primary starts the next view itself.
    pub(super) fn recover(&mut self, ctx: Ctx<'_, '_>, records: &[Record]) {
        let options = ctx.options();
        self.journal = Journal::recovered(records.len());
        for record in records {
            match record {
                Record::Entry(_) if options.mistake == Some(Mistake::RecoverWithoutReplay) => {}
                Record::Entry(entry) => self.log.push(entry.clone()),
                Record::Truncated(length) => self.log.truncate(*length),
                Record::Joined(view) => {
                    self.log_status = LogStatus::Joined(*view);
                    self.latest_view = self.latest_view.max(*view);
                }
                Record::TailTorn => self.log_status = LogStatus::Torn,
                Record::RecordLost => self.log_status = LogStatus::Lost,
                Record::View(_) | Record::Active(_) | Record::ViewsLost => {
                    unreachable!("a replica's log contains a view server record")
                }
            }
        }
        self.synced_entry_count = self.log.len();
        self.latest_view = self.latest_view.max(self.log.position().view);
        if let Some(damage) = ctx.disk_damage() {
            ctx.fact(Fact::Damaged);
            // If no readable record follows the damage, the crash may have torn the last write. Otherwise durable data is lost.
            let (log_status, record) = match damage.readable_after {
                0 => (LogStatus::Torn, Record::TailTorn),
                _ => (LogStatus::Lost, Record::RecordLost),
            };
            self.log_status = log_status;
            self.damage_record_number = self.journal.append(ctx, record);
            self.journal.sync_if_idle(ctx);
        }
        ctx.report_digest(self.machine().digest());
        ctx.set_timer(Timer::Heartbeat, options.heartbeat_interval);
        if options.view_server.is_some() {
            self.send_report(ctx);
        } else if self.id == first_primary(ctx) {
            let has_backups = ctx.nodes() > 1;
            let must_collect_logs = match self.log_status {
                // The log is complete.
                LogStatus::Joined(_) => false,
                // The disk may be a blank replacement, in which case the backups have the log.
                LogStatus::Fresh => has_backups,
                // The backups may have entries from the unreadable tail, except in asynchronous mode, which replicates only
                // durable entries.
                LogStatus::Torn => has_backups && options.mode == Mode::Synchronous,
                // Acknowledged writes are missing. If there are no backups, no reply ever arrives, so the primary never serves.
                LogStatus::Lost => true,
            };
            if must_collect_logs {
                self.role = Role::CollectingLogs(ChunkMap::new());
                ctx.broadcast(Message::FetchLog);
                ctx.set_timer(Timer::Resend, options.resend_interval);
            } else {
                self.start_next_view(ctx, self.latest_view);
            }
        }
    }

    /// Starts view `latest_view + 1` as the fixed primary, with all other nodes as backups.
    fn start_next_view(&mut self, ctx: Ctx<'_, '_>, latest_view: u32) {
        let backups = ctx.others().iter().collect();
        self.enter_view(ctx, View::new(latest_view + 1, self.id, backups));
    }

    /// Stores a backup's log. Once all logs have arrived, the fixed primary adopts the most up-to-date log and starts a view. In
    /// synchronous mode this loses no acknowledged entry, because every backup has all such entries.
    pub(super) fn handle_fetched_log(&mut self, ctx: Ctx<'_, '_>, from: NodeId, view: u32, entries: SharedContent<Vec<Entry>>) {
        let Role::CollectingLogs(fetched_logs) = &mut self.role else { return };
        fetched_logs.insert(from, (view, entries));
        if fetched_logs.len() < ctx.others().len() as usize {
            return;
        }
        let fetched_logs = std::mem::take(fetched_logs);
        let latest_view = fetched_logs.values().map(|(latest, _)| *latest).fold(self.latest_view, u32::max);
        let newest_log = fetched_logs.values().map(|(_, entries)| Log::new(entries)).max_by_key(Log::position);
        if let Some(newest_log) = newest_log.filter(|log| log.position() > self.log.position()) {
            let common_len = self.log.common_prefix_len(&newest_log.view_ends());
            self.truncate(ctx, common_len);
            newest_log.range(common_len..newest_log.len()).iter().for_each(|entry| self.append_entry(ctx, entry.clone()));
        }
        self.start_next_view(ctx, latest_view);
    }
}
