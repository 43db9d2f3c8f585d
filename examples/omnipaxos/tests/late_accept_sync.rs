//! The smallest schedule in which omnipaxos 0.2.4 loses a decided entry because one message is late. The test does not use
//! quorate: it drives three omnipaxos nodes directly, with the library's own in-memory storage.

use omnipaxos::messages::Message;
use omnipaxos::messages::sequence_paxos::PaxosMessage;
use omnipaxos::storage::NoSnapshot;
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, OmniPaxosConfig, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;

#[derive(Clone, PartialEq, Debug)]
struct Entry(u32);

impl omnipaxos::storage::Entry for Entry {
    type Snapshot = NoSnapshot;
}

/// Three nodes, and the messages in flight between them.
struct Cluster {
    nodes: Vec<OmniPaxos<Entry, MemoryStorage<Entry>>>,
    messages: Vec<PaxosMessage<Entry>>,
}

impl Cluster {
    fn new() -> Cluster {
        let node = |pid| {
            let cluster_config = ClusterConfig { configuration_id: 1, nodes: vec![1, 2, 3], flexible_quorum: None };
            // The election timeout is long enough never to fire, because the test picks the leaders.
            let server_config =
                ServerConfig { pid, election_tick_timeout: 1_000, resend_message_tick_timeout: 1, ..ServerConfig::default() };
            let config = OmniPaxosConfig { cluster_config, server_config };
            config.build(MemoryStorage::default()).expect("the configuration is valid")
        };
        Cluster { nodes: [1, 2, 3].map(node).into(), messages: Vec::new() }
    }

    fn node(&mut self, pid: u64) -> &mut OmniPaxos<Entry, MemoryStorage<Entry>> {
        &mut self.nodes[pid as usize - 1]
    }

    /// Takes the oldest message of this kind from the network.
    fn take(&mut self, from: u64, to: u64, kind: &str) -> PaxosMessage<Entry> {
        for node in &mut self.nodes {
            let mut sent = Vec::new();
            node.take_outgoing_messages(&mut sent);
            self.messages.extend(sent.into_iter().filter_map(|message| match message {
                Message::SequencePaxos(message) => Some(message),
                Message::BLE(_) => None,
            }));
        }
        let is_wanted = |message: &PaxosMessage<Entry>| {
            (message.from, message.to) == (from, to) && format!("{:?}", message.msg).starts_with(&format!("{kind}("))
        };
        let index = self.messages.iter().position(is_wanted).unwrap_or_else(|| panic!("no {kind} from {from} to {to}"));
        self.messages.remove(index)
    }

    fn deliver(&mut self, from: u64, to: u64, kind: &str) {
        let message = self.take(from, to, kind);
        self.node(to).handle_incoming(Message::SequencePaxos(message));
    }

    /// Node 2 has noticed a gap in the leader's messages. It asks for a new `Prepare` and receives it, so it promises again.
    fn prepare_again(&mut self) {
        self.deliver(2, 1, "PrepareReq");
        self.deliver(1, 2, "Prepare");
    }
}

#[test]
fn two_leaders_decide_different_entries_at_the_same_position() {
    let mut cluster = Cluster::new();
    // Node 1 becomes leader with node 2's promise. Node 2 resends its promise before the reply arrives, and so gets two replies.
    cluster.node(1).try_become_leader();
    cluster.deliver(1, 2, "Prepare");
    cluster.node(2).tick();
    cluster.deliver(2, 1, "Promise");
    cluster.deliver(2, 1, "Promise");
    cluster.deliver(1, 2, "AcceptSync");
    let late = cluster.take(1, 2, "AcceptSync");

    // Nodes 1 and 2 accept an entry, which decides it.
    cluster.node(1).append(Entry(1)).expect("the configuration stays");
    cluster.deliver(1, 2, "AcceptDecide");
    cluster.prepare_again();
    cluster.deliver(2, 1, "Promise");
    cluster.deliver(1, 2, "AcceptSync");
    cluster.deliver(2, 1, "Accepted");
    cluster.deliver(2, 1, "Accepted");
    assert!(matches!(cluster.node(1).read(0), Some(LogEntry::Decided(Entry(1)))));

    // A message is lost, so node 2 has to promise again. Then the late reply to its first promise arrives. The reply has the same
    // ballot, so node 2 replaces its log with the empty log in the reply.
    cluster.take(1, 2, "Decide");
    cluster.node(1).append(Entry(2)).expect("the configuration stays");
    cluster.deliver(1, 2, "AcceptDecide");
    cluster.prepare_again();
    cluster.node(2).handle_incoming(Message::SequencePaxos(late));
    assert_eq!(cluster.node(2).get_accepted_idx(), 0);

    // Node 1 is cut off. Node 3 becomes leader with the promise of node 2, which has lost the decided entry.
    cluster.node(3).try_become_leader();
    cluster.deliver(3, 2, "Prepare");
    cluster.take(2, 1, "Promise");
    cluster.deliver(2, 3, "Promise");
    cluster.deliver(3, 2, "AcceptSync");
    cluster.node(3).append(Entry(3)).expect("the configuration stays");
    cluster.deliver(3, 2, "AcceptDecide");
    cluster.deliver(2, 3, "Accepted");
    cluster.deliver(2, 3, "Accepted");
    assert!(matches!(cluster.node(1).read(0), Some(LogEntry::Decided(Entry(1)))));
    assert!(matches!(cluster.node(3).read(0), Some(LogEntry::Decided(Entry(3)))));
}
