//! Futexes, which live entirely in the supervisor.

use libc::*;
use quorate_collections::CompactSort;

use super::{Answer, SUCCESS};
use crate::supervisor::Errno;
use crate::supervisor::abi::Unit;
use crate::supervisor::clock::{Base, Deadline};
use crate::supervisor::mappings::mappings;
use crate::supervisor::node::Node;
use crate::supervisor::task::{FutexKey, Id, Outcome, State, Wait};

const ANY: u32 = FUTEX_BITSET_MATCH_ANY as u32;

/// futex(2): a wait is EAGAIN unless the word has the expected value. Only FUTEX_WAIT has a relative timeout.
pub(super) fn futex(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [address, operation, value, timeout, other_address, third]) = node.call(thread);
    let (operation, value, third) = (operation as c_int, value as u32, third as u32);
    let private = operation & FUTEX_PRIVATE_FLAG != 0;
    let key = key_of(node, thread, address, private);
    let time = || tracee.read_timeout(timeout, Unit::Nanos);
    let expect = |expected: u32| if tracee.read::<u32>(address)? == expected { Ok(()) } else { Err(Errno(EAGAIN)) };
    match operation & !(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME) {
        FUTEX_WAIT => {
            let deadline = time()?.map(|duration| node.clock.after(duration));
            expect(value)?;
            enqueue(node, key, ANY, deadline)
        }
        FUTEX_WAIT_BITSET => {
            let base = if operation & FUTEX_CLOCK_REALTIME == 0 { Base::Monotonic } else { Base::Wall };
            let deadline = time()?.map(|at| Deadline { base, at });
            expect(value)?;
            enqueue(node, key, third, deadline)
        }
        command @ (FUTEX_WAKE | FUTEX_WAKE_BITSET) => {
            let woken = wake(node, key, if command == FUTEX_WAKE { ANY } else { third }, value.max(1));
            if woken > 0 {
                node.threads[thread].spins = 0;
            }
            Ok(Outcome::Return(woken))
        }
        command @ (FUTEX_REQUEUE | FUTEX_CMP_REQUEUE) => {
            if command == FUTEX_CMP_REQUEUE {
                expect(third)?;
            }
            let target = key_of(node, thread, other_address, private);
            let woken = wake(node, key, ANY, value);
            let moved = waiters(node, key, ANY, timeout as u32);
            for &waiter in &moved {
                if let State::Blocked(Wait::Futex { key, .. }, _) = &mut node.threads[waiter].state {
                    *key = target;
                }
            }
            Ok(Outcome::Return(woken + moved.len() as i64))
        }
        FUTEX_LOCK_PI => {
            let word = tracee.read::<u32>(address)?;
            if word & FUTEX_TID_MASK == 0 {
                return tracee.write(address, node.threads[thread].id).and(SUCCESS);
            }
            tracee.write(address, word | FUTEX_WAITERS)?;
            enqueue(node, key, ANY, time()?.map(|at| Deadline { base: Base::Wall, at }))
        }
        FUTEX_UNLOCK_PI => {
            let heir = waiters(node, key, ANY, 1).first().map(|&heir| node.threads[heir].id as u32 | FUTEX_WAITERS);
            tracee.write(address, heir.unwrap_or(0))?;
            wake(node, key, ANY, 1);
            SUCCESS
        }
        command => Err(node.unsupported(format!("uses futex operation {command}"))),
    }
}

/// Processes may map shared memory at different addresses, so a futex there is named by its place in the file.
fn key_of(node: &Node, thread: usize, address: u64, private: bool) -> FutexKey {
    let caller = &node.threads[thread];
    // `pthread_join` does not mark its futex as private, and reading the map is slow.
    let private = private || node.threads.iter().any(|other| other.process == caller.process && other.clear_address == address);
    let shared = || mappings(caller.tracee).into_iter().find(|mapping| mapping.shared && mapping.contains(address));
    match if private { None } else { shared() } {
        Some(mapping) => FutexKey::Shared { inode: mapping.inode, offset: mapping.offset + address - mapping.start },
        None => FutexKey::Private { process: caller.process, address },
    }
}

fn enqueue(node: &mut Node, key: FutexKey, bits: u32, deadline: Option<Deadline>) -> Answer {
    node.tickets += 1;
    Ok(Outcome::Block(Wait::Futex { key, bits, ticket: node.tickets }, deadline))
}

/// The threads that have waited longest.
fn waiters(node: &Node, wanted: FutexKey, wanted_bits: u32, count: u32) -> Vec<usize> {
    let ticket = |index: usize| match node.threads[index].state {
        State::Blocked(Wait::Futex { key, bits, ticket }, _) if key == wanted && bits & wanted_bits != 0 => Some((ticket, index)),
        _ => None,
    };
    let mut waiters: Vec<_> = (0..node.threads.len()).filter_map(ticket).collect();
    waiters.compact_sort();
    waiters.into_iter().take(count as usize).map(|(_, index)| index).collect()
}

fn wake(node: &mut Node, key: FutexKey, bits: u32, count: u32) -> i64 {
    let woken = waiters(node, key, bits, count);
    woken.iter().for_each(|&waiter| node.threads[waiter].state = State::Returning(0));
    woken.len() as i64
}

impl Node {
    /// Wakes whoever waits for the end of a thread.
    pub(in crate::supervisor) fn wake_joiner(&mut self, process: Id, address: u64) {
        wake(self, FutexKey::Private { process, address }, ANY, 1);
    }
}
