//! Tests that a recovery does not get the records that a protocol says its snapshots have freed.

use crate::common::parse_valid;
use crate::draw::try_parse;
use quorate_effort::{effort, sample};
use quorate_engine::disk::Retention;
use quorate_harness::objects::register::{Register, Request, Response};
use quorate_harness::prelude::*;
use quorate_run::report::text::Style;
use quorate_run::run::{Verify, run_seed};
use quorate_run::schedule::{ScheduleScope, write_out};
use quorate_scenario::expect::VerdictStatus::{Failed, Held};
use quorate_scenario::plan::Plan;
use std::collections::BTreeMap;

/// A store on one node, which takes a snapshot after each write. The snapshot has only the keys below `KEYS`.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Store<const KEYS: u32> {
    values: BTreeMap<u32, u64>,
    record_count: u64,
    /// By the number of records that must be durable.
    unanswered: BTreeMap<u64, OpId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
enum Record {
    Write(u32, u64),
    Snapshot(Vec<(u32, u64)>),
}

impl<const KEYS: u32> Actor for Store<KEYS> {
    type Options = ();
    type Message = NoMessage;
    type Timer = NoTimer;
    type Record = Record;
    type Fact = ();
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    fn new(_: NodeId, _: u32, (): &()) -> Self {
        Self::default()
    }

    fn recover(&mut self, _: &mut Context<'_, Self>, records: &[Record]) {
        self.record_count = records.len() as u64;
        for record in records {
            match record {
                Record::Write(key, value) => _ = self.values.insert(*key, *value),
                Record::Snapshot(values) => self.values.extend(values.iter().copied()),
            }
        }
    }

    fn retention((): &(), record: &Record) -> Retention {
        match record {
            Record::Write(..) => Retention::UntilSnapshot(0),
            Record::Snapshot(_) => Retention::Snapshot(0),
        }
    }

    fn message(&mut self, _: &mut Context<'_, Self>, _: NodeId, _: NoMessage) {}

    fn timer(&mut self, _: &mut Context<'_, Self>, _: NoTimer) {}

    fn request(&mut self, ctx: &mut Context<'_, Self>, operation: OpId, request: Request) {
        match request {
            Request::Read(key) => ctx.reply(operation, Response::Value(self.values.get(&key).copied())),
            Request::Write(key, value) => {
                self.values.insert(key, value);
                ctx.append(Record::Write(key, value));
                ctx.append(Record::Snapshot(self.values.range(..KEYS).map(|(key, value)| (*key, *value)).collect()));
                ctx.sync();
                self.record_count += 2;
                self.unanswered.insert(self.record_count, operation);
            }
        }
    }

    fn synced(&mut self, ctx: &mut Context<'_, Self>, upto: u64) {
        ctx.reply(self.unanswered.remove(&upto).expect("the engine counts records as the actor does"), Response::Done);
    }
}

impl<const KEYS: u32> Declaration for Store<KEYS> {
    type Actor = Self;
    type Object = Register;

    const NAME: &'static str = "store";
    const SUMMARY: &'static str = "";
    const GUARANTEES: &'static [&'static str] = &["linearizable"];

    fn options(_: &Job<'_>) -> Result<(), OptionError> {
        Ok(())
    }
}

static RIGHT: [Protocol; 1] = [Protocol::on_shared_engine::<Store<2>>()];
static FREES_TOO_MUCH: [Protocol; 1] = [Protocol::on_shared_engine::<Store<1>>()];

fn store(protocol: &'static [Protocol], keys: &str) -> Plan {
    let text = format!(
        "schema = 2\nname = 'x'\nduration = '1s'\nnodes = 1\nprotocol = 'store'\n{keys}
        faults = [{{ at = '300ms', for = '10ms', crash = 0 }}]
        workload.updates = [{{ at = '100ms', from = 0, key = 1 }}, {{ at = '500ms', from = 0, key = 0 }}]
        workload.reads = {{ at = '700ms', from = 0, key = 1 }}"
    );
    try_parse(protocol, &text, &[]).unwrap_or_else(|errors| panic!("{errors}"))
}

#[test]
fn a_snapshot_that_frees_too_much_fails_in_swarms_and_with_verify() {
    for (keys, verify, expected) in [
        ("", Verify::IfExpected, Held),
        ("", Verify::Always, Failed),
        ("withhold-freed = true", Verify::IfExpected, Failed),
        ("draw.among.network.loss = [0.5]", Verify::IfExpected, Failed),
        ("nemesis = { swarm = true, quiet = '900ms', pause = { every = '50ms', lasts = '1ms' } }", Verify::IfExpected, Failed),
    ] {
        assert_eq!(run_seed(&store(&FREES_TOO_MUCH, keys), 1, verify).unwrap().verdict, expected, "{keys}");
        assert_eq!(run_seed(&store(&RIGHT, keys), 1, verify).unwrap().verdict, Held, "{keys}");
    }
}

#[test]
fn the_recording_of_a_swarm_withholds_the_same_records() {
    let recorded = write_out(&store(&FREES_TOO_MUCH, "draw.among.network.loss = [0.5]"), 1, ScheduleScope::Run).unwrap();
    let run = run_seed(&recorded, 1, Verify::IfExpected).unwrap();
    assert_eq!(run.verdict, Failed);
    assert!(run.to_summary(Style::Plain).contains("1 freed record"), "{}", run.to_summary(Style::Plain));
}

#[test]
fn the_built_in_protocols_recover_the_same_without_their_freed_records() {
    for options in sample(1, ["raft.snapshot-every = 4", "multi-paxos.snapshot-every = 4", "pbft.checkpoint-every = 4"]) {
        let plan = |withholds: bool| {
            parse_valid(format!(
                "schema = 2\nname = 'x'\nduration = '3s'\nnodes = 4\nprotocol.{options}\nwithhold-freed = {withholds}
                workload.clients = [{{ count = 4, rate = '40/s', mix = {{ updates = 1 }}, timeout = '500ms' }}]
                [nemesis]\nquiet = '1s'\ncrash = {{ every = '300ms', lasts = '50ms', tail = 'torn' }}
                partition = {{ every = '700ms', lasts = '400ms', ways = ['isolate'], nodes = 'leader' }}"
            ))
        };
        let plans = [false, true].map(plan);
        for seed in 1..=effort(1, 200) {
            let [all, kept] = plans.each_ref().map(|plan| run_seed(plan, seed, Verify::IfExpected).unwrap().outcome);
            assert_eq!(all.digest, kept.digest, "{options}, seed {seed}");
            assert!(all.records_withheld == 0 && kept.records_withheld > 0, "{options}, seed {seed}");
        }
    }
}
