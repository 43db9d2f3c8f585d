//! Helpers for the checkers' tests: random numbers, short notations for histories, and assertions on verdicts.

use crate::budget::Budget;
use crate::history::read::Reader;
use crate::history::{
    Access, Act, Answer, Call, History, Init, Model, Operation, Outcome, ReadResult, TimeUnit, Value, ValueTable,
};
use crate::verdict::Verdict;
use quorate_collections::CompactSort;

/// Readable values for the `settled` argument of checkers.
pub(crate) const SETTLED: bool = true;
pub(crate) const UNSETTLED: bool = false;

/// Declares two tests for a function that takes a range of seeds and returns counts of outcomes. The first test uses 2,000 seeds
/// and requires every count to exceed a minimum. The second, ignored by default, uses 100,000 seeds and prints the counts.
macro_rules! test_many_seeds {
    ($compare:ident, each_count_above $count_min:literal) => {
        mod $compare {
            #[test]
            fn with_2_000_seeds() {
                let counts = super::$compare(0..2_000);
                assert!(counts.iter().all(|count| *count > $count_min), "{counts:?}");
            }

            #[test]
            #[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
            fn with_100_000_seeds() {
                println!("{:?}", super::$compare(0..100_000));
            }
        }
    };
}
pub(crate) use test_many_seeds;

/// A random number generator (splitmix64). The same seed gives the same numbers.
pub(crate) struct Random(u64);

impl Random {
    pub(crate) fn new(seed: u64) -> Random {
        Random(seed.wrapping_mul(0xd134_2543_de82_ef95) ^ 0x5bf0_3635)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let word = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        word ^ word >> 31
    }

    /// A number in `0..end`.
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        ((u128::from(self.next()) * u128::from(end)) >> 64) as u64
    }

    /// A number in `low..=high`.
    pub(crate) fn within(&mut self, low: i64, high: i64) -> i64 {
        low + self.below((high - low + 1) as u64) as i64
    }

    /// True with probability 1 / `n`.
    pub(crate) fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    pub(crate) fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len() as u64) as usize]
    }
}

pub(crate) fn unlimited_budget() -> Budget<'static> {
    Budget::new(u64::MAX, u64::MAX)
}

/// Asserts that the verdict, as `name: evidence`, begins with `expected`.
#[track_caller]
pub(crate) fn assert_verdict(verdict: &Verdict, expected: &str) {
    let text = format!("{}: {}", verdict.name(), verdict.evidence());
    assert!(text.starts_with(expected), "{text:?} does not start with {expected:?}");
}

/// Builds a history. Operations get ids from 0 in the order in which they are added.
pub(crate) struct HistoryBuilder {
    pub(crate) history: History,
}

impl HistoryBuilder {
    pub(crate) fn new(model: Model) -> HistoryBuilder {
        let history = History {
            model,
            init: Init::Default,
            source: String::new(),
            time: TimeUnit::Unspecified,
            operations: Vec::new(),
            names: ValueTable::default(),
        };
        HistoryBuilder { history }
    }

    /// Interns a key. An empty name stands for a history without keys.
    pub(crate) fn key(&mut self, key: &str) -> Value {
        if key.is_empty() { Value::NULL } else { self.history.names.text(key) }
    }

    pub(crate) fn int(&mut self, value: i64) -> Value {
        self.history.names.int(value)
    }

    pub(crate) fn push(&mut self, process: i64, key: Value, call: Call, outcome: Outcome, invoke: i64, response: i64) {
        let response = (outcome != Outcome::Unknown).then_some(response);
        let id = self.history.operations.len() as i64;
        self.history.operations.push(Operation { id, process, key, call, outcome, invoke, response });
    }

    /// Sorts the operations by invocation and returns the history.
    pub(crate) fn finish(mut self) -> History {
        self.history.operations.compact_sort_by_key(|operation| operation.invoke);
        self.history
    }
}

/// Parses a history in the file format `quorate/1`.
pub(crate) fn read_history(text: &str) -> History {
    let mut reader = Reader::new(None, 1 << 30);
    for line in text.split_inclusive('\n') {
        reader.line(line.as_bytes()).unwrap_or_else(|error| panic!("{error:?} in {line}"));
    }
    reader.finish().expect("a complete history")
}

/// Parses a history with one operation per line. In `0 1-2 add 5`, process 0 runs `add 5` from time 1 to 2. A line that omits the
/// process gets its own. A response time of `?` marks an unknown outcome, and a trailing `!` marks a failure. `parse_action`
/// returns the request, and the answer to use if the operation succeeds.
pub(crate) fn parse_timed(
    model: Model,
    lines: &[&str],
    parse_action: impl Fn(&mut HistoryBuilder, &str) -> (Call, Answer),
) -> History {
    let mut builder = HistoryBuilder::new(model);
    for (line, index) in lines.iter().zip(0..) {
        let (process, rest) = match line.split_once(' ') {
            Some((process, rest)) if !process.contains('-') => (process.parse().expect("a process"), rest),
            _ => (index, *line),
        };
        let (times, action) = rest.split_once(' ').expect("an action");
        let (invoke, response) = times.split_once('-').expect("two times");
        let (call, answer) = parse_action(&mut builder, action);
        let outcome = match response {
            "?" => Outcome::Unknown,
            response if response.ends_with('!') => Outcome::Fail,
            _ => Outcome::Ok(answer),
        };
        let response = response.trim_end_matches(['?', '!']).parse().unwrap_or(0);
        builder.push(process, Value::NULL, call, outcome, invoke.parse().expect("a time"), response);
    }
    builder.finish()
}

/// Parses `lines` in the notation of [`parse_timed`], with the actions `add 3`, `remove 3`, `read 1,2`, `has 1` and `lacks 1` (a
/// lookup that returned true or false) and, for counters, `read 5`.
pub(crate) fn parse_set_or_counter(model: Model, lines: &[&str]) -> History {
    parse_timed(model, lines, |builder, action| {
        let (name, argument) = action.split_once(' ').unwrap_or((action, ""));
        let numbers: Vec<i64> = argument.split(',').filter_map(|number| number.parse().ok()).collect();
        match (name, model) {
            ("add", Model::Counter) => (Call::Increment(numbers[0]), Answer::Done),
            ("read", Model::Counter) => (Call::Read, Answer::Number(numbers[0])),
            ("add", _) => (Call::Add(builder.int(numbers[0])), Answer::Done),
            ("remove", _) => (Call::Remove(builder.int(numbers[0])), Answer::Done),
            ("has" | "lacks", _) => (Call::Contains(builder.int(numbers[0])), Answer::Flag(name == "has")),
            _ => (Call::Read, Answer::Values(numbers.iter().map(|number| builder.int(*number)).collect())),
        }
    })
}

/// Parses a history of concurrent sessions. `/` separates sessions and spaces separate operations. Keys are letters and values
/// are digits. `wx1` writes 1 to x, `rx1` reads 1, `rx` reads null, and `rx12` reads the list [1, 2]. `cx12` is a compare-and-set
/// from 1 to 2 (0 stands for null), and `fx12` is one whose comparison fails. `(wx1,ry)` is a transaction. A trailing `?` marks
/// an unknown outcome, and `!` a failure.
pub(crate) fn parse_sessions(model: Model, text: &str) -> History {
    let mut builder = HistoryBuilder::new(model);
    for (process, session) in text.split('/').enumerate() {
        for (index, word) in session.split_whitespace().enumerate() {
            let invoke = 10 * index as i64;
            let suffix = word.trim_start_matches(|letter| letter != '?' && letter != '!');
            let word = word.trim_end_matches(['?', '!']);
            let (key, call, answer) = parse_operation(&mut builder, word);
            let outcome = match suffix {
                "?" => Outcome::Unknown,
                "!" => Outcome::Fail,
                _ => Outcome::Ok(answer),
            };
            builder.push(process as i64, key, call, outcome, invoke, invoke + 5);
        }
    }
    builder.finish()
}

/// Parses one operation. Returns its key, its request, and the answer if it succeeded.
fn parse_operation(builder: &mut HistoryBuilder, word: &str) -> (Value, Call, Answer) {
    if let Some(transaction) = word.strip_prefix('(') {
        let (mut accesses, mut results) = (Vec::new(), Vec::new());
        for word in transaction.trim_end_matches(')').split(',') {
            let key = builder.key(&word[1..2]);
            let values: Vec<Value> = word[2..].bytes().map(|digit| builder.int(i64::from(digit - b'0'))).collect();
            if word.starts_with('r') {
                accesses.push(Access { key, act: Act::Read });
                results.push(match builder.history.model {
                    Model::ListAppend => ReadResult::List(values.into()),
                    _ => ReadResult::Value(values.first().copied().unwrap_or(Value::NULL)),
                });
            } else {
                accesses.push(Access { key, act: Act::Write(values[0]) });
            }
        }
        return (Value::NULL, Call::Transaction(accesses.into()), Answer::Found(results.into()));
    }
    let key = builder.key(&word[1..2]);
    let values: Vec<Value> =
        word[2..].bytes().map(|digit| if digit == b'0' { Value::NULL } else { builder.int(i64::from(digit - b'0')) }).collect();
    match word.as_bytes()[0] {
        b'w' => (key, Call::Write(values[0]), Answer::Done),
        b'a' => (key, Call::Append(values[0]), Answer::Done),
        b'r' => (key, Call::Read, Answer::Value(values.first().copied().unwrap_or(Value::NULL))),
        b'c' => (key, Call::Cas { expected: values[0], new: values[1] }, Answer::Flag(true)),
        b'f' => (key, Call::Cas { expected: values[0], new: values[1] }, Answer::Flag(false)),
        _ => panic!("{word:?} is not an operation"),
    }
}

/// A read or write in a small history for the session and causality oracles. The value 0 stands for null.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Step {
    pub(crate) session: usize,
    pub(crate) is_write: bool,
    pub(crate) key: u8,
    /// A single digit, or for a read of a list one decimal digit per element.
    pub(crate) value: u32,
}

/// Writes the steps in the notation of [`parse_sessions`]. They must be sorted by session.
pub(crate) fn format_steps(steps: &[Step]) -> String {
    let mut text = String::new();
    let mut session = 0;
    for step in steps {
        while session < step.session {
            text.push_str(" /");
            session += 1;
        }
        let name = if step.is_write { 'w' } else { 'r' };
        let key = (b'x' + step.key) as char;
        text.push_str(&if step.value == 0 { format!(" {name}{key}") } else { format!(" {name}{key}{}", step.value) });
    }
    text
}

/// Generates a small history with sessions of the given `lengths`. Writes have distinct values, and reads return any written
/// value or null. Half of the histories come from a sequential store, and half of those have one read corrupted.
pub(crate) fn random_steps(random: &mut Random, lengths: &[usize], keys: u64) -> Vec<Step> {
    let mut steps = Vec::new();
    for (session, length) in lengths.iter().enumerate() {
        for _ in 0..*length {
            let (is_write, key) = (random.one_in(2), random.below(keys) as u8);
            steps.push(Step { session, is_write, key, value: 0 });
        }
    }
    let mut write_counts = [0u32; 4];
    for step in steps.iter_mut().filter(|step| step.is_write) {
        write_counts[step.key as usize] += 1;
        step.value = write_counts[step.key as usize];
    }
    let is_from_sequential_store = random.one_in(2);
    if is_from_sequential_store {
        let mut store = [0u32; 4];
        // The index of each session's next step.
        let mut next_steps: Vec<usize> = lengths
            .iter()
            .scan(0, |sum, length| {
                *sum += length;
                Some(*sum - length)
            })
            .collect();
        for _ in 0..steps.len() {
            let unfinished_sessions: Vec<usize> = (0..lengths.len())
                .filter(|session| steps.get(next_steps[*session]).is_some_and(|step| step.session == *session))
                .collect();
            let session = *random.pick(&unfinished_sessions);
            let step = &mut steps[next_steps[session]];
            next_steps[session] += 1;
            if step.is_write { store[step.key as usize] = step.value } else { step.value = store[step.key as usize] }
        }
    }
    let reads: Vec<usize> = (0..steps.len()).filter(|index| !steps[*index].is_write).collect();
    let reads_to_corrupt: Vec<usize> = match (is_from_sequential_store, reads.is_empty()) {
        (_, true) => Vec::new(),
        (false, false) => reads,
        (true, false) => {
            if random.one_in(2) {
                vec![*random.pick(&reads)]
            } else {
                Vec::new()
            }
        }
    };
    // Reads of null cause violations too easily, so half of the histories avoid them.
    let avoid_empty_reads = random.one_in(2);
    for read in reads_to_corrupt {
        let greatest_value = u64::from(write_counts[steps[read].key as usize]);
        let least_value = u64::from(avoid_empty_reads && greatest_value > 0);
        steps[read].value = (least_value + random.below(greatest_value + 1 - least_value)) as u32;
    }
    steps
}

/// The process and timing of a random operation; the test supplies the request. Each process runs one operation at a time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot {
    pub(crate) process: i64,
    pub(crate) invoke: i64,
    pub(crate) response: i64,
    /// Whether the client never learns the outcome. The process ends with this operation.
    pub(crate) is_unknown: bool,
    /// When the operation takes effect. `None` means never, which is possible only with an unknown outcome.
    pub(crate) effect_time: Option<i64>,
}

/// Generates random operations, sorted by invocation. One in `unknown_one_in` has an unknown outcome.
pub(crate) fn random_slots(random: &mut Random, count: u64, processes: u64, unknown_one_in: u64) -> Vec<Slot> {
    let mut processes_and_clocks: Vec<(i64, i64)> = (0..processes as i64).map(|process| (process, 0)).collect();
    let mut slots = Vec::new();
    for _ in 0..count {
        let (process, clock) = &mut processes_and_clocks[random.below(processes) as usize];
        let invoke = *clock + random.within(0, 3);
        let response = invoke + random.within(0, 5);
        let is_unknown = random.one_in(unknown_one_in);
        let effect_time = match is_unknown {
            true => (!random.one_in(3)).then(|| random.within(invoke, invoke + 20)),
            false => Some(random.within(invoke, response)),
        };
        slots.push(Slot { process: *process, invoke, response, is_unknown, effect_time });
        *clock = response;
        *process += if is_unknown { processes as i64 } else { 0 };
    }
    slots.compact_sort_by_key(|slot| slot.invoke);
    slots
}

/// Returns the indices of the slots that take effect, sorted by effect time.
pub(crate) fn effect_order(slots: &[Slot]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..slots.len()).filter(|index| slots[*index].effect_time.is_some()).collect();
    order.compact_sort_by_key(|index| slots[*index].effect_time);
    order
}
