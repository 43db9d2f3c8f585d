//! Connects a machine to the engine: its packets are messages, and its forced writes are those of the node's disk.

use super::Handler;
use crate::cluster::{Shared, State};
use crate::events::{NodeFact, Packet, Route};
use crate::logging::print_note_once;
use crate::roles::node_at;
use quorate_engine::NodeId;
use quorate_host::storage::FailedSync;
use quorate_host::{Lacking, Slice};
use std::rc::Rc;

impl Handler<'_, '_> {
    /// A machine that has not started yet loses the packet.
    pub(super) fn receive_from_network(&mut self, packet: Rc<quorate_host::Packet>) {
        if let Some(process) = &mut self.life.process {
            process.receive(Rc::unwrap_or_clone(packet));
            (self.life.has_work, self.life.last_input.0) = (true, self.now);
        }
    }

    /// Acts on the parts of a slice that are not output.
    pub(super) fn emit_events(&mut self, slice: &mut Slice) {
        for packet in slice.packets.drain(..) {
            let (to, message) = to_message(self.state, packet);
            self.send(to, message);
        }
        self.take_outside_paths();
        slice.notes.drain(..).for_each(|words| self.ctx.fact(NodeFact::Noted(words)));
        self.life.wanted_syncs.extend(slice.sync);
        for lacking in slice.lacking.drain(..) {
            tell_once(&lacking);
            self.life.lacking.push(lacking);
        }
    }

    /// Must be the last effect of a handler, because a full disk discards later ones.
    pub(super) fn start_sync(&mut self) {
        if !self.life.wanted_syncs.is_empty() {
            self.force_record();
        }
    }

    pub(super) fn force_record(&mut self) {
        self.life.open_syncs.push_back(std::mem::take(&mut self.life.wanted_syncs));
        self.ctx.append(());
        self.ctx.sync();
    }

    /// The disk completes forced writes in order, and refuses one at once.
    pub(super) fn finish_sync(&mut self, has_succeeded: bool) {
        let syncs = if has_succeeded { self.life.open_syncs.pop_front() } else { self.life.open_syncs.pop_back() };
        let Some(process) = &mut self.life.process else { return };
        syncs.into_iter().flatten().for_each(|sync| process.finish_sync(sync, has_succeeded));
        (self.life.has_work, self.life.last_input.0) = (true, self.now);
    }
}

/// The recipient of a packet, and the packet as a message of the engine.
pub(super) fn to_message(state: &mut State, packet: quorate_host::Packet) -> (NodeId, Packet) {
    let to = node_at(*packet.destination.ip());
    let message = Packet {
        kind: state.kinds.index_of(Some(packet.kind.name())),
        source: Rc::default(),
        body: Rc::default(),
        route: Route::ToPeer,
        header_bytes: if state.has_scenario_headers { 0 } else { packet.kind.header_size() },
        follows_probe: false,
        contents: Some(Rc::new(packet)),
    };
    (to, message)
}

/// In words that follow the node's name.
pub(super) fn describe_failed_sync(failure: FailedSync) -> &'static str {
    match failure {
        FailedSync::NoSpace => "fails to sync, because its disk is full",
        FailedSync::IoError => "fails to sync with EIO, and no later sync writes these changes",
        FailedSync::Lie => "is told that a sync has succeeded, although its disk has written nothing",
    }
}

pub(crate) fn describe_lacking(Lacking { program, call, error, advice, .. }: &Lacking) -> String {
    let program = crate::envelope::excerpt(program);
    format!("{program} made the system call {call}, which is not simulated and failed with {error}; if that matters, {advice}")
}

pub(crate) fn tell_once(lacking: &Lacking) {
    if !lacking.is_optional {
        // The advice is part of the evidence, and so of the digests of recorded runs.
        let remedy = if lacking.call.starts_with("inotify_") { "; portable = true simulates it" } else { "" };
        note_once(describe_lacking(lacking) + remedy);
    }
}

pub(crate) fn tell_of_made_up_answers(shared: &Shared) {
    for (call, answer) in &shared.observations.borrow().made_up {
        note_once(format!("the answer to the system call {call} is made up: it {answer}"));
    }
}

fn note_once(sentence: String) {
    print_note_once(&sentence, &format!("note: {sentence}\n"));
}
