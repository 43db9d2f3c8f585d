//! Tests how a Raft server without leader contact learns who leads (a hint in a refused vote), and whether it was removed.

use super::cluster::{Cluster, ServerId, id_of, node_of, node_set, test_options};
use crate::raft::message::{Message, Vote};
use crate::raft::options::{Options, ReadMode};
use quorate_engine::workload::AdminCommand;

/// Cuts the link between leader 1 and server 3, and lets server 3 campaign. Returns the leader to which server 3 then redirects
/// clients. If `voter_hears_leader` is true, server 2 has recently heard from the leader, and therefore refuses its vote.
fn leader_known_to_cut_off_server(pre_vote: bool, voter_hears_leader: bool) -> Option<ServerId> {
    let mut cluster = Cluster::led_by_server_1(&Options { pre_vote, check_quorum: true, ..test_options(1..=3, []) });
    if !voter_hears_leader {
        cluster.forget_leaders();
    }
    cluster.campaign(3);
    assert_eq!(cluster.server(3).leader(), None, "the election timeout clears the known leader");
    let is_between_1_and_3 = |from: ServerId, to: ServerId, _: &Message| (from, to) == (1, 3) || (from, to) == (3, 1);
    cluster.drop_messages(is_between_1_and_3);
    cluster.deliver(|from, to, _| from != 1 && to != 1);
    assert_eq!(cluster.server(1).leading_term(), Some(1));
    assert_eq!(cluster.check_invariants(), Ok(()));
    cluster.server(3).leader().map(id_of)
}

#[test]
fn a_refused_vote_names_the_leader() {
    for pre_vote in [true, false] {
        // If server 2 has lost contact with the leader too, server 3 is elected.
        for (voter_hears_leader, leader) in [(true, 1), (false, 3)] {
            assert_eq!(leader_known_to_cut_off_server(pre_vote, voter_hears_leader), Some(leader), "pre-vote {pre_vote}");
        }
    }
}

#[test]
fn a_lease_outlasts_a_higher_term_and_a_restart() {
    let options = Options { read_mode: ReadMode::Lease, check_quorum: true, ..test_options(1..=3, []) };
    for restarts in [false, true] {
        let mut cluster = Cluster::new(&options, vec![Default::default(); 3]);
        cluster.forget_leaders();
        cluster.campaign(1);
        cluster.stabilize();
        assert_eq!(cluster.server(1).leading_term(), Some(1));
        cluster.raise_term(2, 2);
        let last = cluster.server(3).log.last_position();
        if restarts {
            // The new term reaches the disk before the server refuses this request.
            cluster.inject(3, 2, Message::RequestVote { term: 1, last, is_pre_vote: false, is_transfer: false });
            cluster.crash(2);
            cluster.restart(2);
        }
        assert_eq!(cluster.server(2).term, 2);
        let vote_of_2 = |cluster: &mut Cluster| {
            cluster.inject(3, 2, Message::RequestVote { term: 2, last, is_pre_vote: false, is_transfer: false });
            cluster.server(2).voted_for.map(id_of)
        };
        assert_eq!(vote_of_2(&mut cluster), None, "server 1 may still hold a lease from server 2");
        cluster.forget_leaders();
        assert_eq!(vote_of_2(&mut cluster), Some(3));
    }
}

#[test]
fn a_removed_server_forgets_a_leader_learned_from_delayed_messages() {
    let mut cluster = Cluster::led_by_server_1(&Options { pre_vote: true, check_quorum: true, ..test_options(1..=3, []) });
    cluster.send_admin_command(1, AdminCommand::RemoveMembers(node_set(&[3])));
    cluster.stabilize();
    assert!(!cluster.server(3).is_member);
    let term = cluster.server(3).term;
    let refusal = Message::Vote(Vote { term, generation: 0, is_granted: false, is_pre_vote: true, leader: Some(node_of(1)) });
    let delayed_deliveries: [&dyn Fn(&mut Cluster); 2] =
        [&|cluster| cluster.inject(2, 3, refusal.clone()), &|cluster| cluster.inject_heartbeat(1, 3, term, 0)];
    for deliver in delayed_deliveries {
        // `campaign` fires the election timer, which makes server 3 forget the leader.
        cluster.campaign(3);
        deliver(&mut cluster);
        assert_eq!(cluster.server(3).leader().map(id_of), Some(1));
        cluster.campaign(3);
        assert_eq!(cluster.server(3).leader(), None, "server 1 may be gone by now");
    }
}

#[test]
fn a_server_that_lags_when_it_is_removed_learns_of_its_removal_at_once() {
    let mut cluster = Cluster::led_by_server_1(&Options { pipeline_max: 1, ..test_options(1..=3, []) });
    // The command fills the pipeline to server 3, so the removal commits before the leader can replicate the removal to server 3.
    cluster.propose(1);
    cluster.send_admin_command(1, AdminCommand::RemoveMembers(node_set(&[3])));
    cluster.deliver(|_, to, _| to != 3);
    cluster.stabilize();
    assert_eq!(cluster.log_terms(3).len() + 1, cluster.log_terms(1).len(), "server 3 must lack the new configuration");
    assert!(!cluster.server(3).is_member);
}
