//! Stable latencies, as Jepsen's set-full checker defines them. A value is *known* once its update or a read of it has completed.
//! Its latency runs from then to the invocation of the last read that lacks it, if a later read has it.

use quorate_check::history::{Answer, Call, History, Model, Value};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_harness::metric_info::MetricInfo;

pub(super) const METRICS: [MetricInfo; 4] = [
    MetricInfo::latency(
        "stable.latency_p50",
        "For broadcast and g-set: median time until a value is in all later reads; no value if one is lost",
    ),
    MetricInfo::latency("stable.latency_p95", "95th percentile of that time"),
    MetricInfo::latency("stable.latency_p99", "99th percentile of that time"),
    MetricInfo::latency("stable.latency_max", "Longest such time"),
];
const PERCENTS: [usize; 4] = [50, 95, 99, 100];

/// Times are in picoseconds.
#[derive(Default)]
struct Element {
    known: Option<i64>,
    last_absent: Option<i64>,
    last_present: Option<i64>,
}

pub(super) fn metrics(history: &History) -> Vec<(&'static str, f64)> {
    let mut latencies = if history.model == Model::Broadcast { latencies(history) } else { Vec::new() };
    latencies.compact_sort();
    let quantile = |percent: usize| latencies.get(latencies.len() * percent / 100).or(latencies.last());
    METRICS
        .iter()
        .zip(PERCENTS)
        .filter_map(|(metric, percent)| Some((metric.name, (quantile(percent)? / 1_000) as f64 / 1e9)))
        .collect()
}

fn latencies(history: &History) -> Vec<i64> {
    let mut elements: ChunkMap<Value, Element> = ChunkMap::new();
    for operation in &history.operations {
        if let Call::Add(value) = operation.call {
            elements.entry(value).or_default().known = operation.response.filter(|_| operation.is_ok());
        }
    }
    for read in &history.operations {
        let Some(Answer::Values(values)) = read.answer() else { continue };
        // Both are in ascending order.
        let mut values = values.iter().peekable();
        for (value, element) in &mut elements {
            while values.next_if(|other| *other < value).is_some() {}
            if values.next_if_eq(&value).is_some() {
                element.known = element.known.into_iter().chain(read.response).min();
                element.last_present = Some(read.invoke);
            } else {
                element.last_absent = Some(read.invoke);
            }
        }
    }
    let stable = elements.values().filter(|element| element.last_present > element.last_absent);
    stable.filter_map(|element| Some((element.last_absent.unwrap_or(0) - element.known?).max(0))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_check::history::{Init, Operation, Outcome, TimeUnit, ValueTable};

    #[test]
    fn a_latency_ends_with_the_last_read_that_lacks_the_value() {
        let mut names = ValueTable::default();
        let [late, prompt, lost] = [0, 1, 2].map(|number| names.int(number));
        let add = |value| (Call::Add(value), Answer::Done);
        let read = |values: &[Value]| (Call::Read, Answer::Values(values.into()));
        let steps =
            [add(late), read(&[late]), read(&[]), add(prompt), add(lost), read(&[late, prompt, lost]), read(&[late, prompt])];
        let operation = |(id, (call, answer)): (i64, _)| Operation {
            id,
            process: 0,
            key: Value::NULL,
            call,
            outcome: Outcome::Ok(answer),
            invoke: 10 * id,
            response: Some(10 * id + 1),
        };
        let operations = (0..).zip(steps).map(operation).collect();
        let (source, time) = (String::new(), TimeUnit::Picoseconds);
        assert_eq!(
            latencies(&History { model: Model::Broadcast, init: Init::Default, source, time, operations, names }),
            [19, 0]
        );
    }
}
