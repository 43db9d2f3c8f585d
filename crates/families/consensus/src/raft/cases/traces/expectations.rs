//! Evaluates the `expect` objects of Raft interaction tests against the state of the cluster.

use super::{ScriptRun, SentHeartbeat};
use crate::raft::cases::cluster::{Cluster, ServerId};
use crate::raft::cases::fields::{CaseResult, Fields, check_equal, parse_number, parse_numbers};
use crate::raft::log::{Index, Term};
use crate::raft::message::{Message, Timer, Vote};
use crate::raft::monitor::Fact;
use quorate_engine::collections::ChunkSet;
use serde_json::Value;

/// Whether a value is the name of one of etcd's replication states.
fn is_replication_state(value: &Value) -> bool {
    let text = value.as_str().unwrap_or_default().to_lowercase();
    ["probe", "replicate", "snapshot"].contains(&text.trim_start_matches("state"))
}

/// Expectations on the commit index. If one fails, it is checked again after a heartbeat has updated the followers.
const COMMIT_EXPECTATIONS: &[&str] = &["commit", "commit_index", "committed_log_terms", "all_commits_equal", "commits_equal"];

impl ScriptRun {
    /// Checks the step's `expect` object, if any. Its optional key `node` selects the server that the other keys describe.
    pub(super) fn check_expectations(&self, step: &Fields<'_>) -> CaseResult<()> {
        if step.get("expect").is_none() {
            return Ok(());
        }
        let expect = step.object("expect")?;
        let target_id = expect.number("node")?;
        self.cluster.check_servers_exist(target_id.as_slice())?;
        for (key, value) in expect.entries().filter(|(key, _)| !["node", "note"].contains(key)) {
            expect.mark_read(key);
            // A key may name another server, such as "node 3 role".
            let words: Vec<&str> = key.split([' ', '_']).collect();
            let named_id = match words[..] {
                ["node", number, ..] => number.parse::<ServerId>().ok(),
                _ => None,
            };
            let (server_id, name) = match named_id {
                Some(named_id) => (Some(named_id), words[2..].join("_")),
                None => (target_id, words.join("_")),
            };
            self.cluster.check_servers_exist(server_id.as_slice())?;
            let mut result = self.check_expectation(&self.cluster, server_id, &name, value);
            if result.is_err() && COMMIT_EXPECTATIONS.contains(&name.as_str()) {
                result = self.check_expectation(&self.after_heartbeat(), server_id, &name, value);
            }
            result.map_err(|error| format!("expect {key:?}: {error}"))?;
        }
        expect.mark_read("note");
        expect.check_all_read()
    }

    /// Returns a copy of the cluster after one more heartbeat. etcd's scripts assume that followers learn the commit index at
    /// once, whereas in this implementation followers learn the commit index from the leader's next message.
    fn after_heartbeat(&self) -> Cluster {
        let mut cluster = self.cluster.clone();
        if let Some(leader) = cluster.leader() {
            cluster.fire_timer(leader, Timer::Heartbeat);
            cluster.stabilize();
        }
        cluster
    }

    /// Checks the expectation `name` on server `target_id`, or on all live, connected servers if `target_id` is `None`.
    fn check_expectation(&self, cluster: &Cluster, target_id: Option<ServerId>, name: &str, value: &Value) -> CaseResult<()> {
        let connected_ids = || cluster.live_ids().filter(|id| !cluster.isolated_servers.contains(id)).collect();
        let ids: Vec<ServerId> = target_id.map_or_else(connected_ids, |target_id| vec![target_id]);
        let is_target = |id: ServerId| target_id.is_none_or(|target_id| target_id == id);
        let server_or_leader =
            || target_id.or(cluster.leader()).ok_or_else(|| format!("{name} needs a `node` if there is no leader"));
        let configuration = || server_or_leader().map(|id| &cluster.server(id).configuration);
        let (named_server, leader) = (target_id.ok_or("`node` is missing"), cluster.leader().ok_or("there is no leader"));
        let replication_state = || -> CaseResult<_> { Ok(cluster.replication_state(leader?, named_server?)) };
        let expected_ids = || parse_numbers(name, value).map(ChunkSet::from_iter);
        let expected_flag = || value.as_bool().ok_or_else(|| format!("expected true or false, got {value}"));
        let is_granted_vote = |message: &Message| matches!(message, Message::Vote(Vote { is_granted: true, .. }));
        let has_granted_vote =
            cluster.delivered_messages.iter().any(|(from, _, message)| is_target(*from) && is_granted_vote(message));
        match name {
            "replicating" => check_equal(name, replication_state()? == Some("replicate"), expected_flag()?),
            "progress" | "replication_state" | "follower_state" | "state" if is_replication_state(value) => {
                let expected = value.as_str().unwrap_or_default().to_lowercase();
                check_equal(name, replication_state()?, Some(expected.trim_start_matches("state")))
            }
            "outgoing" | "voters_outgoing" => check_equal(name, Cluster::server_ids(&configuration()?.outgoing), expected_ids()?),
            "leader_unchanged" => check_equal(name, cluster.leader() == self.leader_before, expected_flag()?),
            "no_leader" => check_equal(name, cluster.leader().is_none(), expected_flag()?),
            "role" | "state" => check_equal(name, Value::from(cluster.role(server_or_leader()?)), value.clone()),
            "leader" => {
                let expected = if value.as_bool() == Some(false) || value.is_null() { 0 } else { parse_number(name, value)? };
                check_equal(name, cluster.leader().unwrap_or(0), expected)
            }
            "term" => ids.iter().try_for_each(|id| {
                check_equal(&format!("the term of {id}"), cluster.server(*id).term, parse_number(name, value)?)
            }),
            "term_unchanged" | "terms_unchanged" | "term_not_increased" => {
                let has_changed = ids.iter().any(|id| cluster.server(*id).term != self.terms_before[id]);
                check_equal(name, !has_changed, expected_flag()?)
            }
            "commit" | "commit_index" => ids.iter().try_for_each(|id| {
                check_equal(&format!("the commit index of {id}"), cluster.server(*id).commit_index, parse_number(name, value)?)
            }),
            "log_terms" => {
                let log = parse_numbers(name, value)?;
                ids.iter().try_for_each(|id| check_equal(&format!("the log of {id}"), cluster.log_terms(*id), &log[..]))
            }
            "committed_log_terms" => {
                let log = parse_numbers(name, value)?;
                ids.iter().try_for_each(|id| {
                    check_equal(&format!("the committed entries of {id}"), cluster.committed_terms(*id), &log[..])
                })
            }
            "all_logs_equal" | "logs_equal" => {
                let logs: ChunkSet<Vec<Term>> = ids.iter().map(|id| cluster.log_terms(*id)).collect();
                let are_entries_equal = ids.windows(2).all(|pair| cluster.server(pair[0]).log == cluster.server(pair[1]).log);
                check_equal(name, logs.len() == 1 && are_entries_equal, expected_flag()?)
            }
            "all_commits_equal" | "commits_equal" => {
                let commits: ChunkSet<Index> = ids.iter().map(|id| cluster.server(*id).commit_index).collect();
                check_equal(name, commits.len() == 1, expected_flag()?)
            }
            "config" | "voters" | "configuration" => {
                let server = cluster.server(server_or_leader()?);
                check_equal(name, Cluster::server_ids(&server.configuration.voters), expected_ids()?)?;
                check_equal("whether the configuration is joint", server.configuration.is_joint(), false)?;
                let committed = cluster.live_ids().map(|id| cluster.server(id).commit_index).max().unwrap_or(0);
                check_equal("whether the configuration is committed", server.configuration_index <= committed, true)
            }
            "learners" => check_equal(name, Cluster::server_ids(&configuration()?.learners), expected_ids()?),
            "left_joint" | "auto_left_joint" | "leaves_joint" | "joint_left" => {
                check_equal(name, !configuration()?.is_joint(), expected_flag()?)
            }
            "joint" | "in_joint" => check_equal(name, configuration()?.is_joint(), expected_flag()?),
            "grants_vote" | "vote_granted" | "votes_granted" | "pre_votes_granted" | "pre_vote_granted" | "granted" => {
                check_equal(name, has_granted_vote, expected_flag()?)
            }
            // Silence counts as rejection, because voters that hear from a leader need not answer (Ongaro's thesis, §4.2.3).
            "votes_rejected" | "vote_rejected" | "pre_votes_rejected" | "prevotes_rejected" | "prevote_rejected"
            | "pre_vote_rejected" => {
                let is_vote_request = |message: &Message| matches!(message, Message::RequestVote { .. });
                if !cluster.delivered_messages.iter().any(|(_, to, message)| is_target(*to) && is_vote_request(message)) {
                    return Err("no vote request was delivered".into());
                }
                check_equal(name, !has_granted_vote, expected_flag()?)
            }
            "commit_caught_up_by_heartbeat_response" | "commit_caught_up" | "commit_caught_up_by_heartbeat" => {
                let follower = named_server?;
                let (commit, leader_commit) = (cluster.server(follower).commit_index, cluster.server(leader?).commit_index);
                let has_caught_up = self.commits_before[&follower] < leader_commit && commit == leader_commit;
                check_equal("whether the follower lagged and has caught up", has_caught_up, expected_flag()?)?;
                check_equal("whether the follower got a heartbeat", self.heartbeats.iter().any(|sent| sent.to == follower), true)
            }
            "heartbeat_commit_never_above" => {
                check_equal(name, value.clone(), Value::from("min(leader commit, match[follower])"))?;
                if self.heartbeats.is_empty() {
                    return Err("no heartbeat was sent".into());
                }
                let too_high = self.heartbeats.iter().find(|sent| sent.commit > sent.commit_max);
                let Some(SentHeartbeat { to, commit, commit_max }) = too_high else { return Ok(()) };
                Err(format!("a heartbeat to {to} has commit index {commit}, above {commit_max}"))
            }
            "no_panic" => check_equal(name, cluster.check_invariants().is_ok(), expected_flag()?),
            "follower_catches_up" | "catches_up" | "caught_up" => {
                let (follower, leader) = (target_id.or(self.lagging_follower).ok_or("no follower lags")?, leader?);
                let log_ends =
                    [follower, leader].map(|id| (cluster.server(id).log.last_position(), cluster.server(id).commit_index));
                check_equal("the follower's last entry and commit index", log_ends[0], log_ends[1])?;
                let install_count =
                    cluster.count_facts(|reporter, fact| reporter == follower && matches!(fact, Fact::Installed { .. }));
                match value.as_str() {
                    Some("by snapshot") => check_equal("whether the follower installed a snapshot", install_count > 0, true),
                    Some("by append" | "by entries" | "by log") => check_equal("installed snapshots", install_count, 0),
                    _ if value.as_bool() == Some(true) => Ok(()),
                    _ => Err(format!("unknown value {value}")),
                }
            }
            "snapshot_installed" | "installs_snapshot" => {
                let install_count = cluster.count_facts(|id, fact| is_target(id) && matches!(fact, Fact::Installed { .. }));
                let has_installed = install_count > if target_id.is_none() { self.snapshot_installs_before } else { 0 };
                check_equal(name, has_installed, expected_flag()?)
            }
            // Let the server campaign in a copy of the cluster, and check that neither the leader nor the leader's term changes.
            "campaign_ignored" => {
                let follower = named_server?;
                let mut cluster_copy = cluster.clone();
                let leader_and_term = |cluster: &Cluster| cluster.leader().map(|leader| (leader, cluster.server(leader).term));
                cluster_copy.campaign(follower);
                cluster_copy.stabilize();
                let is_unchanged = leader_and_term(&cluster_copy) == leader_and_term(cluster);
                check_equal(name, is_unchanged && cluster_copy.role(follower) != "leader", expected_flag()?)
            }
            _ => Err("unknown expectation".into()),
        }
    }
}
