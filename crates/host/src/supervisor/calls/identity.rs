//! Calls that take or return the ids of threads, processes and process groups.

use libc::*;

use super::{Answer, SUCCESS, wait_for_change};
use crate::supervisor::abi::{LAST_SIGNAL, SignalInfo, from_bytes, to_bytes, zeroed};
use crate::supervisor::channels::Channels;
use crate::supervisor::node::Node;
use crate::supervisor::task::{Id, Outcome, Task, Thread, Wait};
use crate::supervisor::vdso::SCRATCH;
use crate::supervisor::{Errno, job_control};

/// The status for which `WIFCONTINUED` holds.
const STATUS_CONTINUED: c_int = 0xffff;

/// The bytes of a `siginfo_t` that `waitid` fills. They end with `si_status`.
type WaitInfo = [u8; std::mem::offset_of!(SignalInfo, value) + size_of::<c_int>()];

pub(super) fn own_id(node: &mut Node, thread: usize) -> Answer {
    let (_, [address, ..]) = node.call(thread);
    let id = match node.threads[thread].number() {
        SYS_getpid => node.threads[thread].process,
        SYS_getppid => node.task(thread).parent,
        SYS_set_tid_address => {
            node.inject(thread, SYS_set_tid_address, &[address])?;
            node.threads[thread].clear_address = address;
            node.threads[thread].id
        }
        _ => node.threads[thread].id,
    };
    Ok(Outcome::Return(id.into()))
}

pub(super) fn group(node: &mut Node, thread: usize) -> Answer {
    let (_, [first, second, ..]) = node.call(thread);
    let call = node.threads[thread].number();
    let own = matches!(call, SYS_getpgrp | SYS_setsid) || first as Id == 0;
    let process = if own { node.threads[thread].process } else { first as Id };
    let task = node.tasks.get_mut(&process).ok_or(Errno(ESRCH))?;
    match call {
        SYS_setpgid => {
            task.group = if second as Id == 0 { process } else { second as Id };
            return SUCCESS;
        }
        SYS_setsid => task.group = process,
        _ => {}
    }
    Ok(Outcome::Return(task.group.into()))
}

pub(super) fn limit(node: &mut Node, thread: usize) -> Answer {
    let (_, [process, resource, new, old, ..]) = node.call(thread);
    if process as Id == 0 {
        return Ok(Outcome::Execute);
    }
    let pid = node.tasks.get(&(process as Id)).ok_or(Errno(ESRCH))?.pid;
    node.inject(thread, SYS_prlimit64, &[pid as u64, resource, new, old]).map(Outcome::Return)
}

pub(super) fn exit(node: &mut Node, thread: usize) -> Answer {
    let Thread { id, process, tracee, clear_address, .. } = node.threads[thread];
    if id != process || node.threads.iter().all(|other| other.process != process || other.id == id) {
        return Ok(Outcome::Execute);
    }
    let _ = tracee.write(clear_address, 0_u32);
    node.wake_joiner(process, clear_address);
    Ok(Outcome::Block(Wait::Siblings, None))
}

/// Whether the first argument of kill(2) or wait4(2) selects a process.
fn selects(selector: Id, own_group: Id, id: Id, task: &Task) -> bool {
    match selector {
        -1 => true,
        0 => task.group == own_group,
        ..-1 => task.group == selector.wrapping_neg(),
        1.. => id == selector,
    }
}

pub(super) fn kill(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [first, second, third, fourth, ..]) = node.call(thread);
    let (call, sender) = (node.threads[thread].number(), node.threads[thread].process);
    let (target, signal, given) = match call {
        SYS_tgkill | SYS_rt_tgsigqueueinfo => (second as Id, third as c_int, fourth),
        _ => (first as Id, second as c_int, third),
    };
    if !(0..=LAST_SIGNAL).contains(&signal) {
        return Err(Errno(EINVAL));
    }
    let mut info = match call {
        SYS_kill => SignalInfo::new(signal, SI_USER, sender, 0),
        SYS_tkill | SYS_tgkill => SignalInfo::new(signal, SI_TKILL, sender, 0),
        _ => tracee.read::<SignalInfo>(given)?,
    };
    info.signal = signal;
    let own_group = node.task(thread).group;
    let targets: Vec<(Id, Option<Id>)> = if matches!(call, SYS_kill | SYS_rt_sigqueueinfo) {
        let selected = node.tasks.iter().filter(|&(&id, task)| selects(target, own_group, id, task));
        // kill(2): on Linux, -1 spares the caller.
        selected.map(|(&id, _)| (id, None)).filter(|&(id, _)| target != -1 || id != sender).collect()
    } else {
        node.threads.iter().filter(|other| other.id == target).map(|other| (other.process, Some(target))).collect()
    };
    targets.iter().for_each(|&(process, thread)| node.send(process, thread, info));
    if targets.is_empty() { Err(Errno(ESRCH)) } else { SUCCESS }
}

pub(super) fn wait(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [first, second, third, fourth, fifth, _]) = node.call(thread);
    let by_id = node.threads[thread].number() == SYS_waitid;
    let (selector, options, usage) = match first as idtype_t {
        _ if !by_id => (first as Id, third, fourth),
        P_ALL => (-1, fourth, fifth),
        P_PID => (second as Id, fourth, fifth),
        P_PGID => ((second as Id).wrapping_neg(), fourth, fifth),
        _ => return Err(Errno(EINVAL)),
    };
    let (parent, own_group) = (node.threads[thread].process, node.task(thread).group);
    let is_wanted = |signal: &c_int| options as c_int & if *signal == SIGCONT { WCONTINUED } else { WSTOPPED } != 0;
    loop {
        let children =
            || node.tasks.iter().filter(|&(&id, task)| task.parent == parent && selects(selector, own_group, id, task));
        let Some((&id, &Task { pid, .. })) = children().find(|(_, task)| task.zombie) else {
            if let Some((id, signal)) = children().find_map(|(&id, task)| Some((id, task.unreported.filter(is_wanted)?))) {
                tracee.write(usage, zeroed::<rusage>())?;
                node.tasks.entry(id).and_modify(|task| task.unreported = (options as c_int & WNOWAIT != 0).then_some(signal));
                return match by_id {
                    true => tracee.write(third, job_control::child_info(id, signal)).and(SUCCESS),
                    false => {
                        let status = if signal == SIGCONT { STATUS_CONTINUED } else { W_STOPCODE(signal) };
                        tracee.write(second, status).map(|()| Outcome::Return(id.into()))
                    }
                };
            }
            return match children().next() {
                None => Err(Errno(ECHILD)),
                Some(_) if options as c_int & WNOHANG == 0 => wait_for_change(Channels::CHILDREN),
                // waitid(2): zeros say that no child has changed its state.
                Some(_) if by_id => tracee.write(third, zeroed::<WaitInfo>()).and(SUCCESS),
                Some(_) => SUCCESS,
            };
        };
        let options = options | WNOHANG as u64;
        let result = if by_id {
            node.inject(thread, SYS_waitid, &[P_PID.into(), pid as u64, SCRATCH, options]).and_then(|_| {
                let mut info = tracee.read::<SignalInfo>(SCRATCH)?;
                (info.padding, info.sender) = (0, id);
                tracee.write::<WaitInfo>(third, from_bytes(to_bytes(&[info]))).map(|()| 0)
            })
        } else {
            node.inject(thread, SYS_wait4, &[pid as u64, second, options]).map(|_| id)
        };
        // wait(2): ECHILD means that the parent ignores SIGCHLD, so the kernel has reaped the child.
        if result == Err(Errno(ECHILD)) || result.is_ok() && options as c_int & WNOWAIT == 0 {
            node.tasks.remove(&id);
        }
        if result != Err(Errno(ECHILD)) {
            tracee.write(usage, zeroed::<rusage>())?;
            return result.map(|result| Outcome::Return(result.into()));
        }
    }
}
