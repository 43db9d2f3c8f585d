//! Remembers which real descriptors the kernel has found not ready. Asking it costs a stop, and the answer stays the same until one of
//! the descriptor's channels changes.

use libc::{c_int, c_short};

use super::channels::Channels;
use super::descriptors::Kind;
use super::node::Node;
use super::task::Id;

/// Beyond this, searching the list would cost more than a stop.
const COUNT_MAX: usize = 256;

pub(super) struct Quiet {
    process: Id,
    number: c_int,
    /// The events of poll(2) that it does not have.
    events: c_short,
    pub(super) channels: Channels,
}

impl Node {
    pub(super) fn is_quiet(&self, thread: usize, number: c_int, events: c_short) -> bool {
        let process = self.threads[thread].process;
        let covers = |quiet: &Quiet| (quiet.process, quiet.number) == (process, number) && events & !quiet.events == 0;
        // Through a named socket, other programs can reach descriptors without this node's knowledge.
        !self.sockets.uses_names && self.quiet.iter().any(|quiet| covers(quiet) && !self.changed.concerns(quiet.channels))
    }

    /// The kernel has just reported none of the events, no error and no hang-up.
    pub(super) fn note_quiet(&mut self, thread: usize, number: c_int, events: c_short) {
        // Inspecting a pipe gives it an inode number, which the program can see, so this uses only known descriptors.
        let Some(&descriptor) = self.task(thread).descriptors.get(&number) else { return };
        let is_followed = matches!(descriptor.kind, Kind::Standard(_) | Kind::Socket | Kind::Channel)
            && !descriptor.channels.meets(Channels::SIGNALS.with(Channels::FIFOS));
        if is_followed && !self.sockets.uses_names && self.quiet.len() < COUNT_MAX && !self.is_quiet(thread, number, events) {
            let (process, channels) = (self.threads[thread].process, descriptor.channels.without(Channels::NETWORK));
            self.quiet.push(Quiet { process, number, events, channels });
        }
    }
}
