//! Tests modelled signatures: who can make a genuine one, and what they cost in bytes and time.

use crate::counter::{fault_at, single_node};
use quorate_engine::fault::{Behaviour, Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::replay::replay;
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::signature::SignatureTotals;
use quorate_engine::simulate::{Run, simulate};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

const NODES: u32 = 4;
const COSTS: SignatureCosts = SignatureCosts { bytes: 48, sign: 3 * MILLISECOND, verify: 2 * MILLISECOND };

/// Signs the number of each request, sends it to all others, and responds with the number. Receivers verify what they get.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Notary;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Note {
    Single(Signed<u32>),
    Aggregate(Certificate<u32>),
}

impl Wire for Note {
    fn encode(&self, sink: &mut impl Sink) {
        match self {
            Note::Single(signed) => signed.encode(sink),
            Note::Aggregate(certificate) => certificate.encode(sink),
        }
    }
}

impl Message for Note {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("note")];

    fn kind(&self) -> usize {
        0
    }

    /// The number selects the lie: its hundreds name a signer of the rest; from 1000 on it asks for a certificate.
    fn forge_signed(&self, _: u64, forger: &Forger<'_>) -> Option<Note> {
        let Note::Single(signed) = self else { return None };
        let content = **signed % 100;
        Some(match **signed / 100 {
            10 => Note::Aggregate(forger.certify(forger.possible_signers(&content), content)),
            11 => Note::Aggregate(forger.certify((0..forger.nodes()).map(NodeId).collect(), content)),
            signer => Note::Single(forger.sign_as(NodeId(signer), content)),
        })
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Verified {
    content: u32,
    is_valid: bool,
}

impl Fact for Verified {}

impl Actor for Notary {
    type Options = SignatureCosts;
    type Message = Note;
    type Timer = NoTimer;
    type Record = ();
    type Fact = Verified;
    type Request = u32;
    type Response = u32;
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &SignatureCosts) -> Notary {
        Notary
    }

    fn recover(&mut self, _: &mut Context<'_, Notary>, _: &[()]) {}

    fn timer(&mut self, _: &mut Context<'_, Notary>, _: NoTimer) {}

    fn request(&mut self, ctx: &mut Context<'_, Notary>, operation: OpId, number: u32) {
        // A request for 0 tries to sign something else in the client's name.
        assert_eq!(ctx.signed_request(operation, number.max(1)).signer(), NodeId(NODES));
        let signed = ctx.sign(number);
        ctx.broadcast(Note::Single(signed));
        ctx.reply(operation, number);
    }

    fn message(&mut self, ctx: &mut Context<'_, Notary>, _: NodeId, note: Note) {
        let (content, is_valid) = match &note {
            Note::Single(signed) => (**signed, ctx.verify(signed)),
            Note::Aggregate(certificate) => (**certificate, ctx.verify_certificate(certificate, 3)),
        };
        if let Note::Single(signed) = note {
            let (own, other) = (ctx.sign(content), ctx.sign(content + 1));
            let signers = if signed.signer() == ctx.node() { 1 } else { 2 };
            let [same, mixed] = [[&signed, &own, &own], [&signed, &own, &other]].map(|parts| ctx.aggregate(parts).unwrap());
            assert_eq!(ctx.verify_certificate(&same, signers), is_valid, "an aggregate is as genuine as its parts");
            assert!(!ctx.verify_certificate(&same, signers + 1), "a signer counts once");
            assert!(!ctx.verify_certificate(&mixed, 1), "the parts must have one content");
        }
        ctx.fact(Verified { content, is_valid });
    }

    fn forge_response(number: &u32, _: u64) -> Option<u32> {
        Some(number + 1)
    }

    fn signature_costs(costs: &SignatureCosts) -> SignatureCosts {
        *costs
    }
}

/// Runs requests, each a time in ms, a node and a number, over links of 10 ms. Also checks that the run can be replayed.
fn run(requests: &[(u64, u32, u32)], faults: Vec<ScheduledFault>) -> Run<Notary> {
    let setup = Setup { clients: 1, faults, ..Setup::plain(1, NODES, SECOND, Distribution::Constant { ns: 10 * MILLISECOND }) };
    let plan = |&(at_ms, to, request): &(u64, u32, u32)| PlannedOperation {
        at: Time(at_ms * MILLISECOND),
        client: 0,
        to: NodeId(to),
        request,
        timeout: None,
    };
    let workload: Vec<_> = requests.iter().map(plan).collect();
    assert_eq!(replay::<Notary>(&setup, &COSTS, workload.clone()).unwrap().1, None);
    simulate::<Notary>(&setup, &COSTS, workload).unwrap()
}

fn forging(node: u32) -> ScheduledFault {
    fault_at(0, Fault::Byzantine(single_node(node), Behaviour::Forging(Probability::from_f64(1.0).unwrap())))
}

/// When node 3 received each note, in ms.
fn arrivals(run: &Run<Notary>) -> Vec<u64> {
    run.facts.iter().filter(|(_, node, _)| node.0 == 3).map(|(at, ..)| at.0 / MILLISECOND).collect()
}

#[test]
fn the_adversary_signs_only_with_its_keys_and_with_what_it_has_overheard() {
    // Nodes 0 and 1 are byzantine. Node 2 honestly signs 7 first.
    for (lie, is_valid, case) in [
        (8, true, "as itself"),
        (108, true, "as an accomplice"),
        (208, false, "as an honest node"),
        (207, true, "a copy of an honest node's signature"),
        (307, false, "the same content as another honest node"),
        (408, false, "as a client"),
        (1007, true, "a certificate of both liars and the copy"),
        (1008, false, "a certificate of too few signers"),
        (1107, false, "a certificate that names a node that did not sign"),
    ] {
        let run = run(&[(100, 2, 7), (200, 0, lie)], vec![forging(0), forging(1)]);
        let verified: Vec<&Verified> = run.facts.iter().filter(|(_, node, _)| node.0 == 3).map(|(.., fact)| fact).collect();
        assert_eq!(verified, [&Verified { content: 7, is_valid: true }, &Verified { content: lie % 100, is_valid }], "{case}");
    }
}

#[test]
#[should_panic(expected = "`signed_request` accepts only the request")]
fn a_replica_cannot_sign_another_request_in_the_name_of_a_client() {
    run(&[(100, 0, 0)], Vec::new());
}

#[test]
fn signatures_count_on_the_wire_and_in_the_totals() {
    let single = run(&[(100, 0, 7)], Vec::new());
    assert_eq!(single.outcome.ledger.between_replicas().bytes, 3 * (4 + 4 + 48), "content, signer and signature");
    assert_eq!(single.outcome.signatures, SignatureTotals { made: 1 + 3 * 2, verified: 3 * 4, rejected: 3 * 2 });
    let aggregate = run(&[(100, 0, 1107)], vec![forging(0)]);
    assert_eq!(aggregate.outcome.ledger.between_replicas().bytes, 3 * (4 + 1 + 48), "content, four bits and one signature");
}

#[test]
fn messages_and_responses_wait_for_the_work_on_signatures() {
    let queued = run(&[(100, 0, 1), (101, 0, 2), (200, 0, 3)], Vec::new());
    assert_eq!(arrivals(&queued), [113, 116, 213], "the second signature waits for the first");
    let completed: Vec<_> = queued.outcome.operations.iter().map(|operation| operation.completed().unwrap()).collect();
    assert_eq!(completed, [103, 106, 203].map(|ms| Time(ms * MILLISECOND)));
    // Node 1 gets a note at 113 ms, and needs 4 verifications and 2 signatures for it.
    assert_eq!(arrivals(&run(&[(100, 0, 1), (114, 1, 2)], Vec::new())), [113, 113 + 14 + 3 + 10]);
}

#[test]
fn a_crash_discards_the_work_and_the_messages_that_wait_for_it() {
    let crash = fault_at(101, Fault::Crash(single_node(0), UnsyncedTail::Lost));
    let run = run(&[(100, 0, 1), (100, 0, 2), (103, 0, 3)], vec![crash, fault_at(102, Fault::Restart(single_node(0)))]);
    assert_eq!(arrivals(&run), [116]);
}

#[test]
fn only_a_byzantine_node_forges_responses() {
    let run = run(&[(100, 0, 7), (200, 1, 7)], vec![forging(0)]);
    assert_eq!(run.exchanges, [(7, Some(8)), (7, Some(7))]);
}
