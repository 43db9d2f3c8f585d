//! Resets connections after a crash or a long silence.

use super::connection::{Connection, Phase};
use super::stream::Entry;
use super::table::ConnectionId;
use super::{Ended, Notice, Transport};
use crate::base::id::NodeId;
use crate::base::link::DropCause;
use crate::base::time::{Nanos, SECOND, Time};

/// Linux gives up on unacknowledged bytes after about this time.
const SILENCE_MAX: Nanos = 15 * 60 * SECOND;

impl Transport<'_> {
    /// Counts a timeout of a segment that was sent at `sent_at`. Returns whether the silence has lasted too long.
    pub(super) fn note_timeout(&mut self, id: ConnectionId, sent_at: Time) -> bool {
        self.connections.counts.timeouts += 1;
        let connection = self.connections.table.at(id);
        if connection.stalled_since.is_none() {
            self.connections.notices.push(Notice::Stalled(connection.path.endpoints, sent_at));
        }
        self.now.since(*connection.stalled_since.get_or_insert(sent_at)) >= SILENCE_MAX
    }

    #[inline]
    pub(super) fn end_stall(&mut self, id: ConnectionId, at: Time) {
        let connection = self.connections.table.at(id);
        if let Some(since) = connection.stalled_since.take() {
            self.connections.notices.push(Notice::Resumed(connection.path.endpoints, since, at.max(since)));
        }
    }

    /// Resets a connection whose receiver has been silent for too long.
    pub(super) fn give_up(&mut self, id: ConnectionId) {
        self.reset(id, 0, DropCause::Reset);
        self.replace(id);
    }

    /// Resets the connections from and to a node that has crashed.
    pub(crate) fn crash(&mut self, node: NodeId) {
        self.connections.down.insert(node);
        for id in self.connections.table.crash(node) {
            self.catch_up(id);
            let connection = self.connections.table.at(id);
            if connection.path.endpoints.1 == node {
                connection.has_lost_receiver = true;
                let complete_count = connection.stream.complete_count();
                self.reset(id, complete_count, DropCause::Reset);
            } else if connection.phase != Phase::Orphaned {
                // What has left still arrives, unless it waits for a retransmission.
                let departed_count = connection.stream.departed_count(self.now);
                let intact_count = if connection.has_pending_flights() { usize::MAX } else { connection.stream.complete_count() };
                self.reset(id, departed_count.min(intact_count), DropCause::Down);
                if !self.connections.table.at(id).stream.is_empty() {
                    self.replace(id);
                }
            }
        }
    }

    /// Orphans a connection, and drops all but its first `kept_count` messages.
    fn reset(&mut self, id: ConnectionId, kept_count: usize, cause: DropCause) {
        let was_orphaned = self.connections.table.at(id).phase == Phase::Orphaned;
        let has_dropped = self.drop_messages(id, kept_count, cause);
        self.connections.counts.resets += u64::from(has_dropped && !was_orphaned);
        let connection = self.connections.table.at(id);
        if connection.stalled_since.take().is_some() {
            self.connections.notices.push(Notice::Abandoned(connection.path.endpoints));
        }
        self.connections.table.orphan(id);
    }

    /// Gives the ends of an orphan a closed connection, whose messages arrive after the orphan's complete ones.
    fn replace(&mut self, orphan: ConnectionId) {
        let orphan = self.connections.table.at(orphan);
        let mut successor = Connection::new(self.links, orphan.path, orphan.tcp, Phase::Closed);
        successor.stream.last_arrival = orphan.stream.last_arrival;
        self.connections.table.add(successor);
    }

    /// Once the receiver has a new connection, it takes nothing from the orphan's stragglers, which would arrive out of order.
    pub(super) fn discard_superseded_stragglers(&mut self, orphan: ConnectionId) {
        let table = &mut self.connections.table;
        let endpoints = table.at(orphan).path.endpoints;
        if table.find(endpoints).is_some_and(|successor| table.at(successor).phase == Phase::Open) {
            table.at(orphan).stragglers.clear();
        }
    }

    /// Drops the messages that no flight can complete any more. Only the crash of its sender leaves an orphan with such messages.
    pub(super) fn drop_stranded_messages(&mut self, orphan: ConnectionId) {
        let connection = self.connections.table.at(orphan);
        if !connection.has_pending_flights() {
            let complete_count = connection.stream.complete_count();
            self.drop_messages(orphan, complete_count, DropCause::Down);
        }
    }

    /// Drops all but the first `kept_count` messages. Returns whether there were others.
    pub(super) fn drop_messages(&mut self, id: ConnectionId, kept_count: usize, cause: DropCause) -> bool {
        let connection = self.connections.table.at(id);
        let (clocks, notices) = (connection.clocks, &mut self.connections.notices);
        let count_before = notices.len();
        let dropped = |entry: Entry| Notice::Dropped(Ended::abandoned(entry, self.now, clocks), cause);
        notices.extend(connection.stream.truncate(kept_count).map(dropped));
        connection.delivery.take_if(|_| connection.stream.complete_count() == 0);
        notices.len() > count_before
    }
}
