//! Opens connections, and resets them after a crash or a long silence.

use super::connection::{Connection, Phase};
use super::stream::Entry;
use super::table::ConnectionId;
use super::{Ended, Notice, Transport};
use crate::base::id::NodeId;
use crate::base::link::DropCause;
use crate::base::time::{Nanos, SECOND, Time};

/// Linux repeats a SYN after this time, which doubles, and gives up at the seventh timeout, after 127 s.
const SYN_TIMEOUT: Nanos = SECOND;
const SYN_TIMEOUTS_MAX: u32 = 7;
/// Linux gives up on unacknowledged bytes after about this time.
const SILENCE_MAX: Nanos = 15 * 60 * SECOND;

impl Transport<'_> {
    /// Takes the steps of the handshake that are due.
    pub(super) fn advance_handshake(&mut self, id: ConnectionId) {
        let connection = self.connections.table.at(id);
        match connection.phase {
            Phase::Closed if !connection.stream.is_empty() => self.send_syn(id, 0),
            Phase::SynInFlight { at, timeouts } if at <= self.now => self.receive_syn(id, timeouts),
            Phase::SynLost { at, timeouts } if at <= self.now => {
                self.note_timeout(id, Time(at.0 - (SYN_TIMEOUT << timeouts)));
                if timeouts + 1 == SYN_TIMEOUTS_MAX { self.give_up(id) } else { self.send_syn(id, timeouts + 1) }
            }
            Phase::Accepted { at } if at <= self.now => connection.phase = Phase::Open,
            _ => {}
        }
    }

    fn send_syn(&mut self, id: ConnectionId, timeouts: u32) {
        let path = self.connections.table.at(id).path;
        let draw = self.take_draw(id);
        let mut latency = None;
        if !self.hold_if_blocked(id, path) {
            let drawn = self.links.draw_segment(self.now, &path, draw, true);
            latency = self.follow_script(id, drawn);
        }
        self.connections.table.at(id).phase = match latency {
            Some(latency) => Phase::SynInFlight { at: self.now + latency, timeouts },
            None => Phase::SynLost { at: self.now + (SYN_TIMEOUT << timeouts), timeouts },
        };
    }

    fn receive_syn(&mut self, id: ConnectionId, timeouts: u32) {
        let path = self.connections.table.at(id).path;
        let back = path.reversed();
        if self.hold_if_blocked(id, path) || self.hold_if_blocked(id, back) || self.links.is_dead(&back) {
            let sent_at = Time(self.now.0.saturating_sub(self.links.usual_latency(&path)));
            self.connections.table.at(id).phase =
                Phase::SynLost { at: self.now.max(sent_at + (SYN_TIMEOUT << timeouts)), timeouts };
            return;
        }
        self.end_stall(id, self.now);
        if self.connections.down.contains(&path.endpoints.1) {
            return self.refuse(id);
        }
        self.connections.counts.handshakes += 1;
        let connection = self.connections.table.at(id);
        let answer = self.links.usual_latency(&back);
        let further_rounds =
            answer.saturating_add(self.links.usual_latency(&path)).saturating_mul((connection.tcp.handshakes - 1).into());
        connection.phase = Phase::Accepted { at: self.now + answer + further_rounds };
        // One handshake opens both directions.
        if self.links.tcp_on(&back).is_some() {
            let back_id = self.connections.table.find_or_add(self.links, back);
            let back = self.connections.table.at(back_id);
            if back.phase == Phase::Closed {
                back.phase = Phase::Open;
            }
        }
    }

    /// The machine of a crashed process refuses the connection.
    fn refuse(&mut self, id: ConnectionId) {
        let connection = self.connections.table.at(id);
        connection.phase = Phase::Closed;
        self.connections.counts.resets += u64::from(!connection.stream.is_empty());
        let clocks = connection.clocks;
        let refused = connection.stream.truncate(0).map(|entry| Notice::Refused(Ended::abandoned(entry, self.now, clocks)));
        self.connections.notices.extend(refused);
    }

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
                let intact_count = if connection.sender.has_losses() { connection.stream.complete_count() } else { usize::MAX };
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
