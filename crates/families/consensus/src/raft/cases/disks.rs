//! Tests Raft with hung disks, which never complete a write: on the leader, on a follower, or on both.

use super::cluster::{Cluster, ServerId, id_of, test_options};
use crate::raft::message::{Message, Timer};

/// Elects server 1 in a cluster of three, then hangs the disks of the servers in `hung_servers`.
fn cluster_with_hung_disks(hung_servers: impl IntoIterator<Item = ServerId>) -> Cluster {
    let mut cluster = Cluster::led_by_server_1(&test_options(1..=3, []));
    cluster.hung_disks.extend(hung_servers);
    cluster
}

/// Sends a client's write to server 1 and delivers all messages. Returns whether the write was committed.
fn try_commit_write(cluster: &mut Cluster) -> bool {
    cluster.propose(1);
    cluster.stabilize();
    cluster.server(1).commit_index == cluster.server(1).log.last_index()
}

/// Simulates election timeouts on leader 1. Its quorum check, which also detects a hung disk, runs once per timeout.
fn pass_election_timeouts(cluster: &mut Cluster, timeout_count: usize) {
    for _ in 0..timeout_count {
        cluster.fire_timer(1, Timer::QuorumCheck);
    }
}

#[test]
fn followers_commit_without_the_leaders_disk() {
    let mut cluster = cluster_with_hung_disks([1]);
    assert!(try_commit_write(&mut cluster) && try_commit_write(&mut cluster), "the two followers have both entries on disk");
    cluster.crash(1);
    cluster.restart(1);
    let last_index = |id| cluster.server(id).log.last_index();
    assert_eq!(last_index(1) + 2, last_index(2), "the leader had neither entry on disk");
    cluster.forget_leaders();
    cluster.campaign(1);
    cluster.stabilize();
    assert_eq!(cluster.leader(), None, "a server that lacks committed entries is not elected");
}

#[test]
fn the_leaders_log_counts_only_once_it_is_on_disk() {
    let mut cluster = cluster_with_hung_disks([1, 2]);
    assert!(!try_commit_write(&mut cluster), "only one of three servers has the entry on disk");
    cluster.hung_disks.remove(&1);
    cluster.stabilize();
    assert_eq!(cluster.server(1).commit_index, cluster.server(1).log.last_index());
}

#[test]
fn a_leader_with_a_hung_disk_steps_down() {
    let mut cluster = cluster_with_hung_disks([1]);
    assert!(try_commit_write(&mut cluster));
    // A disk counts as hung only after more than ten election timeouts without a completed write.
    pass_election_timeouts(&mut cluster, 10);
    assert_eq!(cluster.leader(), Some(1), "the disk may just be slow, so the leader must not step down yet");
    pass_election_timeouts(&mut cluster, 1);
    cluster.stabilize();
    let leader = cluster.leader().expect("another server is elected at once");
    assert_ne!(leader, 1);
    assert_eq!(cluster.server(1).leader().map(id_of), Some(leader), "the former leader follows");
    assert_eq!(cluster.check_invariants(), Ok(()));
}

#[test]
fn a_leader_stays_when_its_disk_is_slow_or_nobody_else_can_lead() {
    let mut slow_disk = cluster_with_hung_disks([1]);
    for _ in 0..5 {
        assert!(try_commit_write(&mut slow_disk));
        pass_election_timeouts(&mut slow_disk, 10);
        slow_disk.hung_disks.clear();
        slow_disk.complete_local_work();
        slow_disk.hung_disks.insert(1);
    }
    assert_eq!(slow_disk.leader(), Some(1));
    let mut no_successor = cluster_with_hung_disks([1, 2]);
    assert!(!try_commit_write(&mut no_successor));
    pass_election_timeouts(&mut no_successor, 30);
    // Staying is useful, because the leader can still answer reads.
    assert_eq!(no_successor.leader(), Some(1), "no other server can win without the leader's vote");
}

#[test]
fn a_candidate_with_a_hung_disk_starts_only_one_term() {
    let mut cluster = cluster_with_hung_disks([2]);
    cluster.forget_leaders();
    for _ in 0..5 {
        cluster.campaign(2);
    }
    assert_eq!((cluster.server(2).term, cluster.role(2)), (2, "candidate"));
    assert!(cluster.in_flight().iter().all(|sent| !matches!(sent.message, Message::RequestVote { .. })));
    cluster.stabilize();
    assert_eq!(cluster.leader(), Some(1), "no other server has heard of the new term");
}
