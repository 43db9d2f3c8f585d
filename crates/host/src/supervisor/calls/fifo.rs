//! Opening a named pipe, which waits until the other end is open. fifo(7): without blocking, a writer gets ENXIO instead.

use libc::*;

use super::{Answer, wait_for_change};
use crate::supervisor::Errno;
use crate::supervisor::channels::Channels;
use crate::supervisor::node::Node;
use crate::supervisor::task::Outcome;
use crate::supervisor::vdso::SCRATCH;

pub(super) fn open(node: &mut Node, thread: usize, [folder, path]: [u64; 2], flags: c_int) -> Answer {
    let tracee = node.threads[thread].tracee;
    let number = match node.threads[thread].opening.take() {
        Some(number) => number,
        None => {
            let opened = node.inject(thread, SYS_openat, &[folder, path, (flags | O_NONBLOCK) as u64, 0]);
            if opened == Err(Errno(ENXIO)) && flags & O_NONBLOCK == 0 {
                return wait_for_change(Channels::FIFOS);
            }
            node.changed |= Channels::FIFOS;
            opened? as u64
        }
    };
    if flags & (O_ACCMODE | O_NONBLOCK | O_PATH) == O_RDONLY {
        // A writer has left data or has hung up, or it makes a read of the empty pipe wait.
        tracee.write(SCRATCH, pollfd { fd: number as c_int, events: POLLIN, revents: 0 })?;
        if node.inject(thread, SYS_poll, &[SCRATCH, 1, 0])? == 0 && node.inject(thread, SYS_read, &[number, SCRATCH, 1]) == Ok(0)
        {
            node.threads[thread].opening = Some(number);
            return wait_for_change(Channels::FIFOS);
        }
    }
    if flags & O_PATH == 0 {
        node.inject(thread, SYS_fcntl, &[number, F_SETFL as u64, flags as u64])?;
    }
    Ok(Outcome::Return(number as i64))
}
