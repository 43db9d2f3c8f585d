//! What a crash does to a node's processes and files, and what its next life finds.

use super::{Handler, Stop};
use crate::abort::machine_error;
use crate::cluster::{Shared, State};
use crate::disks::CORRUPT_FILES;
use crate::events::{NodeFact, Packet};
use crate::logging::print_note_once;
use quorate_engine::NodeId;
use quorate_host::{Clocks, PacketKind, Process};
use std::io;
use std::path::PathBuf;

/// A forced write for which no thread waits.
const IDLE_SYNC: u64 = 0;

/// What a node passes on from one life to the next.
#[derive(Default)]
pub(crate) struct Remains {
    /// The number of crashes before the present life.
    restarts: u32,
    /// A machine whose processes were killed, until the next ones start. It has the unsynced changes.
    killed: Option<Box<dyn Process>>,
    /// Whether the machine answers packets while the node is down.
    has_power: bool,
    /// The packets that close the connections of the killed processes.
    closing: Vec<quorate_host::Packet>,
    /// The bits that are yet to flip.
    bits: u64,
}

/// Ends the node's life, if it has one.
pub(super) fn crash(shared: &Shared, state: &mut State, node: NodeId) -> io::Result<()> {
    let Some(life) = state.lives[node.index()].take() else { return Ok(()) };
    let remains = state.remains.entry(node).or_default();
    remains.has_power = shared.options.has_disks()
        && shared.options.disks.crash_kills.unwrap_or_else(|| !state.foresight.ends_torn((node, remains.restarts)));
    if remains.has_power {
        state.losses.insert(node, "was only killed, so it still has its unsynced changes".to_string());
    }
    let Some(mut process) = life.process.or_else(|| remains.killed.take()) else { return Ok(()) };
    state.file_times.extend(shared.folder(node).ok().map(|folder| (node, process.file_times(&folder))));
    match process.storage().filter(|_| remains.has_power) {
        Some(storage) => (remains.closing, remains.killed) = (storage.kill()?, Some(process)),
        None => {
            if let Some(loss) = process.lose_power()? {
                state.lost_change_count += loss.change_count;
                state.torn_write_count += loss.torn_count;
                state.losses.insert(node, loss.words);
            }
        }
    }
    Ok(())
}

/// What the kernel of a killed node sends: at the crash, or in answer to a packet.
pub(super) fn packets_while_down(state: &mut State, node: NodeId, arrived: Option<&Packet>) -> Vec<(NodeId, Packet)> {
    let Some(remains) = state.remains.get_mut(&node).filter(|remains| remains.has_power) else { return Vec::new() };
    let packets = match arrived.map(|message| message.contents.as_deref()) {
        None => std::mem::take(&mut remains.closing),
        // The kernel keeps a closed connection until the peer has acknowledged its end.
        Some(Some(packet)) if !matches!(packet.kind, PacketKind::Ack | PacketKind::Reset | PacketKind::Datagram) => {
            vec![quorate_host::Packet::new(PacketKind::Reset, packet.destination, packet.source, packet.connection)]
        }
        Some(_) => Vec::new(),
    };
    packets.into_iter().map(|packet| super::devices::to_message(state, packet)).collect()
}

impl Handler<'_, '_> {
    /// Applies what has happened to the node's disk since its last start.
    pub(super) fn recover_disk(&mut self, has_records: bool) -> Result<(), Stop> {
        let (node, restarts) = (self.ctx.node(), self.ctx.restarts());
        let State { remains, foresight, start_up, .. } = &mut *self.state;
        let remains = remains.entry(node).or_default();
        remains.restarts = restarts;
        remains.bits += foresight.flipped_bits((node, restarts), self.ctx.disk_damage().is_some());
        if let Some(killed) = &mut remains.killed {
            // The machine has gone on writing back.
            let monotonic = self.now + start_up.head_start;
            killed.run(Clocks { monotonic, wall: 0 }).map_err(|error| Stop::Error(machine_error(node, &error)))?;
        }
        // Flipped bits may have cost all records. A machine goes on appending records after a wipe.
        let is_erased = !has_records && (restarts == 0 || !foresight.has_corruptions())
            || self.shared.options.has_disks() && self.ctx.disk_is_new();
        if self.shared.has_wipes && is_erased {
            if restarts > 0 {
                self.erase_disk()?;
            }
            self.force_record();
        }
        Ok(())
    }

    /// Removes the node's folder, with all that an earlier life has passed on about its files.
    pub(super) fn erase_disk(&mut self) -> Result<(), Stop> {
        let node = self.ctx.node();
        let remains = self.state.remains.entry(node).or_default();
        (remains.killed, remains.bits) = (None, 0);
        self.state.file_times.remove(&node);
        self.shared.erase_folder(node).map_err(Stop::Error)
    }

    /// Prepares the disk of a machine whose programs have not run yet.
    pub(super) fn set_up_disk(&mut self) -> Result<(), Stop> {
        let (shared, node) = (self.shared, self.ctx.node());
        let Some(storage) = self.life.process.as_mut().and_then(|process| process.storage()) else { return Ok(()) };
        let remains = self.state.remains.entry(node).or_default();
        if let Some(killed) = remains.killed.take().as_mut().and_then(|killed| killed.storage()) {
            storage.inherit_changes(killed);
        }
        shared.set_up_storage(node, storage).map_err(Stop::Error)?;
        if remains.bits > 0 {
            let flipped = storage.flip_bits(std::mem::take(&mut remains.bits), &|path| shared.may_corrupt(node, path));
            let words = flipped.map_err(|error| Stop::Error(machine_error(node, &error)))?.unwrap_or_else(|| {
                let words = format!("has no data in {CORRUPT_FILES}, so the fault corrupt flips no bit");
                print_note_once(CORRUPT_FILES, &format!("note: in seed {}, {} {words}\n", shared.seed, shared.name(node)));
                words
            });
            self.ctx.fact(NodeFact::Noted(words));
        }
        Ok(())
    }

    /// For the engine, `corrupt` has no effect on a disk without records, and those of the start-up do not reach the run.
    pub(super) fn expose_to_corruption(&mut self) {
        self.life.wanted_syncs.extend(self.state.foresight.has_corruptions().then_some(IDLE_SYNC));
    }

    pub(super) fn take_outside_paths(&mut self) {
        let Some(storage) = self.life.process.as_mut().and_then(|process| process.storage()) else { return };
        let paths = storage.take_outside_paths();
        self.note_outside_paths(paths);
    }

    pub(super) fn note_outside_paths(&mut self, paths: Vec<PathBuf>) {
        for path in paths {
            if self.state.outside_paths.iter().all(|(_, known)| !path.starts_with(known) && path.parent() != known.parent()) {
                self.state.outside_paths.push((self.ctx.node(), path));
            }
        }
    }
}
