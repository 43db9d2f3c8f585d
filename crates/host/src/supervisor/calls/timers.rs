//! Interval timers, POSIX timers and timerfds. A timerfd is really an eventfd, to which the supervisor adds the expirations.

use std::mem::offset_of;

use libc::*;

use super::{Answer, SUCCESS};
use crate::supervisor::Errno;
use crate::supervisor::abi::{LAST_SIGNAL, SignalInfo, Unit};
use crate::supervisor::channels::Channels;
use crate::supervisor::clock::{Base, Deadline, SECOND};
use crate::supervisor::node::Node;
use crate::supervisor::task::{Id, Outcome, State, Wait};
use crate::supervisor::tracee::Tracee;
use crate::supervisor::vdso::SCRATCH;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Name {
    Interval(c_int),
    Posix(i32),
    Descriptor(u32),
}

#[derive(Clone, Copy)]
pub(in crate::supervisor) struct Timer {
    name: Name,
    base: Base,
    pub(in crate::supervisor) deadline: Option<Deadline>,
    interval: i64,
    overruns: i64,
    /// Whether it has expired since a call last set it.
    has_expired: bool,
    /// 0 for none.
    signal: c_int,
    value: u64,
    thread: Option<Id>,
}

impl Timer {
    fn new(name: Name, base: Base, signal: c_int) -> Timer {
        Timer { name, base, deadline: None, interval: 0, overruns: 0, has_expired: false, signal, value: 0, thread: None }
    }

    pub(in crate::supervisor) fn survives_exec(&self) -> bool {
        matches!(self.name, Name::Interval(_))
    }

    pub(super) fn descriptor(&self) -> Option<u32> {
        if let Name::Descriptor(number) = self.name { Some(number) } else { None }
    }
}

fn find(node: &mut Node, thread: usize, name: Name) -> Result<&mut Timer, Errno> {
    node.task(thread).timers.iter_mut().find(|timer| timer.name == name).ok_or(Errno(EINVAL))
}

fn named_by_call(node: &Node, thread: usize) -> Name {
    let (_, [first, ..]) = node.call(thread);
    match node.threads[thread].number() {
        SYS_timerfd_settime | SYS_timerfd_gettime => Name::Descriptor(first as u32),
        _ => Name::Posix(first as i32),
    }
}

/// The interval and the time left.
fn setting(node: &mut Node, thread: usize, name: Name) -> Result<[i64; 2], Errno> {
    let timer = *find(node, thread, name)?;
    Ok([timer.interval, timer.deadline.map_or(0, |deadline| node.clock.left(deadline).max(1))])
}

/// Reads an `itimerspec` or an `itimerval`.
fn read_setting(tracee: Tracee, address: u64, unit: Unit) -> Result<[i64; 2], Errno> {
    Ok([tracee.read_time(address, unit)?, tracee.read_time(address.wrapping_add(offset_of!(itimerspec, it_value) as u64), unit)?])
}

fn write_setting(tracee: Tracee, address: u64, [interval, left]: [i64; 2], unit: Unit) -> Answer {
    tracee.write(address, itimerspec { it_interval: unit.encode(interval), it_value: unit.encode(left) }).and(SUCCESS)
}

/// Returns the previous setting.
fn arm(node: &mut Node, thread: usize, name: Name, [interval, time]: [i64; 2], absolute: bool) -> Result<[i64; 2], Errno> {
    let previous = setting(node, thread, name)?;
    let base = find(node, thread, name)?.base;
    let deadline = match base {
        _ if absolute => Deadline { base, at: time },
        Base::Busy => Deadline { base, at: node.clock.read(base).saturating_add(time) },
        Base::Wall | Base::Monotonic => node.clock.after(time),
    };
    let timer = find(node, thread, name)?;
    (timer.interval, timer.deadline) = (interval, (time != 0).then_some(deadline));
    Ok(previous)
}

pub(super) fn interval_timer(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [first, second, third, ..]) = node.call(thread);
    let call = node.threads[thread].number();
    let which = if call == SYS_alarm { ITIMER_REAL } else { first as c_int };
    let name = Name::Interval(which);
    if find(node, thread, name).is_err() {
        node.task(thread).timers.push(match which {
            ITIMER_REAL => Timer::new(name, Base::Monotonic, SIGALRM),
            ITIMER_VIRTUAL => Timer::new(name, Base::Busy, SIGVTALRM),
            ITIMER_PROF => Timer::new(name, Base::Busy, SIGPROF),
            _ => return Err(Errno(EINVAL)),
        });
    }
    match call {
        SYS_alarm => {
            let [_, left] = arm(node, thread, name, [0, i64::from(first as u32) * SECOND], false)?;
            Ok(Outcome::Return(((left + SECOND / 2) / SECOND).max(left.signum())))
        }
        SYS_getitimer => write_setting(tracee, second, setting(node, thread, name)?, Unit::Micros),
        _ => {
            // setitimer(2): Linux takes a null pointer as zeros, which disarm the timer.
            let new = if second == 0 { [0, 0] } else { read_setting(tracee, second, Unit::Micros)? };
            write_setting(tracee, third, arm(node, thread, name, new, false)?, Unit::Micros)
        }
    }
}

pub(super) fn create(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [clock, second, id_address, ..]) = node.call(thread);
    let base = Base::of(clock)?;
    if node.threads[thread].number() == SYS_timerfd_create {
        let number = node.inject(thread, SYS_eventfd2, &[0, second])?;
        node.task(thread).timers.push(Timer::new(Name::Descriptor(number as u32), base, 0));
        return Ok(Outcome::Return(number));
    }
    let id = (0..i32::MAX).find(|&id| find(node, thread, Name::Posix(id)).is_err()).ok_or(Errno(EAGAIN))?;
    // timer_create(2): without a `sigevent`, the timer sends SIGALRM with its id.
    let mut timer = Timer { value: id as u64, ..Timer::new(Name::Posix(id), base, SIGALRM) };
    if second != 0 {
        let event = tracee.read_head::<sigevent>(second, offset_of!(sigevent, sigev_notify_thread_id) + size_of::<Id>())?;
        if event.sigev_notify != SIGEV_NONE && !(1..=LAST_SIGNAL).contains(&event.sigev_signo) {
            return Err(Errno(EINVAL));
        }
        timer.value = event.sigev_value.sival_ptr as u64;
        timer.signal = if event.sigev_notify == SIGEV_NONE { 0 } else { event.sigev_signo };
        timer.thread = (event.sigev_notify == SIGEV_THREAD_ID).then_some(event.sigev_notify_thread_id);
    }
    tracee.write(id_address, id)?;
    node.task(thread).timers.push(timer);
    SUCCESS
}

pub(super) fn set(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [_, flags, new, old, ..]) = node.call(thread);
    let name = named_by_call(node, thread);
    let previous = arm(node, thread, name, read_setting(tracee, new, Unit::Nanos)?, flags as c_int & TIMER_ABSTIME != 0)?;
    if let Name::Descriptor(number) = name
        && std::mem::take(&mut find(node, thread, name)?.has_expired)
    {
        // timerfd_create(2): setting the timer discards the expirations that nobody has read.
        tracee.write(SCRATCH, pollfd { fd: number as c_int, events: POLLIN, revents: 0 })?;
        if node.inject(thread, SYS_poll, &[SCRATCH, 1, 0])? == 1 {
            node.inject(thread, SYS_read, &[number.into(), SCRATCH, size_of::<eventfd_t>() as u64])?;
        }
    }
    write_setting(tracee, old, previous, Unit::Nanos)
}

pub(super) fn query(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [_, address, ..]) = node.call(thread);
    let name = named_by_call(node, thread);
    let overruns = find(node, thread, name)?.overruns;
    match node.threads[thread].number() {
        SYS_timer_getoverrun => Ok(Outcome::Return(overruns.min(i32::MAX.into()))),
        SYS_timer_delete => {
            node.task(thread).timers.retain(|timer| timer.name != name);
            SUCCESS
        }
        _ => write_setting(tracee, address, setting(node, thread, name)?, Unit::Nanos),
    }
}

impl Node {
    pub(in crate::supervisor) fn fire_timers(&mut self) {
        let mut fired = Vec::new();
        for (&process, task) in &mut self.tasks {
            for timer in &mut task.timers {
                let Some(deadline) = timer.deadline.filter(|&deadline| self.clock.left(deadline) <= 0) else { continue };
                timer.overruns = (-self.clock.left(deadline)).checked_div(timer.interval).unwrap_or(0);
                let at = deadline.at.saturating_add(timer.interval.saturating_mul(timer.overruns + 1));
                timer.deadline = (timer.interval > 0).then_some(Deadline { at, ..deadline });
                timer.has_expired = true;
                fired.push((process, *timer));
            }
        }
        for (process, timer) in fired {
            match timer.name {
                Name::Interval(_) => self.send(process, None, SignalInfo::new(timer.signal, SI_KERNEL, 0, 0)),
                Name::Posix(id) => self.send(process, timer.thread, SignalInfo::new(timer.signal, SI_TIMER, id, timer.value)),
                // This fails only if the process is dying.
                Name::Descriptor(number) => _ = self.add_expirations(process, number, timer.overruns + 1),
            }
        }
    }

    fn add_expirations(&mut self, process: Id, number: u32, count: i64) -> Result<i64, Errno> {
        let free = |state| !matches!(state, State::Blocked(Wait::Vfork(_), _));
        let thread = self.threads.iter().position(|thread| thread.process == process && free(thread.state));
        let thread = thread.ok_or(Errno(ESRCH))?;
        self.threads[thread].tracee.write(SCRATCH, count)?;
        let channels = self.descriptor(thread, number.into()).map_or(Channels::ALL, |descriptor| descriptor.channels);
        self.changed |= channels;
        self.inject(thread, SYS_write, &[number.into(), SCRATCH, size_of::<eventfd_t>() as u64])
    }
}
