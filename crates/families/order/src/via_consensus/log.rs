//! A single on-disk log that interleaves the broadcast layer's records with those of the embedded Raft server.

use super::message::{Envelope, Record};
use super::node::Ctx;
use crate::log;
use quorate_engine::OpId;
use std::collections::VecDeque;
use std::iter::repeat_n;

/// Tracks how many records of the shared log are durable, in total and for each layer.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct SharedLog {
    /// The records of the broadcast layer, and the actions that wait for them.
    pub(super) broadcast_log: log::Log<AfterSync>,
    pub(super) raft_durable_count: u64,
    total_durable_count: u64,
    /// The layer that appended each record that is not durable yet, in log order.
    unsynced_layers: VecDeque<Layer>,
}

/// The layer that appended a record.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Layer {
    Broadcast,
    Raft,
}

/// An action deferred until its log record is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum AfterSync {
    Propose(Envelope),
    Deliver(Envelope),
    /// Reply to a client that retried its request after the message was delivered.
    Reply(OpId),
}

impl SharedLog {
    /// Creates the log after a restart, given how many records of each layer were read from disk.
    pub(super) fn recovered(broadcast_record_count: usize, raft_record_count: usize) -> SharedLog {
        SharedLog {
            broadcast_log: log::Log::recovered(broadcast_record_count),
            raft_durable_count: raft_record_count as u64,
            total_durable_count: (broadcast_record_count + raft_record_count) as u64,
            unsynced_layers: VecDeque::new(),
        }
    }

    /// Appends a broadcast-layer record and defers `action` until the record is durable.
    pub(super) fn append_and_defer(&mut self, ctx: &mut Ctx<'_>, record: Record, action: AfterSync) {
        self.broadcast_log.append_and_defer(ctx, record, action);
        self.unsynced_layers.push_back(Layer::Broadcast);
    }

    /// Accounts for `count` records that Raft has just appended.
    pub(super) fn record_raft_appends(&mut self, count: u64) {
        self.unsynced_layers.extend(repeat_n(Layer::Raft, count as usize));
    }

    /// Handles a completed forced write: the first `upto` records of the shared log are now durable.
    pub(super) fn handle_synced(&mut self, upto: u64) {
        let mut broadcast_durable_count = self.broadcast_log.durable_count();
        while self.total_durable_count < upto
            && let Some(layer) = self.unsynced_layers.pop_front()
        {
            self.total_durable_count += 1;
            match layer {
                Layer::Raft => self.raft_durable_count += 1,
                Layer::Broadcast => broadcast_durable_count += 1,
            }
        }
        self.broadcast_log.handle_synced(broadcast_durable_count);
    }
}
