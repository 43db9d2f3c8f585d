//! Tests the causal checker on the examples of Bouajjani et al. ("On verifying causal consistency", POPL 2017), against a
//! brute-force oracle, and on simulated replicas. `wx1` writes 1 to x, `rx1` reads it, and `/` separates sessions.

use super::*;
use crate::history::{Answer, Call, Operation, Outcome, Value};
use crate::testing::{
    HistoryBuilder, Random, Step, assert_verdict, format_steps, parse_sessions, random_steps, unlimited_budget,
};
use crate::verdict::Verdict;
use quorate_effort::{effort, sample};

const CAUSAL_MODELS: [CausalModel; 3] = [CausalModel::Consistency, CausalModel::Convergence, CausalModel::Memory];

/// Asserts the results for causal consistency, convergence and memory. Each of `patterns` is `ok`, `unknown`, or the name of a
/// bad pattern. `text` is in the notation of [`parse_sessions`].
fn check(model: Model, text: &str, patterns: [&str; 3]) {
    let history = parse_sessions(model, text);
    for (causal_model, pattern) in CAUSAL_MODELS.into_iter().zip(patterns) {
        let judgement = judge(&history, causal_model, &mut unlimited_budget());
        let actual = judgement.facts.get("pattern").and_then(serde_json::Value::as_str).unwrap_or(judgement.verdict.name());
        assert_eq!(actual, pattern, "{causal_model:?} of {text}: {:?}", judgement.verdict);
    }
}

#[test]
fn the_examples_of_the_paper_have_the_stated_patterns() {
    let registers = Model::MultiRegister;
    // Figure 3, where CC is causal consistency, CCv causal convergence and CM causal memory: (a) CM but not CCv, (b) CCv but not
    // CM, (c) CC but neither CM nor CCv, (d) all three but not sequentially consistent, (e) none.
    check(registers, "wx1 rx2 / wx2 rx1", ["ok", "CyclicCF", "ok"]);
    check(registers, "wz1 wx1 wy1 / wx2 rz ry1 rx2", ["ok", "ok", "WriteHBInitRead"]);
    check(registers, "wx1 / wx2 rx1 rx2", ["ok", "CyclicCF", "CyclicHB"]);
    check(registers, "wx1 ry wy1 rx1 / wx2 ry wy2 rx2", ["ok", "ok", "ok"]);
    check(registers, "wx1 wy1 / ry1 wx2 / rx2 rx1", ["WriteCORead", "WriteCORead", "WriteCORead"]);
}

#[test]
fn causal_histories_pass() {
    for model in [Model::Register, Model::CasRegister, Model::MultiRegister, Model::Kv] {
        check(model, "", ["ok"; 3]);
        check(model, "wx1 rx1 / rx1 wx2 / rx2", ["ok"; 3]);
    }
    check(Model::RwRegister, "(wx1,wy1) / (rx1,ry1)", ["ok"; 3]);
    check(Model::CasRegister, "cx01 / cx12 / fx12 rx2", ["ok"; 3]);
    check(Model::Register, "wx1 / wx2? / rx2 / rx1", ["ok"; 3]);
}

#[test]
fn bad_patterns_are_named() {
    let registers = Model::MultiRegister;
    check(registers, "wx1 / rx3", ["ThinAirRead"; 3]);
    check(registers, "rx1 wx1", ["CyclicCO"; 3]);
    check(registers, "rx1 wy1 / ry1 wx1", ["CyclicCO"; 3]);
    check(registers, "wx1 rx", ["WriteCOInitRead"; 3]);
    check(registers, "wx1 / rx1 wy1 / ry1 rx", ["WriteCOInitRead"; 3]);
    check(registers, "wx1 wx2 / rx2 rx1", ["WriteCORead"; 3]);
    check(registers, "wx1 / wx2 / rx1 rx2 rx1", ["ok", "CyclicCF", "CyclicHB"]);
    check(registers, "wx1 / wx2 / rx1 rx2 / rx2 rx1", ["ok", "CyclicCF", "ok"]);
    check(Model::RwRegister, "(wx1,wy1) / (ry1,rx)", ["WriteCOInitRead"; 3]);
    check(registers, "wx1 / wx1 / rx1", ["unknown"; 3]);
    check(registers, "wx1 / wx1 / rx1 / wy1 ry", ["WriteCOInitRead"; 3]);
}

#[test]
fn the_evidence_gives_a_reason_for_each_step() {
    let history = parse_sessions(Model::MultiRegister, "wx1 / rx1 wy1 / ry1 rx");
    let judgement = judge(&history, CausalModel::Consistency, &mut unlimited_budget());
    assert_verdict(
        &judgement.verdict,
        "violation: WriteCOInitRead: operation 4 (process 2 read nothing from x) saw the initial value, although operation 0 \
         (process 0 wrote 1 to x) causally precedes that read: process 2 ran operation 3 before operation 4; operation 3 \
         (process 2 read 1 from y) saw operation 2 (process 1 wrote 1 to y); process 1 ran operation 1 before operation 2; \
         operation 1 (process 1 read 1 from x) saw operation 0",
    );
    assert_eq!(judgement.facts["operations"], serde_json::json!([4, 0]));
    let verdict = |text: &str, causal_model: CausalModel| {
        judge(&parse_sessions(Model::MultiRegister, text), causal_model, &mut unlimited_budget()).verdict
    };
    assert_verdict(
        &verdict("wx1 rx2 / wx2 rx1", CausalModel::Convergence),
        "violation: CyclicCF: no single order of the writes explains all reads: operation 1 (process 0 read 2 from x) saw operation 2 (process 1 \
         wrote 2 to x), although operation 0 (process 0 wrote 1 to x) causally precedes that read (process 0 ran operation 0 before \
         operation 1), so operation 0 comes before operation 2. operation 3 (process 1 read 1 from x) saw operation 0",
    );
    assert_verdict(
        &verdict("wx1 / wx2 rx1 rx2", CausalModel::Memory),
        "violation: CyclicHB: the reads of process 1 require a cyclic order of writes: operation 1 (process 1 wrote 2 to x) precedes operation 2 \
         (process 1 read 1 from x), which saw operation 0 (process 0 wrote 1 to x), so operation 1 comes before operation 0; operation 0",
    );
    for (mut budget, expected) in [
        (Budget::new(2, 1 << 20), "unknown: the step limit of 2"),
        (Budget::new(1 << 20, 2), "unknown: the memory limit of 2 bytes"),
    ] {
        assert_verdict(&judge(&history, CausalModel::Consistency, &mut budget).verdict, expected);
    }
}

/// Applies the paper's definitions (section 2) to every possible causal order of a few steps (reads and writes).
struct Oracle<'a> {
    steps: &'a [Step],
    /// For each step, a bitmask of the steps that causally precede it.
    causes: Vec<u32>,
}

impl Oracle<'_> {
    /// Whether causal consistency, convergence and memory hold.
    fn verdicts(steps: &[Step]) -> [bool; 3] {
        let pairs: Vec<(usize, usize)> = (0..steps.len())
            .flat_map(|a| (a + 1..steps.len()).map(move |b| (a, b)))
            .filter(|(a, b)| steps[*a].session != steps[*b].session)
            .collect();
        let session_order: Vec<u32> =
            (0..steps.len()).map(|b| (0..b).filter(|a| steps[*a].session == steps[b].session).map(|a| 1 << a).sum()).collect();
        let mut oracle = Oracle { steps, causes: session_order };
        let mut holds = [false; 3];
        oracle.try_causal_orders(&pairs, &mut holds);
        holds
    }

    /// Enumerates all causal orders: each pair of steps from different sessions is concurrent or ordered either way. Sets an
    /// entry of `holds` if some order satisfies that model.
    fn try_causal_orders(&mut self, pairs: &[(usize, usize)], holds: &mut [bool; 3]) {
        let Some(((a, b), rest)) = pairs.split_first() else {
            let is_transitive = (0..self.steps.len()).all(|c| {
                (0..self.steps.len()).filter(|b| self.causes[c] >> b & 1 == 1).all(|b| self.causes[b] & !self.causes[c] == 0)
            });
            if is_transitive {
                holds[0] |= self.is_causal();
                holds[1] = holds[1] || self.is_convergent();
                holds[2] = holds[2] || self.is_causal_memory();
            }
            return;
        };
        self.try_causal_orders(rest, holds);
        for (cause, effect) in [(*a, *b), (*b, *a)] {
            self.causes[effect] |= 1 << cause;
            self.try_causal_orders(rest, holds);
            self.causes[effect] &= !(1 << cause);
        }
    }

    /// Whether the causes of each step have an order that explains the step.
    fn is_causal(&self) -> bool {
        (0..self.steps.len()).all(|step| self.can_explain(self.causes[step] | 1 << step, 1 << step, &mut [0; 4]))
    }

    /// Whether the causes of each step have an order that explains all reads of the step's session up to that step.
    fn is_causal_memory(&self) -> bool {
        let own_steps = |step: usize| {
            (0..=step).filter(|other| self.steps[*other].session == self.steps[step].session).map(|other| 1 << other).sum()
        };
        (0..self.steps.len()).all(|step| self.can_explain(self.causes[step] | 1 << step, own_steps(step), &mut [0; 4]))
    }

    /// Whether the steps in the bitmask `remaining` have an order that respects causality and explains the reads in the bitmask
    /// `explained`. `store` holds the value of each key after the steps placed so far.
    fn can_explain(&self, remaining: u32, explained: u32, store: &mut [u32; 4]) -> bool {
        if remaining == 0 {
            return true;
        }
        (0..self.steps.len()).filter(|step| remaining >> step & 1 == 1 && self.causes[*step] & remaining == 0).any(|step| {
            let Step { is_write, key, value, .. } = self.steps[step];
            let key = key as usize;
            if is_write {
                let previous_value = std::mem::replace(&mut store[key], value);
                let explains = self.can_explain(remaining & !(1 << step), explained, store);
                store[key] = previous_value;
                return explains;
            }
            (explained >> step & 1 == 0 || store[key] == value) && self.can_explain(remaining & !(1 << step), explained, store)
        })
    }

    /// Whether all steps have one order that respects causality, and in which each read is explained by its causes.
    fn is_convergent(&self) -> bool {
        self.can_complete_arbitration((1 << self.steps.len()) - 1, &mut Vec::new())
    }

    /// Whether the order of the steps placed so far can be completed, with each read returning the latest write among its causes.
    fn can_complete_arbitration(&self, remaining: u32, order: &mut Vec<usize>) -> bool {
        if remaining == 0 {
            return true;
        }
        (0..self.steps.len()).filter(|step| remaining >> step & 1 == 1 && self.causes[*step] & remaining == 0).any(|step| {
            let Step { is_write, key, value, .. } = self.steps[step];
            let mut causes = order.iter().rev().filter(|earlier| self.causes[step] >> **earlier & 1 == 1);
            let latest_write = causes.find(|cause| self.steps[**cause].is_write && self.steps[**cause].key == key);
            if !is_write && latest_write.map_or(0, |other| self.steps[*other].value) != value {
                return false;
            }
            order.push(step);
            let is_completed = self.can_complete_arbitration(remaining & !(1 << step), order);
            order.pop();
            is_completed
        })
    }
}

/// Returns `[violations, passes]` for each causal model.
fn compare_with_definition(seeds: std::ops::Range<u64>) -> [[u64; 2]; 3] {
    let mut counts = [[0; 2]; 3];
    for seed in seeds {
        let mut random = Random::new(seed);
        let lengths = *random.pick(&[&[2, 2, 1][..], &[3, 3], &[4, 2], &[2, 3], &[1, 1, 3], &[1, 1, 2], &[4, 1], &[5, 1]]);
        let keys = 1 + random.below(2);
        let steps = random_steps(&mut random, lengths, keys);
        let text = format_steps(&steps);
        let history = parse_sessions(Model::MultiRegister, &text);
        let expected_verdicts = Oracle::verdicts(&steps);
        for ((causal_model, expected), count) in CAUSAL_MODELS.into_iter().zip(expected_verdicts).zip(&mut counts) {
            let verdict = judge(&history, causal_model, &mut unlimited_budget()).verdict;
            assert_eq!(verdict == Verdict::Ok, expected, "seed {seed}, {causal_model:?}, {text}: {verdict:?}");
            count[usize::from(expected)] += 1;
        }
    }
    counts
}

#[test]
fn small_histories_agree_with_the_definitions() {
    let counts = compare_with_definition(0..effort(200, 2_000));
    assert!(
        counts.iter().all(|[violation_count, ok_count]| *violation_count > effort(30, 300) && *ok_count > effort(30, 300)),
        "{counts:?}"
    );
    assert!(counts[1][0] > counts[0][0] && counts[2][0] > counts[0][0], "{counts:?}");
}

#[test]
#[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
fn many_small_histories_agree_with_the_definitions() {
    println!("[violation, ok] of {CAUSAL_MODELS:?}: {:?}", compare_with_definition(0..100_000));
}

/// Generates a history in which the processes take turns on a single store, so that it satisfies every consistency model.
pub(crate) fn single_store_history(seed: u64, operations: i64, processes: u64) -> History {
    let mut random = Random::new(seed);
    let mut builder = HistoryBuilder::new(Model::MultiRegister);
    let keys = [builder.key("x"), builder.key("y"), builder.key("z")];
    let mut store = [Value::NULL; 3];
    for index in 0..operations {
        let (process, key) = (random.below(processes) as i64, random.below(3) as usize);
        let (call, outcome) = match random.one_in(2) {
            true => {
                store[key] = builder.int(index);
                (Call::Write(store[key]), Outcome::Ok(Answer::Done))
            }
            false => (Call::Read, Outcome::Ok(Answer::Value(store[key]))),
        };
        builder.push(process, keys[key], call, outcome, 10 * index, 10 * index + 5);
    }
    builder.finish()
}

#[test]
fn a_stale_read_in_a_large_history_is_found() {
    for causal_model in CAUSAL_MODELS {
        let mut history = single_store_history(1, 1_500, 8);
        let mut budget = Budget::new(1_000_000_000, 1 << 30);
        assert_verdict(&judge(&history, causal_model, &mut budget).verdict, "ok");
        // Make the last read of a process return a value that the process itself overwrote long before.
        let first_write =
            history.operations.iter().position(|operation| matches!(operation.call, Call::Write(_))).expect("a write");
        let (key, process) = (history.operations[first_write].key, history.operations[first_write].process);
        let Call::Write(value) = history.operations[first_write].call else { unreachable!("the operation is a write") };
        let is_read_of_same_process =
            |operation: &&mut Operation| operation.process == process && operation.key == key && operation.call == Call::Read;
        history.operations.iter_mut().rfind(is_read_of_same_process).expect("a read").outcome = Outcome::Ok(Answer::Value(value));
        assert_verdict(&judge(&history, causal_model, &mut budget).verdict, "violation: WriteCORead");
    }
}

/// How the replicas of a store apply and merge writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ReplicationRule {
    /// Updates apply in causal order, and the update applied last wins.
    Causal,
    /// Updates apply in causal order, and the highest Lamport timestamp wins.
    CausalLastWriterWins,
    /// Updates apply in any order, and the highest Lamport timestamp wins.
    UnorderedLastWriterWins,
}

/// A write to be replicated. `stamp` is its Lamport time and author. `dependencies` is the number of writes of each author that
/// must be applied before it.
#[derive(Clone)]
struct Update {
    key: usize,
    value: Value,
    stamp: (u64, usize),
    dependencies: Vec<u64>,
}

#[derive(Clone, Default)]
struct Replica {
    store: [Option<Update>; 3],
    /// The number of writes applied from each author.
    applied: Vec<u64>,
    clock: u64,
    inbox: Vec<Update>,
}

impl Replica {
    fn apply(&mut self, update: Update, rule: ReplicationRule) {
        let stored = &mut self.store[update.key];
        self.applied[update.stamp.1] += 1;
        self.clock = self.clock.max(update.stamp.0);
        let is_older = stored.as_ref().is_some_and(|current| current.stamp > update.stamp);
        if rule == ReplicationRule::Causal || !is_older {
            *stored = Some(update);
        }
    }
}

/// Generates a history in which each client uses its own replica.
fn replicated_history(seed: u64, operations: i64, processes: usize, rule: ReplicationRule) -> History {
    let mut random = Random::new(seed);
    let mut builder = HistoryBuilder::new(Model::MultiRegister);
    let keys = [builder.key("x"), builder.key("y"), builder.key("z")];
    let mut replicas = vec![Replica { applied: vec![0; processes], ..Replica::default() }; processes];
    for index in 0..operations {
        let process = random.below(processes as u64) as usize;
        let replica = &mut replicas[process];
        for _ in 0..random.below(5) {
            let is_ready = |update: &Update| {
                rule == ReplicationRule::UnorderedLastWriterWins
                    || update.dependencies.iter().zip(&replica.applied).all(|(required, applied)| required <= applied)
            };
            let ready: Vec<usize> = (0..replica.inbox.len()).filter(|index| is_ready(&replica.inbox[*index])).collect();
            if !ready.is_empty() {
                let update = replica.inbox.remove(*random.pick(&ready));
                replica.apply(update, rule);
            }
        }
        let key = random.below(3) as usize;
        if random.one_in(2) {
            let stored = replica.store[key].as_ref().map_or(Value::NULL, |update| update.value);
            builder.push(process as i64, keys[key], Call::Read, Outcome::Ok(Answer::Value(stored)), 10 * index, 10 * index + 5);
            continue;
        }
        let value = builder.int(index);
        let update = Update { key, value, stamp: (replica.clock + 1, process), dependencies: replica.applied.clone() };
        replica.apply(update.clone(), rule);
        builder.push(process as i64, keys[key], Call::Write(value), Outcome::Ok(Answer::Done), 10 * index, 10 * index + 5);
        for (_, other) in replicas.iter_mut().enumerate().filter(|(other, _)| *other != process) {
            other.inbox.push(update.clone());
        }
    }
    builder.finish()
}

#[test]
fn replicas_satisfy_the_model_of_their_replication_rule() {
    use crate::sessions::{self, Guarantee};
    let (mut divergence_count, mut causality_violation_count) = (0, 0);
    for seed in 0..effort(12, 60) {
        let is_violation = |history: &History, causal_model| {
            matches!(judge(history, causal_model, &mut unlimited_budget()).verdict, Verdict::Violation(_))
        };
        let history = replicated_history(seed, 150, 4, ReplicationRule::Causal);
        assert!(!is_violation(&history, CausalModel::Consistency) && !is_violation(&history, CausalModel::Memory), "seed {seed}");
        divergence_count += u32::from(is_violation(&history, CausalModel::Convergence));
        let history = replicated_history(seed, 150, 4, ReplicationRule::CausalLastWriterWins);
        assert!(
            !is_violation(&history, CausalModel::Consistency) && !is_violation(&history, CausalModel::Convergence),
            "seed {seed}"
        );
        assert_verdict(&sessions::judge(&history, &Guarantee::ALL, &mut unlimited_budget()).verdict, "ok");
        let history = replicated_history(seed, 150, 4, ReplicationRule::UnorderedLastWriterWins);
        causality_violation_count += u32::from(is_violation(&history, CausalModel::Consistency));
        // A client that stays at one replica gets these two guarantees under any replication rule.
        let guarantees = [Guarantee::ReadYourWrites, Guarantee::MonotonicReads];
        assert_verdict(&sessions::judge(&history, &guarantees, &mut unlimited_budget()).verdict, "ok");
    }
    assert!(
        divergence_count > effort(6, 30) && causality_violation_count > effort(1, 10),
        "{divergence_count} diverged, {causality_violation_count} violated causality"
    );
}

#[test]
#[ignore = "checks histories of 10,000 operations: scripts/test-thoroughly --oracles"]
fn large_replicated_histories_are_checked() {
    for rule in [ReplicationRule::Causal, ReplicationRule::CausalLastWriterWins] {
        let history = replicated_history(1, 10_000, 10, rule);
        for causal_model in CAUSAL_MODELS {
            let mut budget = unlimited_budget();
            let verdict = judge(&history, causal_model, &mut budget).verdict;
            println!("{rule:?}, {causal_model:?}: {}, {} steps", verdict.name(), budget.steps());
        }
    }
}

/// Ten times the operations may take at most twenty times the steps, and memory that a bit matrix would exceed.
#[test]
fn the_causal_and_session_checks_grow_linearly() {
    const BYTES_PER_OPERATION: u64 = 1_000;
    let names = ["read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads", "session-guarantees"];
    let histories = effort([1_500, 15_000], [3_000, 30_000]).map(|operations| single_store_history(1, operations, 20));
    for name in sample(1, names.into_iter().chain(["causal", "causal-convergence", "causal-memory"])) {
        let [few_steps, many_steps] = histories.each_ref().map(|history| {
            let mut budget = Budget::new(u64::MAX, BYTES_PER_OPERATION * history.operations.len() as u64);
            assert_eq!((crate::checks::find_check(name).expect(name).judge)(history, &mut budget).verdict, Verdict::Ok, "{name}");
            budget.steps()
        });
        assert!(many_steps < 20 * few_steps, "{name}: {few_steps} and {many_steps} steps");
    }
}
