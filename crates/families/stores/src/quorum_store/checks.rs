//! Judges a run by the clients' operations and the final rows. A violation of a guarantee that the options do not
//! [promise](super::promises) is reported, but fails the run only if the scenario expects the check.

use super::actor::Node;
use super::key_history::{KeyHistory, NEVER};
use super::options::{Settings, Versioning};
use super::promises::{Excuse, Excuses};
use quorate::judge::{LINEARIZABLE, READS_WERE_WRITTEN, check_linearizable, judged_without_promise};
use quorate::prelude::*;
use quorate_check::history::History;
use quorate_engine::outcome::Outcome;

const CONVERGES: CheckInfo = CheckInfo::new("converges", "the live replicas of each key end with the same values");
const WRITTEN: CheckInfo =
    CheckInfo::new(READS_WERE_WRITTEN.name, "every value read was written to that key, by a write that did not fail");
pub(super) const NOTHING_LOST: CheckInfo = CheckInfo::new(
    "nothing-lost",
    "no key ends with a value older than an acknowledged write; with version vectors, a value is replaced only by a write that has read it",
);
pub(super) const FRESH_READS: CheckInfo =
    CheckInfo::new("fresh-reads", "no read returns a value older than a write that was acknowledged before the read began");

pub(super) const CHECKS: &[CheckInfo] = &[CONVERGES, WRITTEN, NOTHING_LOST, FRESH_READS, LINEARIZABLE];

pub(super) fn judge(run: &RunView<'_, Node>, outcome: &Outcome, keys: &[KeyHistory<'_>], history: &History) -> [Check; 5] {
    let excuses = Excuses::of_run(run, outcome, keys);
    let check = |info: CheckInfo, excuse: Excuse, find_violation: &dyn Fn(&KeyHistory<'_>) -> Option<String>| {
        let evidence = keys.iter().find_map(|key| Some(format!("key {}: {}", key.key, find_violation(key)?)));
        let verdict = evidence.map_or(Verdict::Ok, Verdict::Violation);
        // A plain pass would make a summary over seeds count only the lucky runs.
        Check { name: info.name, verdict: excuse.map(|reason| judged_without_promise(&verdict, reason)).unwrap_or(verdict) }
    };
    let mut converges = check(CONVERGES, excuses.converges, &find_divergence);
    if run.live().next().is_none() {
        converges.verdict = Verdict::Unknown("no replica was up at the end".to_string());
    }
    let find_certain_loss = |key: &KeyHistory<'_>| find_loss(run, key).filter(|_| !may_hide_writes(run, key));
    let mut nothing_lost = check(NOTHING_LOST, excuses.nothing_lost, &find_certain_loss);
    if keys.iter().all(|key| find_certain_loss(key).is_none())
        && let Some(key) = keys.iter().find(|key| may_hide_writes(run, key) && find_loss(run, key).is_some())
    {
        nothing_lost.verdict =
            Verdict::Unknown(format!("only nodes that are down at the end can have a write of key {}", key.key));
    }
    // The search is costly. If a scenario expects a check of histories that is not judged here, the lab runs it.
    let linearizable = match excuses.linearizable {
        None => check_linearizable(history),
        Some(reason) => Check { name: LINEARIZABLE.name, verdict: Verdict::NotJudged(format!("not promised because {reason}")) },
    };
    let fresh_reads = check(FRESH_READS, excuses.fresh_reads, &|key| find_stale_read(run.options, key));
    [converges, check(WRITTEN, None, &find_unwritten_value), nothing_lost, fresh_reads, linearizable]
}

/// Whether all nodes that acknowledged a write of the key may be down at the end.
pub(super) fn may_hide_writes(run: &RunView<'_, Node>, key: &KeyHistory<'_>) -> bool {
    let (options, placement) = (run.options, &run.options.placement);
    let down_count = placement.replica_count() - key.copies.len() as u32;
    down_count >= options.write_quorum().size(placement) || options.counts_hints() && run.replicas.iter().any(Option::is_none)
}

fn describe(values: &[Option<u64>]) -> String {
    quorate_engine::trace::list_briefly(values.iter().map(|value| value.map_or("nothing".to_string(), |value| value.to_string())))
}

fn find_divergence(key: &KeyHistory<'_>) -> Option<String> {
    let (first, values) = key.copies.first()?;
    let (other, other_values) = key.copies.iter().find(|(_, other_values)| other_values != values)?;
    Some(format!("{first} ends with {}, but {other} with {}", describe(values), describe(other_values)))
}

fn find_unwritten_value(key: &KeyHistory<'_>) -> Option<String> {
    key.reads.iter().find_map(|read| {
        let value = read.values().iter().flatten().find(|value| !key.was_written(**value))?;
        Some(format!("the read at {} returned {value}, whose write had failed or was never requested", read.invoked))
    })
}

fn find_loss(run: &RunView<'_, Node>, key: &KeyHistory<'_>) -> Option<String> {
    if run.options.versioning.has_siblings() {
        return key.lost_siblings(run).first().map(|write| format!("{write}, is gone, although no other write had read it"));
    }
    let write = key.latest_write(NEVER).filter(|write| key.is_newer(write, &key.survivors, NEVER))?;
    Some(format!("the replicas end with {}, which is older than {write}", describe(&key.survivors)))
}

fn find_stale_read(options: &Settings, key: &KeyHistory<'_>) -> Option<String> {
    // With dots, a write that reads its predecessors leaves none of them as a sibling. Otherwise the freshest sibling counts.
    let judges_each_sibling = options.versioning == Versioning::Dotted && options.reads_meet_writes();
    key.reads.iter().find_map(|read| {
        let write = key.latest_write(read.begin)?;
        let mut groups = read.values().chunks(if judges_each_sibling { 1 } else { read.values().len() });
        let stale = groups.find(|values| key.is_newer(write, values, read.end))?;
        Some(format!("the read at {} returned {}, which is older than {write}", read.invoked, describe(stale)))
    })
}
