//! Tests of simulated signatures: which nodes can make a genuine one, and what signatures cost in bytes and time.

use crate::support::{constant_ms, crash, fault_at, probability, simulate_and_replay, single_node};
use quorate_engine::fault::{Behaviour, Fault, ScheduledFault};
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::signature::SignatureTotals;
use quorate_engine::simulate::Run;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

const NODES: u32 = 4;
const COSTS: SignatureCosts = SignatureCosts { bytes: 48, sign: 3 * MILLISECOND, verify: 2 * MILLISECOND };

/// Signs the number of each request, broadcasts it, and responds with the number. Receivers verify the signature.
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

    /// The signed number selects the forgery. Its last two digits are the content. The digits before them name the node to
    /// impersonate, except that 10 requests a certificate of all signatures that the forger has, and 11 one of all nodes.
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
        // For the request 0, this tries to sign 1 in the client's name, which must panic.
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
            assert_eq!(ctx.verify_certificate(&same, signers), is_valid, "an aggregate is valid only if its parts are");
            assert!(!ctx.verify_certificate(&same, signers + 1), "a signer counts once");
            assert!(!ctx.verify_certificate(&mixed, 1), "the parts must have the same content");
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

/// Runs requests, given as (time in ms, node, number), over 10 ms links. Also checks that the run can be replayed.
fn run_requests(requests: &[(u64, u32, u32)], faults: Vec<ScheduledFault>) -> Run<Notary> {
    let setup = Setup { clients: 1, faults, ..Setup::plain(1, NODES, SECOND, constant_ms(10)) };
    let plan = |&(at_ms, to, request): &(u64, u32, u32)| {
        let at = Time(at_ms * MILLISECOND);
        PlannedOperation { at, client: 0, to: NodeId(to), request, timeout: None }
    };
    simulate_and_replay(&setup, &COSTS, requests.iter().map(plan).collect::<Vec<_>>().into())
}

fn forging(node: u32) -> ScheduledFault {
    fault_at(0, Fault::Byzantine(single_node(node), Behaviour::Forging(probability(1.0))))
}

/// The times at which node 3 received notes.
fn arrivals_ms(run: &Run<Notary>) -> Vec<u64> {
    run.facts.iter().filter(|(_, node, _)| node.0 == 3).map(|(at, ..)| at.0 / MILLISECOND).collect()
}

#[test]
fn byzantine_nodes_can_use_only_their_own_keys_and_overheard_signatures() {
    // Nodes 0 and 1 are byzantine. Node 2 honestly signs 7 first.
    for (forgery, is_valid, case) in [
        (8, true, "as itself"),
        (108, true, "as the other byzantine node"),
        (208, false, "as an honest node"),
        (207, true, "a copy of an honest node's signature"),
        (307, false, "the same content as another honest node"),
        (408, false, "as a client"),
        (1007, true, "a certificate of both byzantine nodes and the copied signature"),
        (1008, false, "a certificate of too few signers"),
        (1107, false, "a certificate that names a node that did not sign"),
    ] {
        let run = run_requests(&[(100, 2, 7), (200, 0, forgery)], vec![forging(0), forging(1)]);
        let verified: Vec<&Verified> = run.facts.iter().filter(|(_, node, _)| node.0 == 3).map(|(.., fact)| fact).collect();
        let expected = [&Verified { content: 7, is_valid: true }, &Verified { content: forgery % 100, is_valid }];
        assert_eq!(verified, expected, "{case}");
    }
}

#[test]
#[should_panic(expected = "`signed_request` accepts only the request")]
fn a_replica_cannot_sign_another_request_in_the_name_of_a_client() {
    run_requests(&[(100, 0, 0)], Vec::new());
}

#[test]
fn signatures_count_on_the_wire_and_in_the_totals() {
    let single = run_requests(&[(100, 0, 7)], Vec::new());
    assert_eq!(single.outcome.ledger.between_replicas().bytes, 3 * (4 + 4 + 48), "content, signer and signature");
    assert_eq!(single.outcome.signatures, SignatureTotals { made: 1 + 3 * 2, verified: 3 * 4, rejected: 3 * 2 });
    let aggregate = run_requests(&[(100, 0, 1107)], vec![forging(0)]);
    assert_eq!(aggregate.outcome.ledger.between_replicas().bytes, 3 * (4 + 1 + 48), "content, signer bitmap, signature");
}

#[test]
fn messages_and_responses_wait_for_signing_and_verification() {
    let queued = run_requests(&[(100, 0, 1), (101, 0, 2), (200, 0, 3)], Vec::new());
    assert_eq!(arrivals_ms(&queued), [113, 116, 213], "the second signature waits for the first");
    let completed: Vec<_> = queued.outcome.operations.iter().map(|operation| operation.completed().unwrap()).collect();
    assert_eq!(completed, [103, 106, 203].map(|ms| Time(ms * MILLISECOND)));
    // Node 1 gets a note at 113 ms, and needs 4 verifications and 2 signatures for it.
    assert_eq!(arrivals_ms(&run_requests(&[(100, 0, 1), (114, 1, 2)], Vec::new())), [113, 113 + 14 + 3 + 10]);
}

#[test]
fn a_crash_discards_pending_signatures_and_their_messages() {
    let crash = fault_at(101, crash(single_node(0)));
    let run = run_requests(&[(100, 0, 1), (100, 0, 2), (103, 0, 3)], vec![crash, fault_at(102, Fault::Restart(single_node(0)))]);
    assert_eq!(arrivals_ms(&run), [116]);
}

#[test]
fn only_a_byzantine_node_forges_responses() {
    let run = run_requests(&[(100, 0, 7), (200, 1, 7)], vec![forging(0)]);
    assert_eq!(run.answers, [(7, Some(8)), (7, Some(7))]);
}
