//! The registry of checks on client histories. To add a check, write its checker and add an entry to [`CHECKS`].

use crate::bank::Overdraft;
use crate::budget::Budget;
use crate::causal::{self, CausalModel};
use crate::history::{FinalMarks, History, Model};
use crate::isolation::{self, Level};
use crate::sessions::{self, Guarantee};
pub use crate::verdict::Judgement;
use crate::{
    add_wins, bank, convergence, counter_bounds, echo, exclusion, final_reads, linearizable, log, membership, monotonic, queues,
    snapshots, unique,
};

/// A check that users can select by name.
pub struct Check {
    /// The name used in scenario files and on the command line.
    pub name: &'static str,
    /// A one-line description of the property.
    pub summary: &'static str,
    /// The history models that the check supports.
    pub models: &'static [Model],
    /// Checks a history of one of these models.
    pub judge: Judge,
}

type Judge = fn(&History, &mut Budget<'_>) -> Judgement;

const fn check(name: &'static str, summary: &'static str, models: &'static [Model], judge: Judge) -> Check {
    Check { name, summary, models, judge }
}

/// Builds the check of an isolation level. This is a macro because the function pointer `judge` cannot capture the level.
macro_rules! isolation_check {
    ($level:ident, $summary:literal) => {
        check(Level::$level.name(), $summary, isolation::MODELS, |history, budget| {
            isolation::judge(history, Level::$level, budget)
        })
    };
}

pub const CHECKS: &[Check] = &[
    check(
        "linearizable",
        "some order of the operations explains all responses and respects real time",
        linearizable::MODELS,
        linearizable::judge,
    ),
    check(
        "sequential",
        "some order of the operations explains all responses and respects each process's order",
        linearizable::MODELS,
        linearizable::judge_sequential,
    ),
    isolation_check!(ReadUncommitted, "PL-1: the writes of committed transactions are totally ordered"),
    isolation_check!(ReadCommitted, "PL-2: reads return only final writes of committed transactions"),
    isolation_check!(
        MonotonicAtomicView,
        "read committed, and after a read sees one write of a transaction, later reads see all"
    ),
    isolation_check!(ReadAtomic, "read committed, and the writes of a transaction become visible together"),
    isolation_check!(CursorStability, "read committed, and no update is lost"),
    isolation_check!(RepeatableRead, "PL-2.99: the same as serializable, since histories have no predicate reads"),
    isolation_check!(
        ParallelSnapshotIsolation,
        "snapshot isolation in which snapshots may disagree on the order of independent writes"
    ),
    isolation_check!(SnapshotIsolation, "each transaction reads a snapshot, and concurrent transactions write different keys"),
    isolation_check!(
        StrongSessionSnapshotIsolation,
        "snapshot isolation, and each snapshot includes the process's earlier transactions"
    ),
    isolation_check!(
        StrongSnapshotIsolation,
        "snapshot isolation, and each snapshot includes all transactions already completed"
    ),
    isolation_check!(Serializable, "PL-3: a serial order explains all reads"),
    isolation_check!(StrongSessionSerializable, "serializable in an order that respects each process's order"),
    isolation_check!(StrictSerializable, "serializable in an order that respects real time"),
    check("read-your-writes", "reads see all earlier writes of their session", sessions::MODELS, |history, budget| {
        sessions::judge(history, &[Guarantee::ReadYourWrites], budget)
    }),
    check(
        "monotonic-reads",
        "reads see everything that earlier reads of their session saw",
        sessions::MODELS,
        |history, budget| sessions::judge(history, &[Guarantee::MonotonicReads], budget),
    ),
    check(
        "monotonic-writes",
        "reads that see a write also see the writer's earlier writes, in order",
        sessions::MODELS,
        |history, budget| sessions::judge(history, &[Guarantee::MonotonicWrites], budget),
    ),
    check(
        "writes-follow-reads",
        "reads that see a write also see all that the writer had read before",
        sessions::MODELS,
        |history, budget| sessions::judge(history, &[Guarantee::WritesFollowReads], budget),
    ),
    check("session-guarantees", "all four session guarantees together", sessions::MODELS, sessions::judge_all_guarantees),
    check("causal", "reads respect causality", causal::MODELS, |history, budget| {
        causal::judge(history, CausalModel::Consistency, budget)
    }),
    check(
        "causal-convergence",
        "causal, and all processes agree on the order of writes to a key",
        causal::MODELS,
        |history, budget| causal::judge(history, CausalModel::Convergence, budget),
    ),
    check(
        "causal-memory",
        "causal, and each process keeps to one order of the writes to a key",
        causal::MODELS,
        |history, budget| causal::judge(history, CausalModel::Memory, budget),
    ),
    check("unique", "no id is generated twice", &[Model::UniqueIds], unique::judge),
    check("echo", "each response equals its request", &[Model::Echo], echo::judge),
    check(
        "nothing-lost",
        "the final reads contain all elements that were added, and no others",
        membership::MODELS,
        membership::nothing_lost,
    ),
    check(
        "nothing-stale",
        "nothing is lost, and every read contains all elements added before it began",
        &[Model::Set],
        membership::nothing_stale,
    ),
    check(
        "counter-bounds",
        "every read lies between the lowest and highest sum possible at that time",
        &[Model::Counter],
        counter_bounds::judge,
    ),
    check(
        "mutual-exclusion",
        "no two processes provably hold the lock at the same time",
        &[Model::Mutex, Model::OwnedMutex],
        exclusion::judge_history,
    ),
    check(
        "final-reads",
        "the final read of each process returns the result of all updates",
        final_reads::MODELS,
        final_reads::judge,
    ),
    check(
        "convergence",
        "the final reads of all processes return the same state, whichever updates won",
        convergence::MODELS,
        |history, budget| convergence::judge(history, &FinalMarks::new(), budget),
    ),
    check("add-wins", "a removal cancels the additions that it has seen, and no others", &[Model::Set], |history, budget| {
        add_wins::judge(history, &FinalMarks::new(), budget)
    }),
    check(
        "unordered-queue",
        "each element is dequeued at most as often as it was enqueued, in any order",
        queues::MODELS,
        queues::judge_unordered,
    ),
    check(
        "total-queue",
        "every acknowledged element is dequeued at least once, and none is made up",
        queues::MODELS,
        queues::judge_total,
    ),
    check("bank", "every read of all accounts shows the same total, and no negative balance", bank::MODELS, |history, budget| {
        bank::judge(history, Overdraft::Forbidden, budget)
    }),
    check("bank-total", "every read of all accounts shows the same total", bank::MODELS, |history, budget| {
        bank::judge(history, Overdraft::Allowed, budget)
    }),
    check("log", "consumers receive every message of a log once, in offset order", log::MODELS, log::judge),
    check("long-fork", "no two reads disagree on the order of two writes", snapshots::MODELS, snapshots::judge_long_fork),
    check(
        "causal-reverse",
        "reads that see a write also see all writes that ended before it began",
        snapshots::MODELS,
        snapshots::judge_causal_reverse,
    ),
    check(
        "monotonic",
        "some order of the operations, consistent with each process, never shows a value decreasing",
        monotonic::MODELS,
        monotonic::judge,
    ),
];

pub fn find_check(name: &str) -> Option<&'static Check> {
    CHECKS.iter().find(|check| check.name == name)
}

/// Another name of the same level.
#[non_exhaustive]
pub struct Alias {
    pub name: &'static str,
    /// The name in [`CHECKS`].
    pub check: &'static str,
}

const fn alias(name: &'static str, level: Level) -> Alias {
    Alias { name, check: level.name() }
}

pub const ALIASES: &[Alias] = &[
    alias("PL-1", Level::ReadUncommitted),
    alias("PL-2", Level::ReadCommitted),
    alias("PL-CS", Level::CursorStability),
    alias("PL-2.99", Level::RepeatableRead),
    // Both levels forbid exactly G1 and G-single.
    alias("PL-2+", Level::ParallelSnapshotIsolation),
    alias("consistent-view", Level::ParallelSnapshotIsolation),
    alias("PL-SI", Level::SnapshotIsolation),
    alias("PL-3", Level::Serializable),
    alias("conflict-serializable", Level::Serializable),
    alias("PL-SS", Level::StrictSerializable),
    alias("strong-serializable", Level::StrictSerializable),
];

/// Like [`find_check`], and also accepts the [`ALIASES`].
pub fn find_check_or_alias(name: &str) -> Option<&'static Check> {
    find_check(ALIASES.iter().find(|alias| alias.name == name).map_or(name, |alias| alias.check))
}

/// A consistency model of Elle that has no check, with the nearest levels that have one.
pub struct UncheckedModel {
    pub names: &'static [&'static str],
    weaker: Level,
    stronger: Level,
}

const fn unchecked(names: &'static [&'static str], weaker: Level, stronger: Level) -> UncheckedModel {
    UncheckedModel { names, weaker, stronger }
}

pub const UNCHECKED_MODELS: &[UncheckedModel] = &[
    unchecked(&["monotonic-view", "PL-2L"], Level::MonotonicAtomicView, Level::ParallelSnapshotIsolation),
    unchecked(&["monotonic-snapshot-read", "PL-MSR"], Level::MonotonicAtomicView, Level::SnapshotIsolation),
    unchecked(&["causal-cerone"], Level::ReadAtomic, Level::ParallelSnapshotIsolation),
    unchecked(&["prefix"], Level::ReadAtomic, Level::SnapshotIsolation),
    unchecked(&["forward-consistent-view", "PL-FCV"], Level::ParallelSnapshotIsolation, Level::SnapshotIsolation),
    unchecked(&["update-serializable", "PL-3U"], Level::ParallelSnapshotIsolation, Level::Serializable),
];

/// The reason to refuse `name`, if it is among the [`UNCHECKED_MODELS`].
pub fn describe_unchecked_model(name: &str) -> Option<String> {
    let model = UNCHECKED_MODELS.iter().find(|model| model.names.contains(&name))?;
    let (weaker, stronger) = (model.weaker.name(), model.stronger.name());
    Some(format!("{name} has no check; write {weaker}, which is weaker, or {stronger}, which is stronger"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{HistoryBuilder, read_history, unlimited_budget};
    use crate::verdict::Verdict;

    #[test]
    fn the_default_check_of_every_model_supports_it() {
        for model_info in crate::history::model::MODELS {
            let check = find_check(model_info.check).expect(model_info.check);
            assert!(check.models.contains(&model_info.model), "{}", model_info.name);
        }
    }

    #[test]
    fn check_names_are_unique_and_empty_histories_pass() {
        for check in CHECKS {
            assert_eq!(CHECKS.iter().filter(|other| other.name == check.name).count(), 1, "{}", check.name);
            assert!(!check.models.is_empty(), "{}", check.name);
            for model in check.models {
                let judgement = (check.judge)(&HistoryBuilder::new(*model).finish(), &mut unlimited_budget());
                assert_eq!(judgement.verdict, Verdict::Ok, "{} of {}", check.name, model.name());
            }
        }
    }

    /// Checks the external histories in the folder `$QUORATE_HISTORIES` against the verdicts in its `EXPECTED.jsonl`.
    #[test]
    #[ignore = "needs a folder of histories: scripts/test-external histories FOLDER"]
    #[expect(clippy::disallowed_methods, reason = "the caller chooses the histories")]
    fn external_histories_get_the_expected_verdicts() {
        let folder = std::env::var("QUORATE_HISTORIES").expect("QUORATE_HISTORIES must name a folder");
        let expected = std::fs::read_to_string(format!("{folder}/EXPECTED.jsonl")).expect("the expected verdicts");
        assert!(!expected.is_empty());
        for line in expected.lines() {
            let entry: serde_json::Value = serde_json::from_str(line).expect("JSON");
            let [file, check, expected] = ["file", "check", "expect"].map(|name| entry[name].as_str().expect("a string"));
            let history = read_history(&std::fs::read_to_string(format!("{folder}/{file}")).expect(file));
            let verdict = (find_check(check).expect(check).judge)(&history, &mut Budget::new(50_000_000, 1 << 30)).verdict;
            assert_eq!(verdict.name(), expected, "{file}, {check}: {}", verdict.evidence());
        }
    }
}
