//! Checks registers whose values only increase, such as versions and sequence numbers. The values then reveal the order of the
//! operations, as in Elle's monotonic key graph: an operation that saw 2 precedes an operation that saw 3. A history without such
//! an order is not serializable. The order must also respect program order, so no process may see a value decrease.
//!
//! An operation that saw several values of one register spans the range from the least to the greatest. An unwritten register
//! sorts before all numbers. Operations with an unknown outcome are ignored.

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::history::{Act, Answer, Call, History, Model, Operation, ReadResult, Scalar, Value, read_results};
use crate::traces::graph::{Graph, shortest_path};
use crate::verdict::{Judgement, Verdict};
use quorate_collections::ChunkMap;

pub const MODELS: &[Model] = &[Model::Register, Model::CasRegister, Model::MultiRegister, Model::RwRegister];

/// Checks that some order of the operations explains all values and respects program order. A violation reports the fact
/// `operations` (the operations on a cycle).
pub fn judge(history: &History, budget: &mut Budget<'_>) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("monotonicity", history.model);
    }
    check_order(history, budget).unwrap_or_else(Judgement::from)
}

fn check_order(history: &History, budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    budget.spend(sorting_steps(history.operations.len()))?;
    let (mut observations, mut non_numeric_value) = (Vec::new(), None);
    for (operation, index) in history.operations.iter().zip(0u32..) {
        for (key, value) in values_seen(operation) {
            match history.names.scalar(value) {
                Scalar::Int(number) => observations.push((key, index, Some(*number))),
                Scalar::Null => observations.push((key, index, None)),
                _ => non_numeric_value = non_numeric_value.or(Some(value)),
            }
        }
    }
    if let Some(value) = non_numeric_value {
        let text = format!("{} is not a number, so the values cannot be ordered", history.names.describe(value));
        return Ok(Verdict::Unknown(text).into());
    }
    let ranges = merge_into_ranges(observations);
    if let Some((first, second)) = find_overlap(&ranges) {
        return Ok(describe_overlap(history, first, second));
    }
    let graph = order_graph(history, &ranges);
    budget.spend(graph.iter().map(|successors| successors.len() as u64).sum())?;
    match find_cycle(&graph, budget)? {
        None => Ok(Verdict::Ok.into()),
        Some(cycle) => {
            let cycle: Vec<u32> = cycle.into_iter().filter(|node| (*node as usize) < history.operations.len()).collect();
            Ok(describe_cycle(history, &ranges, &cycle))
        }
    }
}

/// The keys and values that an operation read or wrote.
fn values_seen(operation: &Operation) -> Vec<(Value, Value)> {
    let key = operation.key;
    match (&operation.call, operation.answer()) {
        (Call::Read, Some(Answer::Value(value))) => vec![(key, *value)],
        (Call::Write(value), Some(_)) => vec![(key, *value)],
        (Call::Cas { expected, new }, Some(Answer::Flag(true))) => vec![(key, *expected), (key, *new)],
        (Call::Transaction(accesses), Some(answer)) => {
            let mut results = read_results(Some(answer)).iter();
            let mut value_of = |act| match act {
                Act::Write(value) => Some(value),
                Act::Read => match results.next()? {
                    ReadResult::Value(value) => Some(*value),
                    ReadResult::List(_) => None,
                },
            };
            accesses.iter().filter_map(|access| Some((access.key, value_of(access.act)?))).collect()
        }
        _ => Vec::new(),
    }
}

/// The least and the greatest value of a key that an operation saw; `None` comes before all numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct ValueRange {
    key: Value,
    low: Option<i64>,
    high: Option<i64>,
    operation: u32,
}

/// Merges (key, operation, value) observations into one range per key and operation, sorted by key and least value.
fn merge_into_ranges(mut observations: Vec<(Value, u32, Option<i64>)>) -> Vec<ValueRange> {
    observations.sort_unstable();
    let mut ranges: Vec<ValueRange> = Vec::new();
    for (key, operation, value) in observations {
        match ranges.last_mut().filter(|range| (range.key, range.operation) == (key, operation)) {
            Some(range) => range.high = value,
            None => ranges.push(ValueRange { key, low: value, high: value, operation }),
        }
    }
    ranges.sort_unstable_by_key(|range| (range.key, range.low, range.high, range.operation));
    ranges
}

/// Finds two operations whose value ranges on one key overlap, so that neither can precede the other.
fn find_overlap(ranges: &[ValueRange]) -> Option<(ValueRange, ValueRange)> {
    let mut widest: Option<ValueRange> = None;
    for range in ranges {
        match widest.filter(|widest| widest.key == range.key) {
            Some(earlier) if range.low < earlier.high && earlier.low < range.high => return Some((earlier, *range)),
            Some(earlier) if earlier.high >= range.high => {}
            _ => widest = Some(*range),
        }
    }
    None
}

/// Builds the precedence graph as adjacency lists. The nodes are the operations, followed by two auxiliary nodes per value: one
/// before and one after the operations that saw only that value.
fn order_graph(history: &History, ranges: &[ValueRange]) -> Vec<Vec<u32>> {
    let mut graph: Vec<Vec<u32>> = vec![Vec::new(); history.operations.len()];
    let mut latest: ChunkMap<i64, u32> = ChunkMap::new();
    for (operation, index) in history.operations.iter().zip(0..).filter(|(operation, _)| operation.is_ok()) {
        if let Some(previous) = latest.insert(operation.process, index) {
            graph[previous as usize].push(index);
        }
    }
    for ranges in ranges.chunk_by(|range, next| range.key == next.key) {
        let mut values: Vec<Option<i64>> = ranges.iter().flat_map(|range| [range.low, range.high]).collect();
        values.sort_unstable();
        values.dedup();
        let first_node = graph.len() as u32;
        // Chain the auxiliary nodes in ascending order of value.
        graph.extend((1..=2 * values.len() as u32).map(|next| vec![first_node + next]));
        graph.last_mut().expect("every key has at least one value").clear();
        let node_before = |value| first_node + 2 * values.binary_search(&value).expect("all values were collected") as u32;
        for range in ranges {
            let (entry, exit) = match range.low == range.high {
                true => (node_before(range.low), node_before(range.low) + 1),
                false => (node_before(range.low) + 1, node_before(range.high)),
            };
            graph[entry as usize].push(range.operation);
            graph[range.operation as usize].push(exit);
        }
    }
    graph
}

/// Finds a node on a cycle, and returns the shortest cycle through that node.
fn find_cycle(graph: &Vec<Vec<u32>>, budget: &mut Budget<'_>) -> Result<Option<Vec<u32>>, Exhausted> {
    let mut in_degrees = vec![0u32; graph.len()];
    graph.iter().flatten().for_each(|target| in_degrees[*target as usize] += 1);
    let mut removable: Vec<usize> = (0..graph.len()).filter(|node| in_degrees[*node] == 0).collect();
    while let Some(node) = removable.pop() {
        for target in &graph[node] {
            in_degrees[*target as usize] -= 1;
            if in_degrees[*target as usize] == 0 {
                removable.push(*target as usize);
            }
        }
    }
    // Kahn's algorithm left only nodes that have a remaining predecessor, so walking backwards must reach a cycle.
    let mut predecessor = vec![None; graph.len()];
    for node in (0..graph.len()).filter(|node| in_degrees[*node] > 0) {
        graph[node].iter().for_each(|target| predecessor[*target as usize] = Some(node));
    }
    let Some(mut node) = (0..graph.len()).find(|node| in_degrees[*node] > 0) else { return Ok(None) };
    for _ in 0..graph.len() {
        node = predecessor[node].expect("a remaining node has a predecessor");
    }
    let mut shortest: Option<Vec<usize>> = None;
    for next in graph.successors(node) {
        let path = shortest_path(graph, *next as usize, node, budget)?;
        shortest = match (shortest, path) {
            (Some(best), Some(path)) if best.len() <= path.len() => Some(best),
            (best, path) => path.or(best),
        };
    }
    Ok(shortest.map(|path| path.into_iter().map(|node| node as u32).collect()))
}

fn describe_value(value: Option<i64>) -> String {
    value.map_or("nothing".to_string(), |value| value.to_string())
}

/// Describes an operation: `operation 5 (process 1)`.
fn describe_operation(history: &History, index: u32) -> String {
    let operation = &history.operations[index as usize];
    format!("operation {} ({})", operation.id, operation.process_name())
}

fn describe_overlap(history: &History, first: ValueRange, second: ValueRange) -> Judgement {
    let key = if first.key == Value::NULL { String::new() } else { format!(" of {}", history.names.describe(first.key)) };
    let describe = |range: ValueRange| {
        let values = if range.low == range.high {
            describe_value(range.low)
        } else {
            format!("{} and {}", describe_value(range.low), describe_value(range.high))
        };
        format!("{} saw {values}", describe_operation(history, range.operation))
    };
    let text =
        format!("the values{key} are not monotonic: {}, but {}, so neither can come first", describe(first), describe(second));
    Judgement::violation(text, &[first.operation, second.operation].map(|index| history.operations[index as usize].id))
}

fn describe_cycle(history: &History, ranges: &[ValueRange], cycle: &[u32]) -> Judgement {
    let mut by_operation: ChunkMap<u32, Vec<ValueRange>> = ChunkMap::new();
    for range in ranges.iter().filter(|range| cycle.contains(&range.operation)) {
        by_operation.entry(range.operation).or_default().push(*range);
    }
    let ranges_of = |index: u32| by_operation.get(&index).map_or(&[][..], Vec::as_slice);
    let mut sentences = Vec::new();
    for (&earlier, &later) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
        let pairs = ranges_of(earlier).iter().flat_map(|first| ranges_of(later).iter().map(move |second| (first, second)));
        let increase = pairs.into_iter().find(|(first, second)| first.key == second.key && first.low < second.high);
        let (first, second) = (describe_operation(history, earlier), describe_operation(history, later));
        sentences.push(match increase {
            Some((low, high)) => {
                let key = if low.key == Value::NULL { String::new() } else { format!(" of {}", history.names.describe(low.key)) };
                format!(
                    "{second} must follow {first}, because it saw a greater value{key} ({} after {})",
                    describe_value(high.high),
                    describe_value(low.low)
                )
            }
            None => format!("{second} follows {first} in program order"),
        });
    }
    let ids: Vec<i64> = cycle.iter().map(|index| history.operations[*index as usize].id).collect();
    Judgement::violation(format!("the values are not monotonic: {}", sentences.join("; ")), &ids)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Random, assert_verdict, format_steps, parse_sessions, random_steps, unlimited_budget};
    use quorate_effort::effort;

    fn check(text: &str, expected: &str) {
        assert_verdict(&judge(&parse_sessions(Model::MultiRegister, text), &mut unlimited_budget()).verdict, expected);
    }

    #[test]
    fn increasing_values_pass() {
        check("", "ok");
        check("wx1 wx2 rx2 / rx rx1 rx2", "ok");
        check("(rx,wx1) (rx1,wx2) / (rx1,ry) / (rx2,ry1)", "ok");
    }

    #[test]
    fn contradictions_are_found() {
        check(
            "rx2 rx1",
            "violation: the values are not monotonic: operation 1 (process 0) follows operation 0 (process 0) in program order; \
             operation 0 (process 0) must follow operation 1 (process 0), because it saw a greater value of x (2 after 1)",
        );
        check("(rx1,ry2) / (rx2,ry1)", "violation: the values are not monotonic: ");
        check(
            "(rx1,wx3) / (rx2)",
            "violation: the values of x are not monotonic: operation 0 (process 0) saw 1 and 3, but operation 1 (process 1) saw 2, so",
        );
    }

    /// Whether the steps outside the bitmask `done` have an order that respects the sessions and lets no value decrease.
    fn has_order(steps: &[crate::testing::Step], done: u32, values: [u32; 4]) -> bool {
        let is_done = |index: usize| done >> index & 1 == 1;
        (0..steps.len()).all(is_done)
            || (0..steps.len()).filter(|index| !is_done(*index)).any(|index| {
                let step = steps[index];
                let is_next = (0..index).all(|other| is_done(other) || steps[other].session != step.session);
                let mut next_values = values;
                next_values[step.key as usize] = step.value;
                is_next && step.value >= values[step.key as usize] && has_order(steps, done | 1 << index, next_values)
            })
    }

    #[test]
    fn verdicts_agree_with_all_orders() {
        let mut counts = [0; 2];
        for seed in 0..effort(1_000, 100_000) {
            let mut random = Random::new(seed);
            let steps = random_steps(&mut random, [&[2, 2][..], &[3, 2], &[2, 2, 1], &[1, 1, 1, 1]][seed as usize % 4], 2);
            let expected = has_order(&steps, 0, [0; 4]);
            let history = parse_sessions(Model::MultiRegister, &format_steps(&steps));
            let verdict = judge(&history, &mut unlimited_budget()).verdict;
            assert_eq!(verdict == Verdict::Ok, expected, "seed {seed}: {}: {verdict:?}", format_steps(&steps));
            counts[usize::from(expected)] += 1;
        }
        assert!(counts.iter().all(|count| *count > effort(50, 5_000)), "{counts:?}");
    }
}
