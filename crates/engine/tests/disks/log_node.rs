//! A test protocol. Each node appends the requested entries to its log, and reports every log event as a fact (a statement that
//! monitors and tests can read). A forced write, or sync, makes the appended entries durable.

use crate::support::{constant_ms, simulate_and_replay, single_node};
use quorate_engine::disk::{Damage, FRAME_BYTES};
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{DiskGroup, PlannedOperation, Setup};
use quorate_engine::simulate::Run;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;
use std::collections::BTreeSet;

/// A log entry: a unique number, and padding of variable size.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Entry {
    pub(crate) number: u32,
    pub(crate) padding: u16,
}

impl Wire for Entry {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.number);
        (0..self.padding).for_each(|_| sink.u8(7));
    }
}

/// Size on disk of an entry without padding.
pub(crate) const ENTRY_BYTES: u64 = FRAME_BYTES + 4;

impl Message for Entry {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("entry")];

    fn kind(&self) -> usize {
        0
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Options {
    /// Whether nodes also exchange messages at random intervals.
    pub(crate) sends_messages: bool,
    /// The planted bug: acknowledge an entry before it is durable.
    pub(crate) replies_early: bool,
    pub(crate) when_full: WhenFull,
}

/// What a node does if an entry does not fit on its disk.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) enum WhenFull {
    #[default]
    Halt,
    /// Rejects the operations whose entries do not fit, and continues.
    Refuse,
    /// Appends the short entry 999 instead.
    Retry,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Event {
    /// The numbers of the recovered entries, and the damage that recovery found.
    Recovered(Vec<u32>, Option<Damage>),
    /// A forced write completed, and this many records are durable.
    Synced(u64),
    Acknowledged(u32),
    /// The log had no space for the record with this index.
    Full(u64),
    Received(NodeId, u32),
    /// The timer fired, and the node drew this random number.
    Ticked(u64),
    /// The handler continued after appending this entry.
    AfterAppend(u32),
}

impl Fact for Event {}

/// Checks that acknowledged entries are durable when they are acknowledged and after every recovery without damage, and that
/// forced writes complete in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Durability {
    /// The entries of node 0 that are durable according to the engine.
    on_disk: Vec<u32>,
    acknowledged: BTreeSet<u32>,
    /// The number of durable records that node 0's last forced write reported.
    synced: u64,
}

impl Monitor<LogNode> for Durability {
    const PROPERTIES: &'static [&'static str] = &["durable", "in-order", "forced"];

    fn fact(&mut self, options: &Options, node: NodeId, fact: &Event) -> Result<(), PropertyViolation> {
        let violation = match fact {
            Event::Acknowledged(number) => {
                self.acknowledged.insert(*number);
                // Skip this check for the planted bug, so that the tests have to find the bug through a crash.
                let is_not_durable = !options.replies_early && !self.on_disk.contains(number);
                is_not_durable.then(|| ("forced", format!("{number} is acknowledged but not durable")))
            }
            Event::Recovered(recovered_entries, None) if node == NodeId(0) => {
                self.synced = 0;
                let lost_entry = self.acknowledged.iter().find(|number| !recovered_entries.contains(number));
                lost_entry.map(|lost| ("durable", format!("{lost} was acknowledged but is lost")))
            }
            Event::Synced(upto) if node == NodeId(0) => {
                let previous = std::mem::replace(&mut self.synced, *upto);
                (*upto < previous).then(|| ("in-order", format!("{upto} after {previous}")))
            }
            _ => None,
        };
        violation.map_or(Ok(()), |(property, evidence)| Err(PropertyViolation { property, evidence }))
    }

    fn durable(&mut self, node: NodeId, records: &[Entry]) {
        if node == NodeId(0) {
            self.on_disk.extend(records.iter().map(|record| record.number));
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct LogNode {
    /// Number of records that were appended or recovered.
    appended: u64,
    /// Pending operations, each with the number of records that must be durable before it is acknowledged.
    waiting: Vec<(u64, OpId)>,
}

impl Actor for LogNode {
    type Options = Options;
    type Message = Entry;
    type Timer = SingleTimer;
    type Record = Entry;
    type Fact = Event;
    /// The entry to append. The node replaces its number with the operation's id.
    type Request = Entry;
    type Response = u32;
    type Monitor = Durability;

    fn new(_: NodeId, _: u32, _: &Options) -> LogNode {
        LogNode { appended: 0, waiting: Vec::new() }
    }

    fn recover(&mut self, ctx: &mut Context<'_, LogNode>, records: &[Entry]) {
        self.appended = records.len() as u64;
        ctx.fact(Event::Recovered(records.iter().map(|record| record.number).collect(), ctx.disk_damage()));
        if ctx.options().sends_messages {
            ctx.set_timer_within(SingleTimer, MILLISECOND, 20 * MILLISECOND);
        }
    }

    fn message(&mut self, ctx: &mut Context<'_, LogNode>, from: NodeId, message: Entry) {
        ctx.fact(Event::Received(from, message.number));
    }

    fn timer(&mut self, ctx: &mut Context<'_, LogNode>, _: SingleTimer) {
        let choice = ctx.choose(1_000_000);
        ctx.fact(Event::Ticked(choice));
        for peer in ctx.neighbours().iter() {
            ctx.send(peer, Entry { number: choice as u32, padding: 0 });
        }
        ctx.set_timer_within(SingleTimer, MILLISECOND, 20 * MILLISECOND);
    }

    fn synced(&mut self, ctx: &mut Context<'_, LogNode>, upto: u64) {
        assert_eq!(ctx.disk_damage(), None);
        ctx.fact(Event::Synced(upto));
        while self.waiting.first().is_some_and(|(number, _)| *number <= upto) {
            let (_, operation) = self.waiting.remove(0);
            ctx.fact(Event::Acknowledged(operation.0));
            ctx.reply(operation, operation.0);
        }
    }

    fn disk_full(&mut self, ctx: &mut Context<'_, LogNode>, from: u64) {
        assert_eq!(ctx.disk_damage(), None);
        ctx.fact(Event::Full(from));
        // The next record reuses this index.
        self.appended = from;
        for (_, operation) in self.waiting.extract_if(.., |(number, _)| *number > from) {
            ctx.refuse(operation);
        }
        match ctx.options().when_full {
            WhenFull::Halt => {
                ctx.halt();
                // Effects after a halt are discarded, so this fact must never appear.
                ctx.fact(Event::AfterAppend(0));
            }
            WhenFull::Refuse => {}
            WhenFull::Retry => {
                self.appended += 1;
                ctx.append(Entry { number: 999, padding: 0 });
                ctx.fact(Event::AfterAppend(999));
                ctx.sync();
            }
        }
    }

    fn request(&mut self, ctx: &mut Context<'_, LogNode>, operation: OpId, entry: Entry) {
        self.appended += 1;
        ctx.append(Entry { number: operation.0, ..entry });
        ctx.fact(Event::AfterAppend(operation.0));
        if ctx.options().replies_early {
            ctx.fact(Event::Acknowledged(operation.0));
            ctx.reply(operation, operation.0);
        } else {
            self.waiting.push((self.appended, operation));
        }
        ctx.sync();
    }
}

/// A ten-second scenario with one client. Forced writes take `sync_ms`.
pub(crate) fn cluster_setup(nodes: u32, sync_ms: u64) -> Setup {
    let latency = Distribution::Uniform { low_ns: MILLISECOND, high_ns: 9 * MILLISECOND };
    let sync = constant_ms(sync_ms);
    Setup { clients: 1, disks: disk_groups(nodes, Some(sync), None), ..Setup::plain(1, nodes, 10 * SECOND, latency) }
}

pub(crate) fn disk_groups(nodes: u32, sync: Option<Distribution>, capacity_bytes: Option<u64>) -> Vec<DiskGroup> {
    vec![DiskGroup { nodes: NodeSet::range(0, nodes), sync: sync.map(Into::into), capacity_bytes }]
}

/// An operation that appends an entry at node 0.
pub(crate) fn append(at_ms: u64, padding: u16) -> PlannedOperation<Entry> {
    let at = Time(at_ms * MILLISECOND);
    PlannedOperation { at, client: 0, to: NodeId(0), request: Entry { number: 0, padding }, timeout: None }
}

/// Operations that append entries without padding at node 0.
pub(crate) fn appends(times_ms: impl IntoIterator<Item = u64>) -> Vec<PlannedOperation<Entry>> {
    times_ms.into_iter().map(|at_ms| append(at_ms, 0)).collect()
}

/// Schedules a fault on node 0.
pub(crate) fn fault_at(at_ms: u64, fault: impl Fn(NodeSet) -> Fault) -> ScheduledFault {
    fault_at_ns(at_ms * MILLISECOND, fault)
}

pub(crate) fn fault_at_ns(at_ns: u64, fault: impl Fn(NodeSet) -> Fault) -> ScheduledFault {
    ScheduledFault::new(Time(at_ns), fault(single_node(0)))
}

pub(crate) fn corrupt(bit_count: u32) -> impl Fn(NodeSet) -> Fault {
    move |nodes| Fault::Corrupt(nodes, bit_count)
}

/// Multiplies the duration of writes by `permille / 1000`. A value of 1,000 restores the normal speed.
pub(crate) fn slow_disk(permille: u32) -> impl Fn(NodeSet) -> Fault {
    move |nodes| Fault::SlowDisk(nodes, permille)
}

/// A crash that may leave a prefix of the pending bytes on disk.
pub(crate) fn crash_with_torn_write(nodes: NodeSet) -> Fault {
    Fault::Crash(nodes, UnsyncedTail::Torn)
}

/// Runs the scenario, and checks that it can be replayed and that its statistics are consistent.
pub(crate) fn run_checked(setup: &Setup, options: Options, operations: &[PlannedOperation<Entry>]) -> Run<LogNode> {
    let run = simulate_and_replay::<LogNode>(setup, &options, operations.to_vec().into());
    assert!(records_lost_by_fault(&run).iter().sum::<u64>() <= run.outcome.disks.records_lost, "{:?}", run.outcome.disks);
    run
}

/// Runs a single node whose forced writes take `sync_ms`.
pub(crate) fn run_node(sync_ms: u64, faults: Vec<ScheduledFault>, operations: &[PlannedOperation<Entry>]) -> Run<LogNode> {
    run_checked(&Setup { faults, ..cluster_setup(1, sync_ms) }, Options::default(), operations)
}

pub(crate) fn records_lost_by_fault(run: &Run<LogNode>) -> Vec<u64> {
    run.outcome.strikes.iter().map(|fault| fault.records_lost).collect()
}

/// The events of node 0, as (time in ns, event).
pub(crate) fn events(run: &Run<LogNode>) -> Vec<(u64, Event)> {
    run.facts.iter().filter(|(_, node, _)| *node == NodeId(0)).map(|(at, _, event)| (at.0, event.clone())).collect()
}

/// The completed forced writes of node 0, as (time in ns, number of durable records).
pub(crate) fn syncs(run: &Run<LogNode>) -> Vec<(u64, u64)> {
    let sync_of = |(at, event): (u64, Event)| if let Event::Synced(upto) = event { Some((at, upto)) } else { None };
    events(run).into_iter().filter_map(sync_of).collect()
}

/// The recoveries of node 0 after its first start, as (recovered entries, damage).
pub(crate) fn recoveries(run: &Run<LogNode>) -> Vec<(Vec<u32>, Option<Damage>)> {
    let recovery_of = |(_, event)| if let Event::Recovered(entries, damage) = event { Some((entries, damage)) } else { None };
    events(run).into_iter().filter_map(recovery_of).skip(1).collect()
}

pub(crate) fn acknowledged(run: &Run<LogNode>) -> Vec<u32> {
    let number_of = |(_, event)| if let Event::Acknowledged(number) = event { Some(number) } else { None };
    events(run).into_iter().filter_map(number_of).collect()
}

/// Pearson's chi-square statistic for (observed, expected) counts.
pub(crate) fn chi_square(counts: impl Iterator<Item = (u32, f64)>) -> f64 {
    let square = |difference: f64| difference * difference;
    counts.map(|(count, expected)| square(f64::from(count) - expected) / expected).sum()
}
