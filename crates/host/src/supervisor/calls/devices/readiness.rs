//! Adds simulated sockets to what the kernel reports about real descriptors. Nothing here waits.

use libc::*;
use quorate_collections::CompactSort;

use crate::supervisor::Errno;
use crate::supervisor::abi::Unit;
use crate::supervisor::calls::{Answer, SUCCESS};
use crate::supervisor::channels::Channels;
use crate::supervisor::descriptors::Kind;
use crate::supervisor::node::Node;
use crate::supervisor::sockets::Interest;
use crate::supervisor::task::Outcome;
use crate::supervisor::vdso::SCRATCH;

/// The events of `poll` and epoll have the same bits.
fn with_synonyms(events: c_short) -> c_short {
    events | if events & POLLIN == 0 { 0 } else { POLLRDNORM } | if events & POLLOUT == 0 { 0 } else { POLLWRNORM }
}

/// `None` unless the descriptor is a simulated socket.
fn readiness(node: &mut Node, thread: usize, number: c_int) -> Option<c_short> {
    let Kind::Network(socket) = node.descriptor(thread, u64::try_from(number).ok()?).ok()?.kind else { return None };
    Some(with_synonyms(node.devices.as_ref()?.network.borrow_mut().readiness(socket)))
}

/// poll(2): the kernel skips negative descriptors, and reports errors and hang-ups even if nobody asks for them.
pub(in crate::supervisor::calls) fn poll(node: &mut Node, thread: usize, list: u64, count: u64) -> Result<i64, Errno> {
    if node.sockets.by_inode.is_empty() || count as u32 > u16::MAX.into() {
        return node.inject(thread, SYS_poll, &[list, count, 0]);
    }
    let tracee = node.threads[thread].tracee;
    let mut entries = tracee.read_all::<pollfd>(list, count as u32 as usize)?;
    let simulated: Vec<_> = entries.iter().map(|entry| readiness(node, thread, entry.fd)).collect();
    let hide = |(entry, events): (&pollfd, &Option<_>)| pollfd { fd: events.map_or(entry.fd, |_| -1), revents: 0, ..*entry };
    let mut real: Vec<pollfd> = entries.iter().zip(&simulated).map(hide).collect();
    if real.iter().any(|entry| entry.fd >= 0 && !node.is_quiet(thread, entry.fd, entry.events)) {
        tracee.write_all(list, &real)?;
        node.inject(thread, SYS_poll, &[list, count, 0]).or_else(|error| tracee.write_all(list, &entries).and(Err(error)))?;
        tracee.read_into(list, &mut real)?;
        real.iter().filter(|entry| entry.revents == 0).for_each(|entry| node.note_quiet(thread, entry.fd, entry.events));
    }
    for ((entry, simulated), real) in entries.iter_mut().zip(simulated).zip(real) {
        entry.revents = simulated.map_or(real.revents, |events| events & (entry.events | POLLERR | POLLHUP));
    }
    tracee.write_all(list, &entries)?;
    Ok(entries.iter().filter(|entry| entry.revents != 0).count() as i64)
}

/// `words` is the size of the sets. select(2) lists the events of `poll` that count for each set.
pub(in crate::supervisor::calls) fn select(node: &mut Node, thread: usize, words: usize) -> Result<i64, Errno> {
    let (tracee, [count, read, write, except, ..]) = node.call(thread);
    let (mut ready_bits, mut real_members) = (Vec::new(), Vec::new());
    let sets = [(read, POLLIN | POLLHUP | POLLERR), (write, POLLOUT | POLLERR), (except, POLLPRI)];
    let has_simulated = !node.sockets.by_inode.is_empty();
    let sets = sets.into_iter().filter(|&(address, _)| address != 0 && has_simulated);
    for (address, wanted) in sets.clone() {
        let mut set = tracee.read_all::<u64>(address, words)?;
        for number in 0..(64 * words).min(count as u32 as usize) {
            let (word, bit) = (number / 64, 1_u64 << (number % 64));
            match (set[word] & bit != 0).then(|| readiness(node, thread, number as c_int)) {
                Some(Some(events)) => {
                    set[word] &= !bit;
                    ready_bits.extend((events & wanted != 0).then_some((address + 8 * word as u64, bit)));
                }
                Some(None) => real_members.push((number as c_int, wanted)),
                None => {}
            }
        }
        tracee.write_all(address, &set)?;
    }
    let is_covered = has_simulated && count as u32 as usize <= 64 * words;
    let real = if is_covered && real_members.iter().all(|&(number, wanted)| node.is_quiet(thread, number, wanted)) {
        sets.clone().try_for_each(|(address, _)| tracee.write_all(address, &vec![0_u64; words]))?;
        0
    } else {
        tracee.write_time(SCRATCH, 0, Unit::Micros)?;
        node.inject(thread, SYS_select, &[count, read, write, except, SCRATCH])?
    };
    for (number, wanted) in real_members.into_iter().filter(|&(_, wanted)| real == 0 && wanted & POLLHUP != 0) {
        node.note_quiet(thread, number, wanted);
    }
    ready_bits.iter().try_for_each(|&(address, bit)| tracee.write(address, tracee.read::<u64>(address)? | bit))?;
    Ok(real + ready_bits.len() as i64)
}

/// Handles `epoll_ctl` if `number` is a simulated socket.
pub(super) fn control(node: &mut Node, thread: usize, number: u64) -> Option<Answer> {
    let Kind::Network(socket) = node.descriptor(thread, number).ok()?.kind else { return None };
    let (tracee, [set, operation, _, address, ..]) = node.call(thread);
    let mut change = || {
        if operation as c_int == EPOLL_CTL_ADD {
            let epoll_event { events, u64: data } = tracee.read(address)?;
            node.tickets += 1;
            let key = node.tickets;
            // epoll_ctl(2): adding a member again is EEXIST. The kernel finds that out from the placeholder.
            tracee.write(SCRATCH, epoll_event { events: 0, u64: key })?;
            node.inject(thread, SYS_epoll_ctl, &[set, operation, number, SCRATCH])?;
            let interest = Interest { socket, number: number as i32, events, data, reported_edges: 0, turn: key };
            node.sockets.interests.insert(key, interest);
            node.note_simulated_member();
            return SUCCESS;
        }
        let (keys, interests) = (node.interests(thread, set as i32), &mut node.sockets.interests);
        let is_meant = |key: &u64| (interests[key].socket, interests[key].number) == (socket, number as i32);
        // epoll_ctl(2): only a member can be changed or removed. epoll(7): a duplicate descriptor is another member.
        let key = keys.into_iter().find(is_meant).ok_or(Errno(ENOENT))?;
        if operation as c_int == EPOLL_CTL_DEL {
            interests.remove(&key);
            return Ok(Outcome::Execute);
        }
        // epoll_ctl(2): EPOLL_CTL_MOD replaces the events and the data, and rearms EPOLLONESHOT.
        let epoll_event { events, u64: data } = tracee.read(address)?;
        interests.entry(key).and_modify(|interest| *interest = Interest { events, data, reported_edges: 0, ..*interest });
        node.changed |= Channels::NETWORK;
        SUCCESS
    };
    Some(change())
}

/// The kernel's answer to the thread's wait for an epoll set, with a timeout of zero.
pub(in crate::supervisor::calls) fn real_epoll(node: &mut Node, thread: usize) -> Result<i64, Errno> {
    let (_, [set, list, count, ..]) = node.call(thread);
    if (1..=u16::MAX.into()).contains(&(count as c_int)) && node.is_quiet(thread, set as c_int, POLLIN) {
        return Ok(0);
    }
    let ready = node.inject(thread, SYS_epoll_wait, &[set, list, count, 0])?;
    if ready == 0 {
        node.note_quiet(thread, set as c_int, POLLIN);
    }
    Ok(ready)
}

/// Answers a wait for an epoll set, unless none of its simulated sockets is ready. epoll_wait(2): ready members take turns.
pub(in crate::supervisor::calls) fn epoll(node: &mut Node, thread: usize) -> Result<Option<i64>, Errno> {
    let Some(devices) = node.devices.clone().filter(|_| !node.sockets.interests.is_empty()) else { return Ok(None) };
    let (tracee, [set, list, count, ..]) = node.call(thread);
    let (network, mut ready) = (&mut *devices.network.borrow_mut(), Vec::new());
    for key in node.interests(thread, set as i32) {
        let interest = &node.sockets.interests[&key];
        let events = with_synonyms(network.readiness(interest.socket)) as u32 & (interest.events | (EPOLLERR | EPOLLHUP) as u32);
        let edges = network.socket(interest.socket).edges;
        // epoll(7): EPOLLONESHOT reports once, and EPOLLET only after a change.
        let is_spent = interest.events & EPOLLONESHOT as u32 != 0 && interest.reported_edges > 0
            || interest.events & EPOLLET as u32 != 0 && interest.reported_edges == edges;
        ready.extend((events != 0 && !is_spent).then_some((interest.turn, key, edges, events, interest.data)));
    }
    if ready.is_empty() {
        return Ok(None);
    }
    let real = real_epoll(node, thread)? as usize;
    ready.compact_sort();
    ready.truncate(count as u32 as usize - real);
    for (index, &(_, key, edges, events, data)) in ready.iter().enumerate() {
        tracee.write(list + ((real + index) * size_of::<epoll_event>()) as u64, epoll_event { events, u64: data })?;
        node.tickets += 1;
        node.sockets.interests.entry(key).and_modify(|interest| (interest.reported_edges, interest.turn) = (edges, node.tickets));
    }
    Ok(Some((real + ready.len()) as i64))
}
