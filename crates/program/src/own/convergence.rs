//! Measures the convergence of the state that `probe`, or an operation's `converges`, names. Each node is asked at fixed intervals, directly on its
//! standard input. These probes are no operations of clients, and shrinking cannot remove them.

use super::expression::Failure;
use super::history::reply_fields;
use super::operations::Probe;
use crate::envelope::{Envelope, excerpt};
use crate::events::NodeFact;
use crate::judge::{Run, format_time};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::convergence::ConvergenceOutcome;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::{MILLISECOND, Nanos, SECOND, format_duration};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_harness::check_info::CheckInfo;
use quorate_harness::judge::{Finding, Status};
use serde_json::Value;

pub(crate) const CONVERGES: CheckInfo =
    CheckInfo::new("converges", "with probes: in the last second, all live nodes keep replying with the same value");

/// The answers must have settled for this long, and for this many probes, but never for more than half the time since the last
/// update or fault.
const TRAILING_TIME: Nanos = SECOND;
const TRAILING_PROBES: u64 = 3;

/// Maelstrom's error for a key without a value, which is a state like any other.
const KEY_DOES_NOT_EXIST: i64 = 20;

/// The answer to a probe.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Sample {
    pub(crate) probe: usize,
    /// The number of the state among all that the run has seen.
    pub(crate) state: usize,
}

#[derive(Default)]
pub(crate) struct Probing {
    last_message_id: u64,
    /// The probes without a reply, by `msg_id`.
    open: ChunkMap<u64, usize>,
    /// The number of each state, by its JSON with sorted keys.
    numbers: ChunkMap<String, usize>,
    latest: ChunkMap<(NodeId, usize), usize>,
    last_errors: ChunkMap<NodeId, (Time, String)>,
    /// The elements of each state that is a set of the workload's values, in order.
    pub(super) elements: ChunkMap<usize, Vec<u64>>,
    /// The messages that probes have led to.
    pub(crate) message_count: u64,
    /// Why the first reply without a state has none.
    problem: Option<String>,
}

impl Probing {
    /// Returns the `msg_id` of the request.
    pub(crate) fn ask(&mut self, probe: usize) -> u64 {
        self.last_message_id += 1;
        self.open.insert(self.last_message_id, probe);
        self.last_message_id
    }

    /// The facts that follow from a message to the client of the probes.
    pub(crate) fn read_reply(
        &mut self,
        probes: &[Probe],
        (now, node): (Time, NodeId),
        id: Option<u64>,
        reply: &Envelope<'_>,
    ) -> Vec<NodeFact> {
        let Some(probe) = id.and_then(|id| self.open.remove(&id)) else { return Vec::new() };
        let reply = reply_fields(reply.body);
        let state = match probes[probe].state.value_in(&reply) {
            _ if reply["type"] == "error" && reply["code"] == KEY_DOES_NOT_EXIST => Value::Null,
            _ if reply["type"] == "error" => {
                self.last_errors.insert(node, (now, excerpt(&reply.to_string())));
                return Vec::new();
            }
            Ok(mut state) => {
                state.sort_all_objects();
                state
            }
            Err(Failure::Empty(_)) => Value::Null,
            Err(Failure::Invalid(problem) | Failure::False(problem, _)) => {
                self.problem.get_or_insert(problem);
                return Vec::new();
            }
        };
        let (text, next) = (state.to_string(), self.numbers.len());
        let note = NodeFact::Noted(format!("now has {} = {}", describe(&probes[probe]), excerpt(&text)));
        let number = *self.numbers.entry(text).or_insert(next);
        if probes[probe].lists_elements {
            let values = state.as_array().into_iter().flatten();
            self.elements.entry(number).or_insert_with(|| values.filter_map(Value::as_u64).collect());
        }
        let state = number;
        let is_change = self.latest.insert((node, probe), state).is_some_and(|earlier| earlier != state);
        [NodeFact::Probed(Sample { probe, state })].into_iter().chain(is_change.then_some(note)).collect()
    }

    fn texts_of(&self, states: &[usize]) -> Vec<String> {
        let text_of =
            |state: &usize| self.numbers.iter().find(|(_, number)| *number == state).map_or("", |(text, _)| text.as_str());
        excerpts_that_differ(&Vec::from_iter(states.iter().map(text_of)))
    }
}

/// Leaves out most of a long common start, since excerpts of it would all look the same.
fn excerpts_that_differ(texts: &[&str]) -> Vec<String> {
    const CONTEXT_CHARS: usize = 16;
    let is_common = |(offset, character): &(usize, char)| texts.iter().all(|text| text[*offset..].starts_with(*character));
    let common: Vec<(usize, char)> = texts[0].char_indices().take_while(is_common).collect();
    let start = if common.len() > 2 * CONTEXT_CHARS { common[common.len() - CONTEXT_CHARS].0 } else { 0 };
    texts.iter().map(|text| format!("{}{}", if start > 0 { "…" } else { "" }, excerpt(&text[start..]))).collect()
}

/// Such as `sold`, or `value of {"type":"get","key":3}` if the request has fields.
fn describe(probe: &Probe) -> String {
    let has_fields = probe.body.as_object().is_some_and(|fields| fields.len() > 1);
    if has_fields { format!("{} of {}", probe.state.text(), probe.body) } else { probe.state.text().to_string() }
}

/// A node's last answer to one probe.
#[derive(Clone, Copy)]
struct Latest {
    state: usize,
    /// From this time on, all answers were the same.
    since: Time,
    at: Time,
    /// The different answer before that time.
    previous: Option<usize>,
}

impl Run<'_> {
    /// The start of the last update that may have taken effect.
    fn last_possible_update(&self) -> Option<Time> {
        let updates = self.calls.iter().zip(&self.outcome.operations).filter(|((request, _), _)| !request.is_read());
        updates
            .filter(|(_, outcome)| outcome.status != OperationStatus::Refused)
            .filter_map(|(_, outcome)| outcome.invoked())
            .max()
    }

    pub(super) fn replicas(&self) -> NodeSet {
        self.setup.settings.contacts.clone().unwrap_or_else(|| NodeSet::range(0, self.setup.nodes))
    }

    /// The check `converges`, and the measurement if the nodes' states are known.
    pub(crate) fn judge_probes(&self, facts: &[(Time, NodeId, NodeFact)]) -> (Finding, Option<ConvergenceOutcome>) {
        let (probes, probing) = (&self.options.operations.probes, &self.state.probing);
        if let Some(problem) = &probing.problem {
            return (Finding::undecided(problem), None);
        }
        let last_update = self.last_possible_update();
        // Nodes may agree on something that no client writes, such as their leader. But refusing every update proves nothing.
        if last_update.is_none() && self.calls.iter().any(|(request, _)| !request.is_read()) {
            return (Finding::nothing_seen("no update took effect"), None);
        }
        let latest = latest_answers(facts);
        let live: Vec<NodeId> = self.replicas().iter().filter(|node| self.is_up[node.index()]).collect();
        if live.is_empty() {
            return (Finding::nothing_seen("no node is up at the end"), None);
        }
        let name = |node: NodeId| &self.options.node_names[node.index()];
        // An answer from before a crash says nothing about the restarted node.
        let calm_since = self.outcome.faults().timely_since().max(last_update.unwrap_or(Time::ZERO));
        let calm_since = calm_since.max(self.state.faults.last_active.unwrap_or(Time::ZERO));
        let trailing_start = self.start_of_trailing_period(facts, calm_since);
        let kind = probes[0].body["type"].as_str().unwrap_or_default();
        let answers_of = |node: &NodeId| {
            let answer = |probe| latest.get(&(*node, probe)).copied().filter(|answer| answer.at > trailing_start);
            (0..probes.len()).map(answer).collect::<Option<Vec<Latest>>>().ok_or(*node)
        };
        let answers = match live.iter().map(answers_of).collect::<Result<Vec<_>, _>>() {
            Ok(answers) => answers,
            Err(node) => {
                let error = probing.last_errors.get(&node).map(|(_, error)| format!("; its last error was {error}"));
                let last_answer =
                    (0..probes.len()).map(|probe| latest.get(&(node, probe)).map(|answer| answer.at)).min().flatten();
                let silent_since = format_time(last_answer.unwrap_or(calm_since).max(calm_since));
                let evidence = format!("{} answered no {kind} after {silent_since}{}", name(node), error.unwrap_or_default());
                return (self.unless_too_short(evidence, calm_since).on(node), None);
            }
        };
        if answers.iter().flatten().all(|answer| probing.numbers.get("null") == Some(&answer.state)) {
            return (Finding::undecided(format!("in the end, {} is null or missing on every node", describe(&probes[0]))), None);
        }
        let differs = |probe: &usize| answers.iter().any(|own| own[*probe].state != answers[0][*probe].state);
        let disagreement = (0..probes.len()).find(differs);
        let late_error = live.iter().find_map(|node| {
            let (at, error) = probing.last_errors.get(node).filter(|(at, _)| *at > trailing_start)?;
            let evidence = format!("{} still failed a {kind} at {}, with {error}", name(*node), format_time(*at));
            Some(self.unless_settling(evidence, calm_since, *at).on(*node))
        });
        let late_change = || {
            let all = live.iter().zip(&answers).flat_map(|(node, own)| probes.iter().zip(own).map(move |it| (*node, it)));
            let (node, (probe, answer)) =
                all.filter(|(_, (_, answer))| answer.previous.is_some()).max_by_key(|(_, (_, answer))| answer.since)?;
            let [from, to] = &probing.texts_of(&[answer.previous?, answer.state])[..] else { return None };
            let (state, at) = (describe(probe), format_time(answer.since));
            let evidence = format!("{state} still changed at {at}, from {from} to {to} at {}", name(node));
            (answer.since > trailing_start).then(|| self.unless_settling(evidence, calm_since, answer.since).on(node))
        };
        let differing = disagreement.map(|probe| {
            let texts = probing.texts_of(&Vec::from_iter(answers.iter().map(|own| own[probe].state)));
            let states: Vec<String> = live.iter().zip(texts).map(|(node, text)| format!("{text} at {}", name(*node))).collect();
            let mut finding = self.unless_too_short(format!("{} is {}", describe(&probes[probe]), states.join(", ")), calm_since);
            let numbers = answers.iter().map(|own| own[probe].state as u64);
            finding.final_states = live.iter().copied().zip(numbers).collect();
            finding
        });
        let flaw = differing.or(late_error).or_else(late_change);
        let mut states: Vec<Vec<usize>> = answers.iter().map(|own| own.iter().map(|answer| answer.state).collect()).collect();
        states.sort_unstable();
        states.dedup();
        let since = answers.iter().flatten().map(|answer| answer.since).max().filter(|_| flaw.is_none());
        let measured = self.convergence_since(since, last_update, live.len(), states.len());
        (flaw.unwrap_or_default().with_cases(live.len()), Some(measured))
    }

    /// Agreement at the last probe may be luck, so all answers after this time count. The period is longer if a node has
    /// repeatedly gone back to an earlier state.
    fn start_of_trailing_period(&self, facts: &[(Time, NodeId, NodeFact)], calm_since: Time) -> Time {
        let (end, interval) = (self.outcome.ended, self.options.probe_interval);
        let usual = TRAILING_TIME.max(TRAILING_PROBES * interval).min(end.since(calm_since.min(end)) / 2);
        let length = usual.max(2 * interval).max(longest_time_between_relapses(facts, calm_since));
        Time(end.0.saturating_sub(length)).max(calm_since)
    }

    /// For nodes that agree at the end, but did not at the time `at`.
    fn unless_settling(&self, evidence: String, calm_since: Time, at: Time) -> Finding {
        let settle = self.options.settle;
        if at > calm_since + settle {
            return Finding::stalled(evidence);
        }
        let remedy = format!(
            "nodes have {} (settle) to agree, and must then keep their answers for a second; end the updates and the faults earlier, or raise duration",
            format_duration(settle)
        );
        Finding::stalled(evidence).because(Status::TooShort, remedy)
    }

    fn unless_too_short(&self, evidence: String, calm_since: Time) -> Finding {
        let settle = self.options.settle.max(2 * self.options.probe_interval);
        let settled_at = calm_since + settle;
        if settled_at <= self.outcome.ended {
            return Finding::stalled(evidence);
        }
        let needed = settled_at.0.next_multiple_of(100 * MILLISECOND);
        let remedy = format!(
            "nodes have {} (settle, or twice probe-every) to agree; end the updates and the faults earlier, or raise duration to {}",
            format_duration(settle),
            format_duration(needed)
        );
        Finding::stalled(evidence).because(Status::TooShort, remedy)
    }
}

fn latest_answers(facts: &[(Time, NodeId, NodeFact)]) -> ChunkMap<(NodeId, usize), Latest> {
    let mut latest: ChunkMap<(NodeId, usize), Latest> = ChunkMap::new();
    for (at, node, fact) in facts {
        let NodeFact::Probed(Sample { probe, state }) = *fact else { continue };
        let answer = match latest.get(&(*node, probe)) {
            Some(earlier) if earlier.state == state => Latest { at: *at, ..*earlier },
            earlier => Latest { state, since: *at, at: *at, previous: earlier.map(|earlier| earlier.state) },
        };
        latest.insert((*node, probe), answer);
    }
    latest
}

/// A node *relapses* if it returns to a state that it has left. Only the answers after `from` count.
fn longest_time_between_relapses(facts: &[(Time, NodeId, NodeFact)], from: Time) -> Nanos {
    #[derive(Default)]
    struct Course {
        current: Option<usize>,
        seen: ChunkSet<usize>,
        last_relapse: Option<Time>,
    }
    let mut courses: ChunkMap<(NodeId, usize), Course> = ChunkMap::new();
    let mut longest = 0;
    for (at, node, fact) in facts.iter().filter(|(at, ..)| *at > from) {
        let NodeFact::Probed(Sample { probe, state }) = *fact else { continue };
        let course = courses.entry((*node, probe)).or_default();
        let has_changed = course.current.replace(state) != Some(state);
        if has_changed && !course.seen.insert(state) {
            let earlier = course.last_relapse.replace(*at);
            longest = longest.max(earlier.map_or(0, |earlier| at.since(earlier)));
        }
    }
    longest
}

#[cfg(test)]
mod tests {
    use super::excerpts_that_differ;

    #[test]
    fn long_states_are_quoted_where_they_differ() {
        let [one, other] = ["1]", "2]"].map(|end| format!("[{}{end}", "é,".repeat(100)));
        assert_eq!(excerpts_that_differ(&[&one, &other]), ["…é,é,é,é,é,é,é,é,1]", "…é,é,é,é,é,é,é,é,2]"]);
        assert_eq!(excerpts_that_differ(&["[1,2]", "[1]"]), ["[1,2]", "[1]"]);
    }
}
