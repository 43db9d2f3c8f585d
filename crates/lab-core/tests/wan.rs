//! Compares wide-area commit latencies with the published values for the same latency matrices. Covers a leaderless quorum, a
//! fixed leader, and Raft with a client in each region.

use crate::common::{parse_with_files, read_included_files, scenarios_folder, single_file};
use quorate_engine::erased::simulate;
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::time::SECOND;
use quorate_engine::*;
use quorate_run::run::{Verify, run_seed};

const EC2_2021: &str = include_str!("../../../scenarios/data/ec2-2021-02-13.csv");
const EC2_2020: &str = include_str!("../../../scenarios/data/ec2-2020-06-05.csv");

/// Places one replica in each of the matrix's five regions.
fn wan_setup(matrix: &str) -> Setup {
    let header = matrix.lines().find(|line| line.starts_with("rtt ms")).unwrap();
    let regions = header.split(',').skip(1).enumerate().map(|(node, name)| format!("{} = {node}\n", name.trim()));
    let text = format!(
        "schema = 1\nname = \"wan\"\nduration = \"60s\"\nnodes = 5\n[protocol.gossip]\n[regions]\n{}\
         [network]\nmatrix = {{ file = \"matrix.csv\" }}\n",
        regions.collect::<String>()
    );
    let setup = parse_with_files(text, &[], &single_file("matrix.csv", matrix)).unwrap().setup(1);
    Setup { clients: 5, ..setup }
}

/// The messages of one operation, in the order in which they are sent. Only a non-leader sends `Forward`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum CommitMessage {
    Forward(OpId),
    Propose(OpId),
    Accept(OpId),
    Done(OpId),
}

impl Wire for CommitMessage {
    fn encode(&self, sink: &mut impl Sink) {
        let (CommitMessage::Forward(operation)
        | CommitMessage::Propose(operation)
        | CommitMessage::Accept(operation)
        | CommitMessage::Done(operation)) = self;
        operation.encode(sink);
    }
}

impl Message for CommitMessage {
    const KINDS: &'static [MessageKind] = &[
        MessageKind::protocol("forward"),
        MessageKind::protocol("propose"),
        MessageKind::protocol("accept"),
        MessageKind::protocol("done"),
    ];

    fn kind(&self) -> usize {
        match self {
            CommitMessage::Forward(_) => 0,
            CommitMessage::Propose(_) => 1,
            CommitMessage::Accept(_) => 2,
            CommitMessage::Done(_) => 3,
        }
    }
}

/// The configuration of the test protocol: who proposes, and how many nodes must accept.
#[derive(Clone, Copy)]
struct CommitRule {
    /// The node that proposes every operation. With `None`, each node proposes the operations that it receives.
    leader: Option<NodeId>,
    /// Number of nodes that must accept, including the proposer.
    quorum: u32,
}

/// A minimal commit protocol that sends each request to all nodes and responds once a quorum has accepted it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Proposer {
    /// One entry per proposal: `(operation, node that received the client's request, number of accepts so far)`.
    proposals: Vec<(OpId, NodeId, u32)>,
}

impl Proposer {
    /// Proposes an operation. The proposer counts as the first accept.
    fn propose(&mut self, ctx: &mut Context<'_, Proposer>, operation: OpId, received_by: NodeId) {
        self.proposals.push((operation, received_by, 1));
        ctx.broadcast(CommitMessage::Propose(operation));
    }
}

impl Actor for Proposer {
    type Options = CommitRule;
    type Message = CommitMessage;
    type Timer = NoTimer;
    type Record = u32;
    type Fact = ();
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &CommitRule) -> Proposer {
        Proposer { proposals: Vec::new() }
    }

    fn recover(&mut self, _: &mut Context<'_, Proposer>, _: &[u32]) {}

    fn message(&mut self, ctx: &mut Context<'_, Proposer>, from: NodeId, message: CommitMessage) {
        match message {
            CommitMessage::Forward(operation) => self.propose(ctx, operation, from),
            CommitMessage::Propose(operation) => ctx.send(from, CommitMessage::Accept(operation)),
            CommitMessage::Accept(operation) => {
                let (_, received_by, accept_count) =
                    self.proposals.iter_mut().find(|(proposed, ..)| *proposed == operation).expect("the operation was proposed");
                *accept_count += 1;
                if *accept_count != ctx.options().quorum {
                    return;
                }
                if *received_by == ctx.node() {
                    ctx.reply(operation, ())
                } else {
                    ctx.send(*received_by, CommitMessage::Done(operation))
                }
            }
            CommitMessage::Done(operation) => ctx.reply(operation, ()),
        }
    }

    fn timer(&mut self, _: &mut Context<'_, Proposer>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Proposer>, operation: OpId, (): ()) {
        match ctx.options().leader {
            Some(leader) if leader != ctx.node() => ctx.send(leader, CommitMessage::Forward(operation)),
            _ => self.propose(ctx, operation, ctx.node()),
        }
    }
}

/// Measures the commit latency for a client at each replica, in hundredths of a millisecond.
fn commit_latencies(matrix: &str, rule: CommitRule) -> Vec<u64> {
    let operation_at = |node| PlannedOperation {
        at: Time(u64::from(node) * SECOND),
        client: node,
        to: NodeId(node),
        request: (),
        timeout: None,
    };
    let run = simulate::<Proposer>(&wan_setup(matrix), &rule, (0..5).map(operation_at).collect::<Vec<_>>().into()).unwrap();
    let operations = run.outcome.operations.iter();
    operations.map(|operation| operation.completed().unwrap().since(operation.invoked().unwrap()) / 10_000).collect()
}

/// Compares the measured latencies with the published ones. `leader` and `quorum` form the [`CommitRule`].
fn check_commit_latencies(matrix: &str, leader: Option<u32>, quorum: u32, published_ms: [f64; 5]) {
    let rule = CommitRule { leader: leader.map(NodeId), quorum };
    // The published values are rounded to a tenth of a millisecond.
    let measured = commit_latencies(matrix, rule);
    let tenths: Vec<u64> = measured.iter().map(|hundredths| (hundredths + 5) / 10).collect();
    let published: Vec<u64> = published_ms.iter().map(|ms| (ms * 10.0).round() as u64).collect();
    assert_eq!(tenths, published, "{leader:?}, quorum {quorum}: {measured:?}");
}

#[test]
fn commit_latencies_match_those_published_in_2021() {
    check_commit_latencies(EC2_2021, None, 3, [135.9, 135.9, 175.7, 78.6, 173.2]);
    // The published values for a leader in Ireland match a quorum of two, not a majority.
    check_commit_latencies(EC2_2021, Some(0), 2, [72.2, 208.1, 248.0, 144.5, 252.8]);
    // With a majority quorum, the same leader is slower.
    check_commit_latencies(EC2_2021, Some(0), 3, [135.9, 271.8, 311.6, 208.1, 316.5]);
}

#[test]
fn commit_latencies_match_those_published_in_2020() {
    check_commit_latencies(EC2_2020, None, 3, [70.5, 59.9, 72.5, 127.3, 111.7]);
    check_commit_latencies(EC2_2020, Some(1), 3, [119.8, 59.9, 81.0, 201.1, 171.6]);
}

/// Runs `scenarios/raft/client-distance.toml`, modified by `edit`, with the leader at node `leader` and the client at node
/// `home`. Returns the latencies in nanoseconds. The first is that of the operator's leadership change, and the rest are those of
/// the client's updates.
fn raft_latencies(leader: u32, home: u32, edit: impl Fn(&str) -> String) -> Vec<u64> {
    let path = scenarios_folder().join("raft/client-distance.toml");
    let text = edit(&std::fs::read_to_string(&path).unwrap());
    let flags = [format!("parameters.leads={leader}"), format!("parameters.home={home}")];
    let files = read_included_files(text.as_bytes(), path.parent().unwrap());
    let plan = parse_with_files(text, &flags.each_ref().map(String::as_str), &files).unwrap();
    let report = run_seed(&plan, plan.seed, Verify::IfExpected).unwrap();
    let operations = report.outcome.operations.iter();
    operations.map(|operation| operation.completed().unwrap().since(operation.invoked().unwrap())).collect()
}

/// Places the client at each node in turn, and asserts that every update takes that node's entry of `expected_ms`.
fn check_raft(leader: u32, edit: impl Fn(&str) -> String, expected_ms: [f64; 5]) {
    for (home, expected) in (0..).zip(expected_ms) {
        let latencies = raft_latencies(leader, home, &edit);
        assert_eq!(latencies.len(), 21);
        for latency_ns in &latencies[1..] {
            let tenths = (latency_ns + 50_000) / 100_000;
            assert_eq!(tenths, (expected * 10.0).round() as u64, "a client at node {home}: {latency_ns} ns");
        }
    }
}

#[test]
fn raft_latency_includes_the_distance_from_client_to_leader() {
    check_raft(0, str::to_string, [135.9, 271.8, 311.6, 208.1, 316.5]);
    let use_2020_matrix = |text: &str| {
        let names = ["ireland", "n-california", "singapore", "canada", "sao-paulo"].into_iter();
        let regions = names.zip(["virginia", "california", "oregon", "ireland", "japan"]);
        let text = text.replace("ec2-2021-02-13", "ec2-2020-06-05");
        regions.fold(text, |text, (old_name, new_name)| text.replace(&format!("\n{old_name} ="), &format!("\n{new_name} =")))
    };
    check_raft(1, use_2020_matrix, [119.8, 59.9, 81.0, 201.1, 171.6]);
}

#[test]
fn operators_have_the_latency_of_their_region() {
    // An operator in São Paulo asks to transfer leadership to Ireland, which already leads. The request takes one round trip plus
    // one commit.
    let second_change = "[[workload.changes]]\nat = \"8s\"\nfrom = 4\nlead = 0\n\n[[workload.clients]]";
    let latencies = raft_latencies(0, 0, |text| text.replace("[[workload.clients]]", second_change));
    assert_eq!(latencies[1], 316_450_000);
}
