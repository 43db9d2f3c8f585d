//! Tests the byzantine behaviour `falsifying` on derived messages, and the check of proofs that its lies meet.

use crate::SUITE;
use quorate::prelude::*;
use quorate_engine::fault::{Behaviour, Fault};
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::setup::Setup;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::trace::TraceSelection;
use quorate_engine::{SharedContent, erased};
use quorate_testkit::script::{FaultFree, Key, ToNode, fault_at, single_node, verdict, write_at};
use quorate_testkit::seeds::assert_fails;
use quorate_testkit::{effort, sample};
use std::collections::BTreeSet;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
enum Colour {
    Red,
    Green,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
struct Inner {
    colour: Colour,
    hint: Option<u32>,
    items: Vec<u64>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
enum Note {
    Plain {
        round: u32,
        inner: SharedContent<Inner>,
        #[wire(skip)]
        unsent: u32,
    },
    /// The sender's signature, and the last one that it has received.
    Relay { own: Signed<u32>, heard: Signed<u32> },
}

/// The derive must accept types that are not `Clone`, not `'static` or not sized, and shared parts of any type.
#[expect(dead_code, reason = "these only have to compile")]
#[derive(Wire)]
struct Unusual<'a, T: Send, U: Wire + ?Sized>(&'a str, Signed<T>, SharedContent<T>, U);

#[expect(dead_code, reason = "these only have to compile")]
#[derive(Wire)]
enum Borrowed<'a, T> {
    Nothing(),
    Both(&'a str, Vec<T>),
}

/// Every 10 ms, broadcasts both kinds of note. Node `i` signs only the number `100 * i`.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Node(Option<Signed<u32>>);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Received {
    note: Note,
    /// The signers and contents of the genuine signatures.
    genuine: Vec<(NodeId, u32)>,
}

impl quorate_engine::Fact for Received {}

impl Actor for Node {
    type Options = ();
    type Message = Note;
    type Timer = SingleTimer;
    type Record = ();
    type Fact = Received;
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &()) -> Node {
        Node(None)
    }

    fn recover(&mut self, ctx: &mut Context<'_, Node>, _: &[()]) {
        self.timer(ctx, SingleTimer);
    }

    fn timer(&mut self, ctx: &mut Context<'_, Node>, _: SingleTimer) {
        let id = ctx.node().0;
        let inner = Inner { colour: Colour::Red, hint: (id > 0).then_some(5), items: vec![1, 2 + 70 * u64::from(id)] };
        ctx.broadcast(Note::Plain { round: 7 + 5_000 * id, inner: SharedContent::new(inner), unsent: 9 });
        let own = ctx.sign(100 * id);
        ctx.broadcast(Note::Relay { heard: self.0.clone().unwrap_or(own.clone()), own });
        ctx.set_timer(SingleTimer, 10 * MILLISECOND);
    }

    fn message(&mut self, ctx: &mut Context<'_, Node>, from: NodeId, note: Note) {
        let mut genuine = Vec::new();
        if let Note::Relay { own, heard } = &note {
            genuine.extend([own, heard].into_iter().filter(|part| ctx.verify(part)).map(|part| (part.signer(), **part)));
            self.0 = Some(own.clone());
        }
        if from == NodeId(0) {
            ctx.fact(Received { note, genuine });
        }
    }

    fn request(&mut self, _: &mut Context<'_, Node>, _: OpId, _: ()) {}
}

fn liar(probability: f64) -> Fault {
    Fault::Byzantine(single_node(0), Behaviour::Falsifying(Probability::from_f64(probability).expect("a valid probability")))
}

/// What node 0 sends while it falsifies every message, and the descriptions of its lies.
fn tell_lies(is_bold: bool) -> (Vec<Received>, BTreeSet<String>) {
    let plain = Setup::plain(1, 3, effort(4, 20) * SECOND, Distribution::Constant { ns: MILLISECOND });
    let mut setup = Setup { faults: vec![fault_at(0, liar(1.0))], ..plain };
    setup.settings.has_bold_lies = is_bold;
    let job = erased::ErasedJob::new::<Node>(setup, &(), Vec::new().into());
    let (run, trace) = job.trace::<Node>(TraceSelection::default(), &|_| Vec::new()).unwrap();
    let lies = trace.events.iter().filter_map(|event| trace.lie(event)).map(String::from).collect();
    (run.facts.into_iter().map(|(.., fact)| fact).collect(), lies)
}

#[test]
fn a_liar_changes_each_kind_of_field_and_the_trace_names_the_change() {
    let (_, lies) = tell_lies(true);
    for expected in [
        "round changed from 7 to 8",
        "round changed from 7 to 6",
        "round changed from 7 to 0",
        "round changed from 7 to 4294967295",
        "round changed from 7 to 5007, as in another message",
        "inner.colour changed from Red to Green",
        "inner.hint changed from None to Some(5), as in another message",
        "inner.items[0] dropped",
        "inner.items[1] repeated",
        "inner.items[1] changed from 2 to 3",
        "inner.items[2] added from another message",
        "inner.items changed from 2 items to none",
        "own changed from 0 to 1",
        "own.signer changed from n0 to n1",
    ] {
        assert!(lies.contains(expected), "{expected} is not among {lies:#?}");
    }
    assert!(lies.iter().any(|lie| lie.contains("signed by liars in place of")));
}

#[test]
fn a_trace_has_the_fields_of_a_message_unless_its_text_shows_others() {
    let setup = Setup::plain(1, 2, MILLISECOND, Distribution::Constant { ns: MILLISECOND });
    let (_, trace) = erased::trace::<Node>(&setup, &(), Vec::new().into(), TraceSelection::default(), &|_| Vec::new()).unwrap();
    let fields: Vec<String> = trace.events.iter().filter_map(|event| Some(trace.fields(event)?.to_string())).collect();
    // The text of `Plain` also has the unsent field.
    assert_eq!(
        fields,
        ["Relay { own: 0 signed by n0, heard: 0 signed by n0 }", "Relay { own: 100 signed by n1, heard: 100 signed by n1 }"]
    );
}

#[test]
fn a_liar_changes_one_field_and_cannot_sign_for_others() {
    let (received, _) = tell_lies(false);
    let signatures: BTreeSet<(NodeId, u32)> = received.iter().flat_map(|each| each.genuine.clone()).collect();
    let of_others: Vec<_> = signatures.iter().filter(|(signer, _)| signer.0 > 0).collect();
    assert_eq!(of_others, [&(NodeId(1), 100), &(NodeId(2), 200)]);
    assert!(signatures.contains(&(NodeId(0), 1)), "the liar signs its own lies");
    for Received { note, .. } in &received {
        let Note::Plain { round, inner, unsent } = note else { continue };
        let is_inner_genuine = **inner == Inner { colour: Colour::Red, hint: None, items: vec![1, 2] };
        assert!(*round == 7 || is_inner_genuine, "{note:?}");
        assert!(*round <= 10_007 && *unsent == 9, "a mild lie has no huge number, and none has an unsent field: {note:?}");
    }
}

#[test]
fn a_replica_that_accepts_a_falsified_proof_is_caught() {
    let workload: Vec<_> = (1..=30).map(|index| write_at(50 * index, ToNode(1), Key(0))).collect();
    for (protocol, variant) in
        [("pbft", "unchecked-vote"), ("hotstuff", "unchecked-certificate"), ("chained-hotstuff", "unchecked-parent")]
    {
        let protocol = SUITE.protocol_named(protocol);
        let options = SUITE.default_options(protocol);
        let is_caught = |variant, seed| {
            let setup = FaultFree { seed, node_count: 4, duration_sec: 3, latency_ms: 1 }.setup();
            let setup = Setup { faults: vec![fault_at(0, liar(0.5))], ..setup };
            let job = quorate::job::Job { variant, ..quorate_testkit::script::job(&setup, &options, &workload) };
            verdict(&(protocol.run)(&job).expect("the job must be valid"), "valid-proofs").starts_with("violation")
        };
        assert!(!(1..=effort(1, 5)).any(|seed| is_caught("right", seed)), "{}", protocol.name);
        assert!((1..=30).any(|seed| is_caught(variant, seed)), "{}", protocol.name);
    }
}

#[test]
fn a_replica_that_executes_an_invented_operation_is_caught() {
    // The second seed invents the highest possible operation.
    for (protocol, seed) in sample(1, [("pbft", 12), ("pbft", 80_000_026), ("hotstuff", 8)]) {
        assert_fails(&SUITE, &format!("byzantine/{protocol}-swarm variant=unchecked-request"), seed, "validity");
    }
}
