//! Parses the steps of Raft interaction tests, such as "isolate 3; elect 2", into clauses. Each clause has several wordings.

use crate::raft::cases::cluster::ServerId;
use crate::raft::cases::fields::CaseResult;
use crate::raft::log::Term;
use Clause::*;

/// An action of a script. An `Option<ServerId>` of `None` means the current leader, unless the variant says otherwise.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Clause {
    /// The server starts an election and must win. The term of the election is optional.
    Elect(ServerId, Option<Term>),
    /// The server starts an election after all voters have timed out on their leader. The term of the election is optional.
    Campaign(ServerId, Option<Term>),
    /// The server starts an election while the voters still hear from a leader.
    CampaignAgainstLeader(ServerId),
    /// The leader's election timeout passes without any response.
    QuorumTimeout(Option<ServerId>),
    /// The leader's election timeout passes, and all followers respond.
    QuorumResponds(Option<ServerId>),
    /// All servers time out on their leader, and may grant votes again.
    ExpireAllLeaderContact,
    Heartbeat(Option<ServerId>),
    /// A client sends this many commands to the server.
    Propose(Option<ServerId>, u64),
    /// All messages are delivered until none are left.
    Stabilize,
    Crash(Vec<ServerId>),
    CrashLeader,
    Restart(Vec<ServerId>),
    /// Messages to and from these servers are lost from now on.
    Isolate(Vec<ServerId>),
    /// These servers, or all if none are named, are reachable again.
    Heal(Vec<ServerId>),
    /// Messages to and from these servers stay in flight until `Heal`.
    DelayMessages(Vec<ServerId>),
    AddVoters(Vec<ServerId>),
    AddLearners(Vec<ServerId>),
    Remove(Vec<ServerId>),
    RemoveLeader,
    /// The servers of the first list leave and those of the second join, through joint consensus.
    Replace(Vec<ServerId>, Vec<ServerId>),
    /// Only these servers learn the leader's new configuration; all other messages in flight are lost.
    ReplicateConfigurationTo(Vec<ServerId>),
    /// The leadership is transferred to this server.
    Transfer(ServerId),
    /// Checks that the leader has left the joint configuration, which happens automatically.
    LeaveJoint,
    /// The leader compacts entries that the given follower needs next. `None` picks a slow follower.
    CompactPastFollower(Option<ServerId>),
    /// The server gets the entries, but does not learn that they are committed.
    CommitWithoutNotifying(ServerId),
    /// All messages in flight are lost.
    DropAllMessages,
    /// Messages in flight to or from these servers are lost, and the others are delivered.
    DropMessagesOf(Vec<ServerId>),
    /// Messages between these servers are delivered, and all other messages stay in flight.
    DeliverAmong(Vec<ServerId>),
    /// These servers time out on their leader, and may grant votes again.
    ExpireLeaderContact(Vec<ServerId>),
    /// Messages in flight to these servers are lost. Unlike in etcd, the leader is not notified.
    Unreachable(Vec<ServerId>),
    /// The leader proposes this number of entries, and these servers get none of them.
    ProposeExcluding(u64, Vec<ServerId>),
    /// `propose 2` is ambiguous: server 2 proposes an entry if it leads, and otherwise the leader proposes two.
    ProposeAmbiguous(u64),
    /// The server misses one entry, and then starts an election with its stale log.
    CampaignWithStaleLog(ServerId),
}

impl Clause {
    /// Whether the clause decides which of the messages in flight are delivered.
    pub(super) fn limits_delivery(&self) -> bool {
        matches!(self, ReplicateConfigurationTo(_) | Transfer(_) | DropMessagesOf(_) | DeliverAmong(_) | DropAllMessages)
    }
}

/// Filler words, which the parser skips.
const IGNORED_WORDS: &[&str] = &[
    "also", "so", "the", "a", "an", "then", "and", "again", "now", "its", "server", "servers", "voters", "nodes", "once", "of",
    "that", "by", "in", "to", "at", "has", "which", "is", "are", "with", "from", "for", "through",
];

/// Words that are ignored before a number: `node 3`, `follower 3`.
const SERVER_NOUNS: &[&str] = &["node", "follower", "leader", "candidate", "voter", "peer"];

/// Builds a clause from the matched numbers: one list for each `#` or `#+` of the pattern.
type ClauseBuilder = fn(&[Vec<u64>]) -> Clause;
/// Maps patterns to clauses; the first match wins. Patterns omit the ignored words, and ` / ` separates alternatives. `#` matches
/// one number, `#+` one or more, `a|b` either word, and `?a|b` either word or nothing.
const PATTERNS: &[(&str, ClauseBuilder)] = &[
    ("elect # / # elected|leads / # becomes leader", |args| Elect(args[0][0], None)),
    ("elect # term # / # elected term #", |args| Elect(args[0][0], Some(args[1][0]))),
    ("# campaigns|campaign wins", |args| Elect(args[0][0], None)),
    ("campaign # / # campaigns / # times out / # stands election", |args| Campaign(args[0][0], None)),
    ("campaign # term # / # campaigns term #", |args| Campaign(args[0][0], Some(args[1][0]))),
    ("campaign # after election timeout / # campaigns after election timeout", |args| Campaign(args[0][0], None)),
    ("campaign # inside|within|before|during election timeout|timeouts", |args| CampaignAgainstLeader(args[0][0])),
    ("# campaigns inside|within|before|during election timeout|timeouts", |args| CampaignAgainstLeader(args[0][0])),
    ("campaign # inside|within|under|during lease", |args| CampaignAgainstLeader(args[0][0])),
    ("# campaigns inside|within|under|during lease", |args| CampaignAgainstLeader(args[0][0])),
    ("campaign # while others hear leader", |args| CampaignAgainstLeader(args[0][0])),
    ("campaign # while leader alive|active|live|up|well", |args| CampaignAgainstLeader(args[0][0])),
    ("# campaigns while leader alive|active|live|up|well", |args| CampaignAgainstLeader(args[0][0])),
    ("pre-campaign|precampaign # / # pre-campaigns|precampaigns", |args| CampaignAgainstLeader(args[0][0])),
    ("# asks|requests pre-votes|prevotes", |args| CampaignAgainstLeader(args[0][0])),
    ("# starts|begins pre-vote|prevote|pre-campaign", |args| CampaignAgainstLeader(args[0][0])),
    ("tick leader ?one election timeout no|without ?heartbeat|heartbeats response|responses|answer|answers", |_| {
        QuorumTimeout(None)
    }),
    ("tick # ?one election timeout no|without ?heartbeat|heartbeats response|responses|answer|answers", |args| {
        QuorumTimeout(Some(args[0][0]))
    }),
    ("tick leader ?one election timeout heartbeat|heartbeats response|responses", |_| QuorumResponds(None)),
    ("tick # ?one election timeout heartbeat|heartbeats response|responses", |args| QuorumResponds(Some(args[0][0]))),
    ("tick # ?one election timeout while ?others|followers respond|answer", |args| QuorumResponds(Some(args[0][0]))),
    ("tick leader ?one election timeout while ?others|followers respond|answer", |_| QuorumResponds(None)),
    ("tick followers ?one election timeout / ?one election timeout passes|elapses", |_| ExpireAllLeaderContact),
    ("?tick|leader heartbeat|heartbeats|tick-heartbeat", |_| Heartbeat(None)),
    ("?tick heartbeat|tick-heartbeat # / # heartbeats|heartbeat", |args| Heartbeat(Some(args[0][0]))),
    ("heartbeat round|roundtrip", |_| Heartbeat(None)),
    ("?leader propose|proposes|commit|commits ?one|entry|command ?entry|command|proposal", |_| Propose(None, 1)),
    ("?leader propose|proposes|commit|commits two entries|commands|proposals", |_| Propose(None, 2)),
    ("?leader propose|proposes|commit|commits three entries|commands|proposals", |_| Propose(None, 3)),
    ("?leader propose|proposes|commit|commits # entries|commands|proposals", |args| Propose(None, args[0][0])),
    ("propose #", |args| ProposeAmbiguous(args[0][0])),
    ("?leader propose|proposes # more ?entries|commands|proposals", |args| Propose(None, args[0][0])),
    ("propose one|another more|entry ?entry", |_| Propose(None, 1)),
    ("campaign # stale|short|shorter|outdated|old log", |args| CampaignWithStaleLog(args[0][0])),
    ("# campaigns stale|short|shorter|outdated|old log", |args| CampaignWithStaleLog(args[0][0])),
    ("campaign # while # leads|leader / # campaigns while # leads|leader", |args| CampaignAgainstLeader(args[0][0])),
    ("mark|set|put # ?as ?unreachable|probe|probing|probes ?probe|probing ?state", |args| Unreachable(args[0].clone())),
    ("# goes|moves|falls|put ?back probe|probing ?state", |args| Unreachable(args[0].clone())),
    ("leader compacts ?whole|entire|everything|all|log ?log ?up ?last|latest|commit|committed|applied ?index", |_| {
        CompactPastFollower(None)
    }),
    ("# proposes|commits ?one|entry|command ?entry|command|proposal", |args| Propose(Some(args[0][0]), 1)),
    ("# proposes|commits two entries|commands|proposals", |args| Propose(Some(args[0][0]), 2)),
    ("# proposes|commits three entries|commands|proposals", |args| Propose(Some(args[0][0]), 3)),
    ("# proposes|commits # entries|commands|proposals", |args| Propose(Some(args[0][0]), args[1][0])),
    ("?leader propose|proposes|commit|commits ?one ?entry|command without #+", |args| ProposeExcluding(1, args[0].clone())),
    ("?leader propose|proposes|commit|commits # entries|commands without #+", |args| {
        ProposeExcluding(args[0][0], args[1].clone())
    }),
    ("# falls|fell|lags|lagging|stale|behind ?behind|log ?log", |args| ProposeExcluding(1, args[0].clone())),
    ("stabilize|stabilise ?all|everything / deliver all|everything ?messages", |_| Stabilize),
    ("applied|committed|settle|settles", |_| Stabilize),
    ("stabilize|stabilise #+ ?only", |args| DeliverAmong(args[0].clone())),
    ("drop|lose all|everything ?messages", |_| DropAllMessages),
    ("drop|lose ?all ?messages|appends|append ?messages #+ / messages #+ dropped|lost", |args| DropMessagesOf(args[0].clone())),
    ("#+ misses|miss it|them|entry|entries|this|everything", |args| DropMessagesOf(args[0].clone())),
    ("#+ dies|die|crashes|crash|down|stops|stop|fails|fail|dead / crash|stop|kill #+", |args| Crash(args[0].clone())),
    ("leader dies|crashes|stops|fails", |_| CrashLeader),
    ("#+ restarts|restart|recovers|recover / restart #+ / # comes back|up", |args| Restart(args[0].clone())),
    ("isolate|partition|disconnect #+ ?away|off", |args| Isolate(args[0].clone())),
    ("#+ isolated|partitioned|disconnected|cut ?away|off", |args| Isolate(args[0].clone())),
    ("?partition heal|heals|healed", |_| Heal(Vec::new())),
    ("reconnect|heal #+ / #+ returns|return|reconnects|reconnect|rejoins|rejoin|heals", |args| Heal(args[0].clone())),
    ("#+ ?becomes slow", |args| DelayMessages(args[0].clone())),
    ("#+ forgets|forget ?leader / forget leader #+", |args| ExpireLeaderContact(args[0].clone())),
    ("?leader report|reports #+ ?as unreachable / # ?reported ?as unreachable", |args| Unreachable(args[0].clone())),
    ("promote ?learner|learners #+", |args| AddVoters(args[0].clone())),
    ("# promotes ?learner|learners #+", |args| AddVoters(args[1].clone())),
    ("# promoted", |args| AddVoters(args[0].clone())),
    ("?leader add|adds #+ ?as ?voter ?in ?one|single|simple|implicit|explicit|auto ?joint ?change ?implicit|auto", |args| {
        AddVoters(args[0].clone())
    }),
    ("# adds #+ ?as ?voter ?one|single|simple|implicit|explicit|auto ?joint ?change", |args| AddVoters(args[1].clone())),
    (
        "?propose ?implicit|explicit|auto|one|simple|single ?joint ?conf change|confchange adding #+ ?implicit|implicitly|auto|automatically",
        |args| AddVoters(args[0].clone()),
    ),
    ("?leader add|adds learner|learners #+ / ?leader add|adds #+ as learner|learners", |args| AddLearners(args[0].clone())),
    ("demote|demotes #+ ?learner", |args| AddLearners(args[0].clone())),
    ("?leader remove|removes #+", |args| Remove(args[0].clone())),
    ("# removes #+", |args| Remove(args[1].clone())),
    ("# removes itself", |args| Remove(args[0].clone())),
    ("leader removes itself / remove leader", |_| RemoveLeader),
    ("?implicit|explicit|auto ?joint change|confchange removing ?leader #+ adding #+", |args| {
        Replace(args[0].clone(), args[1].clone())
    }),
    ("?implicit|explicit|auto ?joint change|confchange adding #+ removing ?leader #+", |args| {
        Replace(args[1].clone(), args[0].clone())
    }),
    ("replace # #", |args| Replace(args[0].clone(), args[1].clone())),
    ("?implicit|explicit|auto ?joint change|confchange removing ?leader #+", |args| Remove(args[0].clone())),
    ("only #+ knows|know|hears|hear|learns|learn ?it|so", |args| ReplicateConfigurationTo(args[0].clone())),
    ("transfer|transfers ?leadership|leader #", |args| Transfer(args[0][0])),
    ("transfer ?leadership|leader # # / # transfers ?leadership #", |args| Transfer(args[1][0])),
    ("?leader leave|leaves|left joint ?configuration|config|state ?automatically|auto|implicitly", |_| LeaveJoint),
    ("auto|implicit|automatic leave", |_| LeaveJoint),
    ("leader|leaders compacts|compact ?below|past|beyond ?next ?index ?slow|lagging ?follower", |_| CompactPastFollower(None)),
    ("# compacts|compact ?log ?below|past|beyond ?next ?index slow|lagging follower", |_| CompactPastFollower(None)),
    ("leader compacts ?log ?below|past|beyond ?next ?index #", |args| CompactPastFollower(Some(args[0][0]))),
    ("# missed|misses message|messages carried|carrying|carries commit ?index", |args| CommitWithoutNotifying(args[0][0])),
    ("# missed|misses commit ?index", |args| CommitWithoutNotifying(args[0][0])),
];

pub(super) fn parse_clauses(text: &str) -> CaseResult<Vec<Clause>> {
    let mut clauses = Vec::new();
    for part in text.to_lowercase().split(';').map(str::trim).filter(|part| !part.is_empty()) {
        clauses.extend(parse_clause_sequence(part).ok_or_else(|| {
            format!("step {text:?}: unknown clause {part:?} (significant words: {:?})", significant_words(part))
        })?);
    }
    Ok(clauses)
}

/// Parses one clause, or several that are separated by a comma, an "and" or the like.
fn parse_clause_sequence(part: &str) -> Option<Vec<Clause>> {
    if let Some(clause) = parse_clause(part) {
        return Some(vec![clause]);
    }
    [", then ", ", and ", ", ", " then ", " and ", ": ", ". "].iter().find_map(|separator| {
        let (first, second) = part.split_once(separator)?;
        Some([parse_clause_sequence(first)?, parse_clause_sequence(second)?].concat())
    })
}

/// The words of a clause that are not ignored.
fn significant_words(part: &str) -> Vec<String> {
    let without_punctuation = part.replace([',', '.', ':', '(', ')', '"'], " ");
    let words: Vec<&str> =
        without_punctuation.split_whitespace().map(strip_server_prefix).filter(|word| !IGNORED_WORDS.contains(word)).collect();
    let is_server_noun = |index: usize| {
        SERVER_NOUNS.contains(&words[index]) && words.get(index + 1).is_some_and(|next_word| next_word.parse::<u64>().is_ok())
    };
    (0..words.len()).filter(|index| !is_server_noun(*index)).map(|index| words[index].to_string()).collect()
}

/// Removes the prefix of a server's name: `n3` becomes `3`. Leaves other words as they are.
fn strip_server_prefix(word: &str) -> &str {
    word.strip_prefix('n').filter(|number| number.parse::<u64>().is_ok()).unwrap_or(word)
}

fn parse_clause(part: &str) -> Option<Clause> {
    let words = significant_words(part);
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let mut patterns = PATTERNS.iter().flat_map(|(patterns, build)| patterns.split(" / ").map(move |pattern| (pattern, build)));
    patterns.find_map(|(pattern, build)| {
        let pattern: Vec<&str> =
            pattern.split(' ').filter(|word| !IGNORED_WORDS.contains(&word.trim_start_matches('?'))).collect();
        match_pattern(&pattern, &words).map(|numbers| build(&numbers))
    })
}

/// Matches words against a pattern. Returns the numbers that each `#` or `#+` stands for.
fn match_pattern(pattern: &[&str], words: &[&str]) -> Option<Vec<Vec<u64>>> {
    let Some((first, rest)) = pattern.split_first() else { return words.is_empty().then(Vec::new) };
    let match_numbers = |count: usize| {
        let numbers = words.get(..count)?.iter().map(|word| word.parse().ok()).collect::<Option<Vec<u64>>>()?;
        let mut later_numbers = match_pattern(rest, &words[count..])?;
        later_numbers.insert(0, numbers);
        Some(later_numbers)
    };
    let match_word = |choices: &str| {
        let is_match = words.first().is_some_and(|word| choices.split('|').any(|choice| choice == *word));
        if is_match { match_pattern(rest, &words[1..]) } else { None }
    };
    match *first {
        "#" => match_numbers(1),
        "#+" => (1..=words.len()).rev().find_map(match_numbers),
        first => match first.strip_prefix('?') {
            Some(choices) => match_word(choices).or_else(|| match_pattern(rest, words)),
            None => match_word(first),
        },
    }
}

#[test]
fn parses_many_wordings_and_rejects_unknown_ones() {
    let parse = |text| parse_clauses(text).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(parse("campaign 1 in term 8; stabilize"), [Campaign(1, Some(8)), Stabilize]);
    assert_eq!(parse("Node 2 campaigns; follower 3 crashes"), [Campaign(2, None), Crash(vec![3])]);
    assert_eq!(parse("add nodes 2 and 3 in one joint change"), [AddVoters(vec![2, 3])]);
    assert_eq!(parse("3 is isolated, then the leader proposes 2 entries"), [Isolate(vec![3]), Propose(None, 2)]);
    assert_eq!(parse("add learner 4 and promote 4"), [AddLearners(vec![4]), AddVoters(vec![4])]);
    assert_eq!(parse("tick the leader one election timeout with heartbeat responses"), [QuorumResponds(None)]);
    assert_eq!(parse("tick leader one election timeout with no heartbeat response"), [QuorumTimeout(None)]);
    assert_eq!(parse("implicit joint change adding 2 and 3"), [AddVoters(vec![2, 3])]);
    assert_eq!(parse("propose 3 more, drop to 3"), [Propose(None, 3), DropMessagesOf(vec![3])]);
    for unknown in ["campaign 1 on a Tuesday", "elect", "isolate", "propose 3 cakes", "campaign one", "3"] {
        assert!(parse_clauses(unknown).is_err(), "{unknown} was parsed as {:?}", parse_clauses(unknown));
    }
}
