//! Reading clocks and sleeping.

use libc::*;

use super::{Answer, SUCCESS};
use crate::supervisor::Errno;
use crate::supervisor::abi::{Unit, zeroed};
use crate::supervisor::clock::{Base, Deadline, SECOND};
use crate::supervisor::node::Node;
use crate::supervisor::task::{Outcome, Wait};

pub(super) const JIFFY_NS: i64 = 10_000_000;
const YIELD_NS: u64 = 3_000;

pub(super) fn read(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [first, second, ..]) = node.call(thread);
    let (wall, busy) = (node.clock.read(Base::Wall), node.clock.read(Base::Busy));
    match node.threads[thread].number() {
        SYS_clock_gettime => tracee.write_time(second, node.clock.read(Base::of(first)?), Unit::Nanos).and(SUCCESS),
        SYS_clock_getres => Base::of(first).and_then(|_| tracee.write_time(second, 1, Unit::Nanos)).and(SUCCESS),
        SYS_gettimeofday => tracee.write_time(first, wall, Unit::Micros).and(tracee.write(second, 0_u64)).and(SUCCESS),
        SYS_time => tracee.write(first, wall / SECOND).map(|()| Outcome::Return(wall / SECOND)),
        SYS_times => {
            tracee.write(first, tms { tms_utime: busy / JIFFY_NS, ..zeroed() })?;
            Ok(Outcome::Return(node.clock.read(Base::Monotonic) / JIFFY_NS))
        }
        _ => {
            let mut usage = zeroed::<rusage>();
            let time = Unit::Micros.encode(if first as c_int == RUSAGE_CHILDREN { 0 } else { busy });
            usage.ru_utime = timeval { tv_sec: time.tv_sec, tv_usec: time.tv_nsec };
            tracee.write(second, usage).and(SUCCESS)
        }
    }
}

pub(super) fn sleep(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [first, flags, third, ..]) = node.call(thread);
    let (base, absolute, time) = match node.threads[thread].number() {
        SYS_nanosleep => (Base::Monotonic, false, first),
        _ => (Base::of(first)?, flags as c_int & TIMER_ABSTIME != 0, third),
    };
    if base == Base::Busy {
        return Err(Errno(EINVAL));
    }
    let time = tracee.read_time(time, Unit::Nanos)?;
    let deadline = if absolute { Deadline { base, at: time } } else { node.clock.after(time) };
    Ok(Outcome::Block(Wait::Sleep, Some(deadline)))
}

pub(super) fn give_way(node: &mut Node, thread: usize) -> Answer {
    node.threads[thread].stalled_until = node.clock.now + YIELD_NS;
    SUCCESS
}

/// Without a machine, a crash loses no write, so the real disk is left alone.
pub(super) fn sync(node: &mut Node, thread: usize) -> Answer {
    let (_, [number, ..]) = node.call(thread);
    if !matches!(node.threads[thread].number(), SYS_sync | SYS_msync) {
        node.descriptor(thread, number)?;
    }
    let duration = node.scheduler.sync_ns();
    Ok(Outcome::Block(Wait::Disk, Some(node.clock.after(duration))))
}
