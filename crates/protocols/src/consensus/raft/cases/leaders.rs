//! Tests leader hints: a server that is cut off from the leader learns from its peers who leads, until its next timeout.

use super::cluster::{Cluster, Id, id_of, node_of, node_set, test_options};
use crate::consensus::raft::message::{Message, Vote};
use crate::consensus::raft::options::Options;
use quorate_engine::workload::AdminCommand;

/// Cuts the link between leader 1 and server 3, and lets server 3 campaign. Returns the leader to which server 3 then redirects
/// clients. `others_hear_leader` is whether the other servers are still in contact with server 1.
fn leader_known_to_3(pre_vote: bool, others_hear_leader: bool) -> Option<Id> {
    let mut cluster = Cluster::led_by_1(&Options { pre_vote, check_quorum: true, ..test_options(1..=3, []) });
    if !others_hear_leader {
        cluster.forget_leaders();
    }
    cluster.campaign(3);
    assert_eq!(cluster.server(3).leader(), None, "the election timeout clears the known leader");
    let is_between_1_and_3 = |from: Id, to: Id, _: &Message| (from, to) == (1, 3) || (from, to) == (3, 1);
    cluster.drop_messages(is_between_1_and_3);
    cluster.deliver(|from, to, _| from != 1 && to != 1);
    assert_eq!(cluster.server(1).leading_term(), Some(1));
    assert_eq!(cluster.check_invariants(), Ok(()));
    cluster.server(3).leader().map(id_of)
}

#[test]
fn a_refused_vote_names_the_leader() {
    for pre_vote in [true, false] {
        // If nobody hears from the leader, server 3 is elected.
        for (others_hear_leader, leader) in [(true, 1), (false, 3)] {
            assert_eq!(leader_known_to_3(pre_vote, others_hear_leader), Some(leader), "pre-vote {pre_vote}");
        }
    }
}

#[test]
fn a_removed_server_forgets_a_leader_learned_from_delayed_messages() {
    let mut cluster = Cluster::led_by_1(&Options { pre_vote: true, check_quorum: true, ..test_options(1..=3, []) });
    cluster.send_admin_command(1, AdminCommand::RemoveMembers(node_set(&[3])));
    cluster.stabilize();
    assert!(!cluster.server(3).is_member);
    let term = cluster.server(3).term;
    let refusal = Message::Vote(Vote { term, generation: 0, is_granted: false, is_pre_vote: true, leader: Some(node_of(1)) });
    let late_messages: [&dyn Fn(&mut Cluster); 2] =
        [&|cluster| cluster.inject(2, 3, refusal.clone()), &|cluster| cluster.heartbeat_from(1, 3, term, 0)];
    for deliver in late_messages {
        cluster.campaign(3);
        deliver(&mut cluster);
        assert_eq!(cluster.server(3).leader().map(id_of), Some(1));
        cluster.campaign(3);
        assert_eq!(cluster.server(3).leader(), None, "server 1 may be gone by now");
    }
}

#[test]
fn a_server_that_lags_when_it_is_removed_learns_of_its_removal_at_once() {
    let mut cluster = Cluster::led_by_1(&Options { pipeline_max: 1, ..test_options(1..=3, []) });
    // The command fills the pipeline to server 3, so the removal commits before the leader can send it there.
    cluster.propose(1);
    cluster.send_admin_command(1, AdminCommand::RemoveMembers(node_set(&[3])));
    cluster.deliver(|_, to, _| to != 3);
    cluster.stabilize();
    assert_eq!(cluster.log_terms(3).len() + 1, cluster.log_terms(1).len(), "server 3 must lack the new configuration");
    assert!(!cluster.server(3).is_member);
}
