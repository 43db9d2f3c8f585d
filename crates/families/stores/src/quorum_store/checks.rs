//! Judges a run by the clients' operations and the final rows. A violation of a guarantee that the options do not
//! [promise](super::promises) is reported, but fails the run only if the scenario expects the check.

use super::actor::Node;
use super::key_history::{KeyHistory, NEVER};
use super::options::{Settings, Versioning};
use super::promises::{Excuse, Excuses};
use super::serial_reads::{self, SERIAL_READS_SETTLE};
use quorate::judge::measuring::unless_measuring;
use quorate::judge::{LINEARIZABLE, READS_WERE_WRITTEN, judge_linearizable, without_promise};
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

pub(super) const CHECKS: &[CheckInfo] = &[CONVERGES, WRITTEN, NOTHING_LOST, FRESH_READS, LINEARIZABLE, SERIAL_READS_SETTLE];

/// The search for a linearization is costly, so without a promise it runs only on a history that is short enough to be an example.
const UNPROMISED_OPERATIONS_MAX: usize = 30;

pub(super) fn judge(
    run: &RunView<'_, Node>,
    outcome: &Outcome,
    keys: &[KeyHistory<'_>],
    history: &History,
) -> [(CheckInfo, Finding); 6] {
    let excuses = Excuses::of_run(run, outcome, keys);
    let find = |find_violation: &dyn Fn(&KeyHistory<'_>) -> Option<String>| {
        keys.iter().find_map(|key| Some(format!("key {}: {}", key.key, find_violation(key)?)))
    };
    let find_read = |find_violation: &dyn Fn(&KeyHistory<'_>) -> Option<(Time, String)>| {
        let found = keys.iter().find_map(|key| Some((key.key, find_violation(key)?)));
        found.map(|(key, (at, flaw))| Finding::violated(format!("key {key}: the read at {at} {flaw}")).at(at)).into_finding()
    };
    // A plain pass would make a summary over seeds count only the lucky runs.
    let limit = |finding: Finding, excuse: Excuse| excuse.into_iter().fold(finding, without_promise);
    let converges = match run.live().next() {
        Some(_) => limit(Finding::stalled_if(find(&find_divergence)), excuses.converges),
        None => Finding::undecided("no replica was up at the end"),
    };
    let certain_loss = find(&|key| find_loss(run, key).filter(|_| !may_hide_writes(run, key)));
    let nothing_lost =
        match keys.iter().find(|key| certain_loss.is_none() && may_hide_writes(run, key) && find_loss(run, key).is_some()) {
            Some(key) => Finding::undecided(format!("only nodes that are down at the end can have a write of key {}", key.key)),
            None => limit(certain_loss.into_finding(), excuses.nothing_lost),
        };
    // If a scenario expects a check of histories that is not judged here, the lab runs it.
    let skipped = excuses.linearizable.filter(|_| history.operations.len() > UNPROMISED_OPERATIONS_MAX);
    let skipped = skipped.map(|reason| Finding::not_judged(format!("not promised because {reason}")));
    [
        (CONVERGES, converges),
        (WRITTEN, find_read(&find_unwritten_value).unless(excuses.written)),
        (NOTHING_LOST, nothing_lost),
        (FRESH_READS, limit(find_read(&|key| find_stale_read(run.options, key)), excuses.fresh_reads)),
        (
            LINEARIZABLE,
            skipped.unwrap_or_else(|| limit(unless_measuring(run.job, || judge_linearizable(history)), excuses.linearizable)),
        ),
        (SERIAL_READS_SETTLE, serial_reads::judge(run, keys, excuses.serial_reads_settle)),
    ]
}

/// Whether all nodes that acknowledged a write of the key may be down at the end.
pub(super) fn may_hide_writes(run: &RunView<'_, Node>, key: &KeyHistory<'_>) -> bool {
    let (options, placement) = (run.options, &run.options.placement);
    let down_count = placement.replica_count() - key.copies.len() as u32;
    down_count >= options.write_quorum().size(placement) || options.counts_hints() && run.replicas.iter().any(Option::is_none)
}

pub(super) fn describe(values: &[Option<u64>]) -> String {
    quorate_engine::trace::list_briefly(values.iter().map(|value| value.map_or("nothing".to_string(), |value| value.to_string())))
}

fn find_divergence(key: &KeyHistory<'_>) -> Option<String> {
    let (first, values) = key.copies.first()?;
    let (other, other_values) = key.copies.iter().find(|(_, other_values)| other_values != values)?;
    Some(format!("{first} ends with {}, but {other} with {}", describe(values), describe(other_values)))
}

fn find_unwritten_value(key: &KeyHistory<'_>) -> Option<(Time, String)> {
    key.reads.iter().find_map(|read| {
        let value = read.values().iter().flatten().find(|value| !key.was_written(**value))?;
        Some((read.invoked, format!("returned {value}, whose write had failed or was never requested")))
    })
}

fn find_loss(run: &RunView<'_, Node>, key: &KeyHistory<'_>) -> Option<String> {
    if run.options.versioning.has_siblings() {
        return key.lost_siblings(run).first().map(|write| format!("{write}, is gone, although no other write had read it"));
    }
    let write = key.latest_write(NEVER).filter(|write| key.is_newer(write, &key.survivors, NEVER))?;
    Some(format!("the replicas end with {}, which is older than {write}", describe(&key.survivors)))
}

fn find_stale_read(options: &Settings, key: &KeyHistory<'_>) -> Option<(Time, String)> {
    // With dots, a write that reads its predecessors leaves none of them as a sibling. Otherwise the freshest sibling counts.
    let judges_each_sibling = options.versioning == Versioning::Dotted && options.reads_meet_writes();
    key.reads.iter().find_map(|read| {
        let write = key.latest_write(read.begin)?;
        let mut groups = read.values().chunks(if judges_each_sibling { 1 } else { read.values().len() });
        let stale = groups.find(|values| key.is_newer(write, values, read.end))?;
        Some((read.invoked, format!("returned {}, which is older than {write}", describe(stale))))
    })
}
