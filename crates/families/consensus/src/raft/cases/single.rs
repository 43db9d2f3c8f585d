//! Runs the JSON test cases that have three parts: a `setup`, a single `stimulus` such as a vote request, and `expect`.

use super::cluster::{Cluster, PersistentState, ServerId, id_of, node_of, noop_entry, test_options};
use super::fields::{CaseResult, Fields, check_equal, parse_numbers};
use crate::raft::log::{Entries, Index, Position, Term};
use crate::raft::message::{Append, AppendReason, AppendResult, Message, Timer};
use quorate_engine::SharedContent;
use serde_json::Value;

/// A server under test. The other servers send only the messages that the case specifies.
struct ServerUnderTest {
    cluster: Cluster,
    me: ServerId,
}

impl ServerUnderTest {
    /// Builds a server in the state that the case's `setup` describes: role, term, vote, log, commit index and known leader.
    fn from_setup(case: &Fields<'_>) -> CaseResult<ServerUnderTest> {
        let setup = case.object("setup")?;
        let me = setup.number("self")?.unwrap_or(1);
        let voters = match (setup.number("nodes")?, setup.numbers("voters")?) {
            (Some(nodes), None) => (1..=nodes).collect(),
            (None, Some(voters)) => voters,
            _ => return Err("setup needs exactly one of `nodes` and `voters`".into()),
        };
        let learners = setup.numbers("learners")?.unwrap_or_default();
        let server_count = voters.iter().chain(&learners).copied().max().unwrap_or(0).max(me);
        if me == 0 {
            return Err("setup.self is 0, but servers are numbered from 1".into());
        }
        let role = setup.text("role")?.unwrap_or("follower");
        let log = setup.numbers_aliased(&["log_terms", "log"])?.unwrap_or_default();
        let term = setup.number("term")?;
        let target_term = term.unwrap_or(log.last().copied().unwrap_or(0) + u64::from(role != "follower"));
        let election_entries = setup.numbers("appended_on_election")?;
        let mut options = test_options(voters.iter().copied(), learners);
        options.check_quorum = setup.flag("check_quorum")?.unwrap_or(false);
        options.pre_vote = setup.flag("pre_vote")?.unwrap_or(false);
        let expects_no_entries = election_entries.as_ref().is_some_and(Vec::is_empty);
        options.leader_noop = setup.flag("noop")?.unwrap_or(!expects_no_entries);
        let voted_for = setup.number_aliased(&["voted_for", "vote"])?.filter(|candidate| *candidate > 0);
        let (commit, leader) = (setup.number("commit")?, setup.number_aliased(&["leader", "lead"])?);
        setup.mark_read("note");
        setup.check_all_read()?;
        // A candidate or leader starts one term early, and reaches `target_term` through an election. A leader appends the log
        // entries of `target_term` only after that election.
        let current_term_entry_count = if role == "leader" { log.iter().filter(|term| **term == target_term).count() } else { 0 };
        let needs_election = role == "candidate" || role == "leader";
        if needs_election && target_term == 0 {
            return Err(format!("setup.term must be at least 1 for a {role}"));
        }
        let initial_term = if needs_election { target_term - 1 } else { target_term };
        let initial_log = log[..log.len() - current_term_entry_count].to_vec();
        if let Some(last_term) = initial_log.last().filter(|last_term| **last_term > initial_term) {
            return Err(format!("a log that ends in term {last_term} is impossible for a {role} of term {target_term}"));
        }
        let mut states = vec![PersistentState::default(); server_count as usize];
        states[me as usize - 1] =
            PersistentState { term: initial_term, voted_for: if needs_election { None } else { voted_for }, log: initial_log };
        let mut test = ServerUnderTest { cluster: Cluster::new(&options, states), me };
        test.enter_role(role, current_term_entry_count, &voters)?;
        if let Some(leader) = leader.filter(|leader| *leader > 0 && *leader != me) {
            test.cluster.inject_heartbeat(leader, me, target_term, commit.unwrap_or(0));
        }
        test.reach_commit_index(commit, target_term)?;
        if let Some(terms) = election_entries {
            let log = test.cluster.log_terms(me);
            check_equal("appended on election", &log[log.len() - terms.len()..], &terms[..])?;
        }
        test.cluster.drop_all_messages();
        Ok(test)
    }

    /// Brings the server into its role. A leader then appends entries until its term has `current_term_entry_count` entries.
    fn enter_role(&mut self, role: &str, current_term_entry_count: usize, voters: &[ServerId]) -> CaseResult<()> {
        let (cluster, me) = (&mut self.cluster, self.me);
        match role {
            "follower" => {}
            "candidate" | "leader" | "pre-candidate" | "precandidate" => {
                cluster.campaign(me);
                cluster.drop_all_messages();
                if role == "leader" {
                    for voter in voters.iter().filter(|voter| **voter != me) {
                        cluster.inject_vote(*voter, me, true);
                    }
                    let count_term_entries =
                        |cluster: &Cluster| cluster.log_terms(me).iter().filter(|term| **term == cluster.server(me).term).count();
                    while count_term_entries(cluster) < current_term_entry_count {
                        cluster.propose(me);
                    }
                }
            }
            _ => return Err(format!("unknown setup.role {role:?}; use follower, pre-candidate, candidate or leader")),
        }
        check_equal("the role after setup", cluster.role(me), if role == "precandidate" { "pre-candidate" } else { role })
    }

    /// Advances the server's commit index. The index is not persistent, so a leader gets injected append responses, and a
    /// follower gets an injected heartbeat.
    fn reach_commit_index(&mut self, commit: Option<Index>, term: Term) -> CaseResult<()> {
        let (cluster, me) = (&mut self.cluster, self.me);
        let Some(commit) = commit.filter(|commit| *commit > cluster.server(me).commit_index) else { return Ok(()) };
        let other_servers: Vec<ServerId> = cluster.ids().filter(|id| *id != me).collect();
        if cluster.server(me).leading_term().is_some() {
            for server in other_servers {
                cluster.inject_append_response(server, me, term, AppendResult::Matches(commit));
            }
        } else if let Some(leader) = other_servers.first() {
            cluster.inject_heartbeat(*leader, me, term, commit);
        }
        check_equal("the commit index after setup", cluster.server(me).commit_index, commit)
    }

    /// Checks the expectations that all kinds of cases share.
    fn check_expectations(&self, expected: &Fields<'_>) -> CaseResult<()> {
        let (cluster, me) = (&self.cluster, self.me);
        let server = cluster.server(me);
        if let Some(role) = expected.get_aliased(&["role", "state"]) {
            check_equal("role", &Value::from(cluster.role(me)), role)?;
        }
        expected.check_number(&["term"], Ok(server.term))?;
        expected.check_number(&["commit", "commit_index"], Ok(server.commit_index))?;
        expected.check_number(&["last_index"], Ok(server.log.last_index()))?;
        expected.check_number(&["leader", "lead"], Ok(server.leader.map_or(0, id_of)))?;
        expected.check_number(&["voted_for", "vote"], Ok(server.voted_for.map_or(0, id_of)))?;
        let logs: [(&[&str], Vec<Term>); 2] =
            [(&["log_terms", "log"], cluster.log_terms(me)), (&["committed_log_terms"], cluster.committed_terms(me))];
        for (keys, actual) in logs {
            if let Some(expected) = expected.numbers_aliased(keys)? {
                check_equal(keys[0], actual, expected)?;
            }
        }
        expected.mark_read("note");
        expected.check_all_read()
    }
}

/// Runs a case in which a server starts an election and receives votes.
pub(super) fn run_election_case(case: &Fields<'_>) -> CaseResult<()> {
    let mut test = ServerUnderTest::from_setup(case)?;
    let stimulus = case.object("stimulus")?;
    if let Some(server) = stimulus.number("campaign")? {
        check_equal("stimulus.campaign", server, test.me)?;
        test.cluster.campaign(server);
        test.cluster.drop_all_messages();
    }
    for (voter, granted) in stimulus.entries_of("votes")? {
        let from =
            voter.parse::<ServerId>().map_err(|_| format!("stimulus.votes has the key {voter:?}, which is not a server id"))?;
        test.cluster.check_servers_exist(&[from])?;
        let granted = granted.as_bool().ok_or_else(|| format!("the vote of {voter} must be a boolean, but is {granted}"))?;
        test.cluster.inject_vote(from, test.me, granted);
    }
    stimulus.check_all_read()?;
    test.check_expectations(&case.object("expect")?)
}

/// Runs a case in which a server receives a request for its vote.
pub(super) fn run_vote_case(case: &Fields<'_>) -> CaseResult<()> {
    let mut test = ServerUnderTest::from_setup(case)?;
    let stimulus = case.object("stimulus")?;
    let request = stimulus.object("request_vote")?;
    let from = request.require_number("from")?;
    test.cluster.check_servers_exist(&[from])?;
    let number_or_zero = |keys: &[&str]| request.number_aliased(keys).map(Option::unwrap_or_default);
    let last = Position {
        index: number_or_zero(&["last_index", "last_log_index", "index"])?,
        term: number_or_zero(&["last_term", "last_log_term", "log_term"])?,
    };
    let term = number_or_zero(&["term"])?;
    let is_pre_vote = request.flag_aliased(&["pre", "pre_vote"])?.unwrap_or(false);
    let is_transfer = request.flag_aliased(&["transfer", "leader_transfer"])?.unwrap_or(false);
    request.check_all_read()?;
    stimulus.check_all_read()?;
    test.cluster.inject(from, test.me, Message::RequestVote { term, last, is_pre_vote, is_transfer });
    let route = (node_of(test.me), node_of(from));
    let granted_vote = test.cluster.in_flight().into_iter().find_map(|sent| match sent.message {
        Message::Vote(vote) if vote.is_pre_vote == is_pre_vote && (sent.from, sent.to) == route => Some(vote.is_granted),
        _ => None,
    });
    let expect = case.object("expect")?;
    let is_granted = || granted_vote.ok_or("the vote request got no response".to_string());
    expect.check_flag(&["answered"], Ok(granted_vote.is_some()))?;
    expect.check_flag(&["rejected", "reject"], is_granted().map(|is_granted| !is_granted))?;
    expect.check_flag(&["granted"], is_granted())?;
    test.check_expectations(&expect)
}

/// Runs a case in which a server receives an append (AppendEntries).
pub(super) fn run_append_case(case: &Fields<'_>) -> CaseResult<()> {
    let mut test = ServerUnderTest::from_setup(case)?;
    let stimulus = case.object("stimulus")?;
    let request = stimulus.object("append_entries")?;
    let from = request.require_number("from")?;
    test.cluster.check_servers_exist(&[from])?;
    let number_or_zero = |keys: &[&str]| request.number_aliased(keys).map(Option::unwrap_or_default);
    let previous = Position {
        index: number_or_zero(&["prev_index", "prev_log_index", "index"])?,
        term: number_or_zero(&["prev_term", "prev_log_term", "log_term"])?,
    };
    let (term, commit) = (number_or_zero(&["term"])?, number_or_zero(&["commit", "leader_commit", "commit_index"])?);
    let entry_terms = request.numbers_aliased(&["entries", "entry_terms", "entries_terms"])?.unwrap_or_default();
    let entries: Vec<_> = entry_terms.into_iter().map(noop_entry).collect();
    request.check_all_read()?;
    stimulus.check_all_read()?;
    let reason = if entries.is_empty() { AppendReason::Heartbeat } else { AppendReason::New };
    let append = Append { term, previous, entries: SharedContent::new(Entries(entries)), commit, round: 1 };
    test.cluster.inject(from, test.me, Message::Append(reason, append));
    let route = (node_of(test.me), node_of(from));
    let response = test.cluster.in_flight().into_iter().rev().find_map(|sent| match sent.message {
        Message::AppendResponse { result, term, .. } if (sent.from, sent.to) == route => Some((result, term)),
        _ => None,
    });
    let expect = case.object("expect")?;
    let response_or_error = || response.ok_or("the append got no response".to_string());
    // A response from a different term is a rejection, even if the logs match.
    let success =
        || response_or_error().map(|(result, response_term)| response_term == term && matches!(result, AppendResult::Matches(_)));
    expect.check_flag(&["success"], success())?;
    expect.check_flag(&["rejected", "reject"], success().map(|success| !success))?;
    if let Some(expected) = expect.number_aliased(&["match_index", "matched"])? {
        check_equal("the result", response_or_error()?.0, AppendResult::Matches(expected))?;
    }
    let hint = || match response_or_error()?.0 {
        AppendResult::Conflicts { hint, .. } => Ok(hint),
        AppendResult::Matches(_) => Err("the append was not rejected".to_string()),
    };
    expect.check_number(&["reject_hint", "hint_index"], hint().map(|hint| hint.index))?;
    expect.check_number(&["hint_term", "reject_term"], hint().map(|hint| hint.term))?;
    test.check_expectations(&expect)
}

/// Runs a case in which a new leader repairs a follower's log until the two logs are equal.
pub(super) fn run_log_repair_case(case: &Fields<'_>) -> CaseResult<()> {
    let setup = case.object("setup")?;
    let server_count = setup.require_number("nodes")?;
    let server_or_default = |key: &str, default: ServerId| setup.number(key).map(|id| id.unwrap_or(default));
    let (leader, follower) = (server_or_default("leader", 1)?, server_or_default("follower", 2)?);
    let mut options = test_options(1..=server_count, []);
    options.leader_noop = setup.flag("noop")?.unwrap_or(true);
    let mut states = vec![PersistentState::default(); server_count as usize];
    for (id, name) in [(leader, "leader"), (follower, "follower")] {
        let log = setup.numbers(&format!("{name}_log_terms"))?.ok_or_else(|| format!("setup has no {name}_log_terms"))?;
        let term = setup.number(&format!("{name}_term"))?.unwrap_or(log.last().copied().unwrap_or(0));
        let state = states.get_mut((id as usize).wrapping_sub(1)).ok_or_else(|| format!("server {id} does not exist"))?;
        *state = PersistentState { term, voted_for: None, log };
    }
    let mut votes = Vec::new();
    for (key, value) in setup.entries() {
        let Some(voter) = key.strip_prefix("node").and_then(|rest| rest.strip_suffix("_votes_for_leader")) else { continue };
        setup.mark_read(key);
        let voter = voter.parse::<ServerId>().map_err(|_| format!("setup.{key} contains no valid server id"))?;
        let granted = value.as_bool().ok_or_else(|| format!("setup.{key} must be a boolean, but is {value}"))?;
        votes.push((voter, granted));
    }
    setup.check_all_read()?;
    let mut cluster = Cluster::new(&options, states);
    // The other servers only vote, and receive no entries.
    cluster.isolated_servers = cluster.ids().filter(|id| *id != leader && *id != follower).collect();
    let stimulus = case.object("stimulus")?;
    check_equal("stimulus.campaign", stimulus.require_number("campaign")?, leader)?;
    let proposal_count = stimulus.get("propose").map_or(0, |entries| entries.as_array().map_or(1, Vec::len));
    if stimulus.flag("deliver_all")? == Some(false) {
        return Err("deliver_all: false is not supported; remove the field".into());
    }
    stimulus.check_all_read()?;
    cluster.campaign(leader);
    for (voter, granted) in votes {
        cluster.inject_vote(voter, leader, granted);
    }
    cluster.stabilize();
    check_equal("the leader", cluster.leader(), Some(leader))?;
    for _ in 0..proposal_count {
        cluster.propose(leader);
    }
    cluster.stabilize();
    cluster.check_invariants()?;
    let expect = case.object("expect")?;
    expect.check_flag(&["leader_and_follower_logs_equal"], Ok(cluster.server(leader).log == cluster.server(follower).log))?;
    if let Some(log) = expect.numbers("log_terms")? {
        check_equal("the leader's log_terms", cluster.log_terms(leader), &log[..])?;
        check_equal("the follower's log_terms", cluster.log_terms(follower), &log[..])?;
    }
    ServerUnderTest { cluster, me: leader }.check_expectations(&expect)
}

/// Runs a case in which a leader receives responses to appends.
pub(super) fn run_commit_case(case: &Fields<'_>) -> CaseResult<()> {
    let mut test = ServerUnderTest::from_setup(case)?;
    let stimulus = case.object("stimulus")?;
    let me = test.me;
    let proposal_count = stimulus.get("propose").map_or(0, |entries| entries.as_array().map_or(1, Vec::len));
    for _ in 0..proposal_count {
        test.cluster.propose(me);
    }
    for key in ["append_response", "append_responses"] {
        let Some(responses) = stimulus.get(key) else { continue };
        for response in responses.as_array().map_or(std::slice::from_ref(responses), Vec::as_slice) {
            inject_described_response(&mut test, &Fields::from_value(&format!("stimulus.{key}"), response)?)?;
        }
    }
    if stimulus.flag("ack_all")?.unwrap_or(false) {
        let followers: Vec<ServerId> = test.cluster.ids().filter(|id| *id != me).collect();
        acknowledge_all_entries(&mut test.cluster, me, &followers);
    }
    for key in ["acks", "acceptors", "ack_from"] {
        let acking_followers = match stimulus.get(key) {
            None => continue,
            Some(Value::Object(acknowledgements)) => {
                let acked = acknowledgements.iter().filter(|(_, acked)| acked.as_bool() == Some(true));
                let parse_id =
                    |id: &String| id.parse::<ServerId>().map_err(|_| format!("{key} has the invalid server id {id:?}"));
                acked.map(|(id, _)| parse_id(id)).collect::<CaseResult<Vec<ServerId>>>()?
            }
            Some(list) => parse_numbers(key, list)?,
        };
        acknowledge_all_entries(&mut test.cluster, me, &acking_followers);
    }
    stimulus.check_all_read()?;
    let expect = case.object("expect")?;
    let server = test.cluster.server(me);
    expect.check_flag(&["committed"], Ok(server.commit_index == server.log.last_index()))?;
    test.check_expectations(&expect)
}

/// Injects the append response that the JSON object `response` describes.
fn inject_described_response(test: &mut ServerUnderTest, response: &Fields<'_>) -> CaseResult<()> {
    let from = response.require_number("from")?;
    test.cluster.check_servers_exist(&[from])?;
    let term = response.number("term")?.unwrap_or(test.cluster.server(test.me).term);
    let index = response.number_aliased(&["match_index", "index", "matched"])?;
    let success = response.flag("success")?.unwrap_or(!response.flag("reject")?.unwrap_or(false));
    let hint = Position {
        index: response.number_aliased(&["reject_hint", "hint_index"])?.unwrap_or(0),
        term: response.number("hint_term")?.unwrap_or(0),
    };
    response.check_all_read()?;
    let result = match (success, index) {
        (true, Some(index)) => AppendResult::Matches(index),
        (false, index) => AppendResult::Conflicts { missing: index.unwrap_or(0), hint },
        (true, None) => return Err("append_response has no match_index".into()),
    };
    test.cluster.inject_append_response(from, test.me, term, result);
    Ok(())
}

/// Injects acknowledgements from `followers` until the leader has no more entries to send them.
fn acknowledge_all_entries(cluster: &mut Cluster, leader: ServerId, followers: &[ServerId]) {
    let term = cluster.server(leader).term;
    // The leader retransmits unacknowledged entries within two heartbeats.
    for _ in 0..2 {
        cluster.fire_timer(leader, Timer::Heartbeat);
        loop {
            let messages = cluster.in_flight();
            cluster.drop_all_messages();
            let mut has_new_entries = false;
            for sent in messages {
                let to = id_of(sent.to);
                if let Message::Append(AppendReason::New | AppendReason::Retry, append) = &sent.message
                    && followers.contains(&to)
                {
                    has_new_entries = true;
                    let match_index = append.previous.index + append.entries.0.len() as u64;
                    cluster.inject_append_response(to, leader, term, AppendResult::Matches(match_index));
                }
            }
            if !has_new_entries {
                break;
            }
        }
    }
}
