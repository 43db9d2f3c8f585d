//! Calls that wait for one of several descriptors, or for a signal. The thread itself makes the call with a timeout of zero,
//! unless the descriptors are known to be quiet.

use libc::*;

use super::Answer;
use super::devices::readiness;
use crate::supervisor::Errno;
use crate::supervisor::abi::{SignalInfo, Unit};
use crate::supervisor::channels::Channels;
use crate::supervisor::node::Node;
use crate::supervisor::spawn::DESCRIPTORS_MAX;
use crate::supervisor::task::{Outcome, State, Wait};
use crate::supervisor::vdso::SCRATCH;

/// poll(2): a negative timeout is infinite.
fn milliseconds(argument: u64) -> Option<i64> {
    (argument as c_int >= 0).then(|| i64::from(argument as c_int) * 1_000_000)
}

/// Blocks, unless the call's temporary mask lets a pending signal through. Then the kernel returns from the call at once.
fn block(node: &mut Node, thread: usize, wait: Wait, timeout: Option<i64>) -> Answer {
    if node.temporary_mask(thread).is_some_and(|mask| node.interrupting_signal(thread, Some(mask)).is_some()) {
        return Ok(Outcome::Execute);
    }
    Ok(Outcome::Block(wait, timeout.map(|timeout| node.clock.after(timeout))))
}

fn channels(node: &mut Node, thread: usize, numbers: impl Iterator<Item = u64>) -> Wait {
    let mut channels = Channels::NONE;
    numbers.for_each(|number| channels |= node.descriptor(thread, number).map_or(Channels::ALL, |found| found.channels));
    Wait::Change(channels)
}

pub(super) fn poll(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [list, count, time, ..]) = node.call(thread);
    let timeout =
        if node.threads[thread].number() == SYS_poll { milliseconds(time) } else { tracee.read_timeout(time, Unit::Nanos)? };
    if timeout == Some(0) && node.sockets.by_inode.is_empty() {
        return Ok(Outcome::Execute);
    }
    match readiness::poll(node, thread, list, count)? {
        0 => {
            let entries = tracee.read_all::<pollfd>(list, count as u32 as usize)?;
            let wait = channels(node, thread, entries.iter().filter_map(|entry| u64::try_from(entry.fd).ok()));
            block(node, thread, wait, timeout)
        }
        ready => Ok(Outcome::Return(ready)),
    }
}

/// The address of each set that a `select` has, their size in words, and the unit of its timeout.
fn select_sets(node: &Node, thread: usize) -> (Vec<u64>, usize, Unit) {
    let (_, [count, read, write, except, ..]) = node.call(thread);
    let unit = if node.threads[thread].number() == SYS_select { Unit::Micros } else { Unit::Nanos };
    let words = u64::from(count as u32).min(DESCRIPTORS_MAX).div_ceil(64) as usize;
    ([read, write, except].into_iter().filter(|&set| set != 0).collect(), words, unit)
}

pub(super) fn select(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [.., time, _]) = node.call(thread);
    let (addresses, words, unit) = select_sets(node, thread);
    let timeout = tracee.read_timeout(time, unit)?;
    if timeout == Some(0) && matches!(node.threads[thread].state, State::Calling) && node.sockets.by_inode.is_empty() {
        return Ok(Outcome::Execute);
    }
    let sets = addresses.iter().map(|&set| tracee.read_all::<u64>(set, words)).collect::<Result<Vec<_>, _>>()?;
    let ready = readiness::select(node, thread, words)?;
    if ready > 0 {
        // select(2): Linux stores the time that is left.
        if let State::Blocked(_, Some(deadline)) = node.threads[thread].state {
            tracee.write_time(time, node.clock.left(deadline).max(0), unit)?;
        }
        return Ok(Outcome::Return(ready));
    }
    for (&address, set) in addresses.iter().zip(&sets) {
        tracee.write_all(address, set)?;
    }
    let members = (0..64 * words).filter(|number| sets.iter().any(|set| set[number / 64] >> (number % 64) & 1 == 1));
    let wait = channels(node, thread, members.map(|number| number as u64));
    block(node, thread, wait, timeout)
}

pub(super) fn time_out_select(node: &Node, thread: usize) -> i64 {
    let (tracee, [.., time, _]) = node.call(thread);
    let (addresses, words, unit) = select_sets(node, thread);
    let cleared = addresses.iter().try_for_each(|&set| tracee.write_all(set, &vec![0_u64; words]));
    let _ = tracee.write_time(time, 0, unit);
    cleared.map_or((-EFAULT).into(), |()| 0)
}

pub(super) fn epoll_wait(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [set, _, _, time, ..]) = node.call(thread);
    let precise = node.threads[thread].number() == SYS_epoll_pwait2;
    let timeout = if precise { tracee.read_timeout(time, Unit::Nanos)? } else { milliseconds(time) };
    if let Some(ready) = readiness::epoll(node, thread)? {
        return Ok(Outcome::Return(ready));
    }
    if timeout == Some(0) && !precise {
        return Ok(Outcome::Execute);
    }
    match readiness::real_epoll(node, thread)? {
        0 => {
            let wait = channels(node, thread, [set].into_iter());
            block(node, thread, wait, timeout)
        }
        ready => Ok(Outcome::Return(ready)),
    }
}

pub(super) fn suspend(node: &mut Node, thread: usize) -> Answer {
    block(node, thread, Wait::Sleep, None)
}

pub(super) fn wait_for_signal(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [set, info, time, set_size, ..]) = node.call(thread);
    let timeout = tracee.read_timeout(time, Unit::Nanos)?;
    tracee.write_time(SCRATCH, 0, Unit::Nanos)?;
    let received = SCRATCH + size_of::<timespec>() as u64;
    match node.inject(thread, SYS_rt_sigtimedwait, &[set, received, SCRATCH, set_size]) {
        Err(Errno(EAGAIN)) => block(node, thread, Wait::Change(Channels::SIGNALS), timeout),
        Err(error) => Err(error),
        Ok(signal) => {
            tracee.write(info, node.disguise(thread, tracee.read::<SignalInfo>(received)?))?;
            Ok(Outcome::Return(signal))
        }
    }
}
