//! Tests the checks of actions on both engines and in exhaustive search, with a protocol whose requests are its effects.

use quorate_engine::actions::{DURABLE_PROMISES, Input, Invariant, LEADER_ACTIONS, PromiseResult, Reply, Step, require_durable};
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::explore;
use quorate_engine::fault::{Behaviour, Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{PlannedOperation, Setup, Workload};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

/// Each letter is an effect: `a` appends, `f` forces the log, `s`, `b` and `m` send, broadcast and multicast a promise, `r` replies
/// with one, `E` and `D` announce election and deposition, `H` sends a heartbeat, `L` replies as the latest leader, and
/// `?` and `!` send and reply what the invariant forbids.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Script(&'static str);

impl Wire for Script {
    fn encode(&self, sink: &mut impl Sink) {
        sink.bytes(self.0.as_bytes());
    }
}

impl Message for Script {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("script")];

    fn kind(&self) -> usize {
        0
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Leads(bool);

impl Fact for Leads {
    fn leadership(&self) -> Option<Leadership> {
        Some(if self.0 { Leadership::Begins { term: 1 } } else { Leadership::Ends })
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Scripted;

impl Actor for Scripted {
    type Options = ();
    type Message = Script;
    type Timer = NoTimer;
    type Record = u64;
    type Fact = Leads;
    type Request = Script;
    type Response = Script;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[
        ActionCheck::durable_promises::<HasRecord>(),
        ActionCheck::leader_actions::<HasRecord>(),
        ActionCheck::invariant::<Inputs>("inputs", ""),
    ];

    fn new(_: NodeId, _: u32, (): &()) -> Scripted {
        Scripted
    }

    fn recover(&mut self, _: &mut Context<'_, Self>, _: &[u64]) {}

    fn message(&mut self, _: &mut Context<'_, Self>, _: NodeId, _: Script) {}

    fn timer(&mut self, _: &mut Context<'_, Self>, _: NoTimer) {}

    fn request(&mut self, ctx: &mut Context<'_, Self>, operation: OpId, Script(letters): Script) {
        for letter in letters.chars() {
            match letter {
                'a' => ctx.append(7),
                'f' => ctx.sync(),
                's' => ctx.send(NodeId(1), Script("promise")),
                'b' => ctx.broadcast(Script("promise")),
                'm' => ctx.multicast([NodeId(1)], Script("promise")),
                'r' => ctx.reply(operation, Script("promise")),
                'E' | 'D' => ctx.fact(Leads(letter == 'E')),
                'H' => ctx.send(NodeId(1), Script("heartbeat")),
                'k' => ctx.send(NodeId(0), Script("acknowledgement")),
                'C' => ctx.reply(operation, Script("confirmed read")),
                '?' => ctx.send(NodeId(1), Script("forbidden")),
                '!' => ctx.reply(operation, Script("forbidden")),
                _ => ctx.reply(operation, Script("read")),
            }
        }
    }
}

#[derive(Clone, Default)]
struct HasRecord(bool);

impl DurableState<Scripted> for HasRecord {
    fn add_record(&mut self, _: &u64) {
        self.0 = true;
    }

    fn check_message(&self, (): &(), _: NodeId, _: NodeId, message: &Script) -> PromiseResult {
        require_durable(self.0 || message.0 != "promise", "the record")
    }

    fn check_reply(&self, (): &(), reply: &Reply<'_, Scripted>) -> PromiseResult {
        require_durable(self.0 || reply.response.0 != "promise", "the record")
    }
}

impl LeaderActions<Scripted> for HasRecord {
    fn claim_of_message((): &(), message: &Script) -> Option<LeaderClaim> {
        (message.0 == "heartbeat").then_some(LeaderClaim::LeaderOf(1))
    }

    fn claim_of_reply((): &(), reply: &Reply<'_, Scripted>) -> Option<LeaderClaim> {
        match reply.response.0 {
            "read" => Some(LeaderClaim::LatestLeader),
            "confirmed read" => Some(LeaderClaim::ConfirmedBy(1)),
            _ => None,
        }
    }
}

/// Its evidence lists all that it has been told.
#[derive(Default)]
struct Inputs(Vec<String>);

impl Inputs {
    fn judge(&self, script: &Script) -> Result<(), String> {
        if script.0 == "forbidden" { Err(self.0.join(", ")) } else { Ok(()) }
    }
}

impl Invariant<Scripted> for Inputs {
    fn note(&mut self, step: &Step<'_, Scripted>, input: &Input<'_, Scripted>) {
        self.0.push(match input {
            Input::Message(from, message) => format!("{} gets {} from {from}", step.node, message.0),
            Input::Request(_, request) => format!("{} is asked {}", step.node, request.0),
            Input::Durable(record) => format!("{} stores {record}", step.node),
            Input::Restart { has_lost_records } => format!("{} restarts with loss {has_lost_records}", step.node),
            _ => unreachable!(),
        });
    }

    fn check_message(&mut self, _: &Step<'_, Scripted>, _: NodeId, message: &Script) -> Result<(), String> {
        self.judge(message)
    }

    fn check_reply(&mut self, _: &Step<'_, Scripted>, reply: &Reply<'_, Scripted>) -> Result<(), String> {
        self.judge(reply.response)
    }
}

fn setup() -> Setup {
    Setup { clients: 4, ..Setup::plain(1, 2, SECOND, Distribution::Constant { ns: MILLISECOND }) }
}

/// One request for each word, 100 ms apart. A word goes to node 0, or to node 1 if it begins with `1`.
fn workload(words: &'static str) -> Workload<Script> {
    let operation = |(word, client): (&'static str, u32)| PlannedOperation {
        at: Time(u64::from(client) * 100 * MILLISECOND),
        client,
        to: NodeId(word.starts_with('1').into()),
        request: Script(word.trim_start_matches('1')),
        timeout: None,
    };
    words.split(' ').zip(0..).map(operation).collect::<Vec<_>>().into()
}

/// The `faults` strike between the first two requests. Returns the violations, on which both engines must agree.
fn violations(words: &'static str, faults: &[Fault]) -> Vec<PropertyViolation> {
    let mut setup = setup();
    setup.faults =
        faults.iter().zip(50..).map(|(fault, ms)| ScheduledFault::new(Time(ms * MILLISECOND), fault.clone())).collect();
    let found = simulate::simulate::<Scripted>(&setup, &(), workload(words)).unwrap().outcome.violations;
    assert_eq!(erased::simulate::<Scripted>(&setup, &(), workload(words)).unwrap().outcome.violations, found, "{words}");
    found.into_iter().map(|violation| violation.broken).collect()
}

#[test]
fn judges_each_action_as_it_leaves() {
    let node = || NodeSet::one(NodeId(0));
    let [crash, restart, wipe] = [Fault::Crash(node(), UnsyncedTail::Lost), Fault::Restart(node()), Fault::Wipe(node())];
    let (promises, leader) = (Some(DURABLE_PROMISES), Some(LEADER_ACTIONS));
    for (words, faults, expected) in [
        ("af sbmr", vec![], None),
        ("s", vec![], promises),
        ("afs", vec![], promises),
        ("a b", vec![], promises),
        ("fa m", vec![], promises),
        ("1af r", vec![], promises),
        ("sss s", vec![], promises),
        ("af s", vec![crash.clone(), restart.clone()], None),
        ("a s", vec![crash.clone(), restart.clone()], promises),
        ("af s", vec![wipe.clone()], None),
        ("af s", vec![wipe, crash.clone(), restart.clone()], None),
        ("a s", vec![Fault::Byzantine(node(), Behaviour::Silent)], None),
        ("EH L", vec![], None),
        ("HE", vec![], leader),
        ("ED H", vec![], leader),
        ("E H", vec![crash, restart], leader),
        ("E 1E H", vec![], None),
        ("E 1ED L", vec![], leader),
        ("E 1ED DE L", vec![], None),
        ("E 1k C", vec![], leader),
        ("E kC", vec![], leader),
    ] {
        let found: Vec<&str> = violations(words, &faults).iter().map(|violation| violation.property).collect();
        assert_eq!(found, Vec::from_iter(expected), "{words} under {faults:?}");
    }
}

#[test]
fn evidence_names_the_message_its_recipient_and_the_record() {
    assert_eq!(
        violations("afs", &[])[0].evidence,
        "n0 sends script to n1, but its disk lacks the record\ncontent: Script(\"promise\")"
    );
}

#[test]
fn a_search_finds_the_order_in_which_a_promise_overtakes_its_write() {
    let bounds = SearchBounds { depth: 10, states: 10_000, losses: 0, duplications: 0, crashes: 0 };
    let (violation, _) = explore::<Scripted>(&setup(), &(), workload("af s"), &bounds).violation.expect("s may come first");
    assert_eq!(violation.broken.property, DURABLE_PROMISES);
}

#[test]
fn an_invariant_sees_every_input_before_the_action_that_it_judges() {
    let node = || NodeSet::one(NodeId(0));
    let [crash, restart, wipe] = [Fault::Crash(node(), UnsyncedTail::Lost), Fault::Restart(node()), Fault::Wipe(node())];
    for (words, faults, expected) in [
        ("1k ??", vec![], "n1 is asked k, n0 gets acknowledgement from n1, n0 is asked ??"),
        (
            "afa !",
            vec![crash.clone(), restart.clone()],
            "n0 is asked afa, n0 stores 7, n0 restarts with loss false, n0 is asked !",
        ),
        ("af !", vec![crash, wipe, restart], "n0 is asked af, n0 stores 7, n0 restarts with loss true, n0 is asked !"),
    ] {
        let [violation] = &violations(words, &faults)[..] else { panic!("{words} must have one violation") };
        let sentence = violation.evidence.lines().next().unwrap();
        assert_eq!((violation.property, sentence.split_once(", but ").unwrap().1), ("inputs", expected));
    }
    assert_eq!(violations("a ?", &[Fault::Byzantine(node(), Behaviour::Silent)]), []);
}
