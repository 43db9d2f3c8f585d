//! Plain-language labels for metrics and scenario keys, for readers of a figure who do not know quorate's identifiers.

use crate::sweep::point_measures::FAILED;
use quorate_scenario::metrics::{self, Kind, Meaning, Statistic, Unit};

/// Returns a plain-language label for the metric, by default from the words of its name.
pub(super) fn metric_label(name: &str) -> String {
    let label = match name {
        FAILED => Some("runs that failed"),
        "overload.recovery" => Some("time to recover from overload"),
        "raft.election_time" => Some("time until a leader is elected"),
        _ => metrics::shared(name).and_then(|metric| metric.label),
    };
    label.map_or_else(|| name_in_words(name), str::to_string)
}

/// Turns `quorum.first_reads_fresh` into `first reads fresh`, and `links.wait_max` into `maximum links wait`. A filter stays.
fn name_in_words(name: &str) -> String {
    let (name, filter) = name.split_at(name.find('(').unwrap_or(name.len()));
    let (quantity, statistic) = split_statistic(name);
    // One word alone, such as `wait`, needs its family.
    let words = quantity.split_once('.').map(|(_, rest)| rest).filter(|rest| rest.contains('_')).unwrap_or(quantity);
    let words = [statistic.unwrap_or_default(), words.replace(['.', '_'], " "), filter.to_string()];
    words.join(" ").trim().to_string()
}

/// Splits off the statistic that a metric such as `links.wait_max` takes within a run.
pub(super) fn split_statistic(metric: &str) -> (&str, Option<String>) {
    let split = metric.rsplit_once('_').and_then(|(quantity, suffix)| match suffix {
        "mean" => Some((quantity, Some("mean".to_string()))),
        _ => Some((quantity, Some(statistic_label(suffix)?))),
    });
    split.unwrap_or((metric, None))
}

/// Spells out the metrics of an expression: `1 − first reads fresh`.
pub(super) fn expression_label(text: &str) -> String {
    let is_name = |character: char| character.is_alphanumeric() || matches!(character, '.' | '_');
    let spell = |piece: &str| {
        let name = piece.trim_end_matches(|character| !is_name(character));
        let is_metric = name.starts_with(char::is_alphabetic) && !name.starts_with("protocol.");
        let words = if is_metric { metric_label(name.trim_start_matches("parameters.")) } else { name.to_string() };
        words + &piece[name.len()..]
    };
    let words: String = text.split_inclusive(|character| !is_name(character)).map(spell).collect();
    words.replace(" - ", " − ").replace(" * ", " × ")
}

/// Spells out a metric over time. The unit of its axis already says that `rate(messages.total)` is per second.
pub(super) fn signal_label(text: &str) -> String {
    let counted = text.strip_prefix("rate(").and_then(|rest| rest.strip_suffix(')')).filter(|rest| !rest.contains(')'));
    expression_label(counted.unwrap_or(text)).replace(" per run", "")
}

/// The label of an axis for different quantities with one unit.
pub(super) fn unit_label(unit: Unit, is_per_second: bool) -> &'static str {
    match unit {
        _ if is_per_second => "rate",
        Unit::Seconds => "time",
        Unit::Bytes => "size",
        Unit::Ratio => "share",
        Unit::Count => "number",
    }
}

/// Whether the label of a key is a symbol, such as `r`, instead of a word.
pub(super) fn is_symbol(label: &str) -> bool {
    label.chars().count() <= 2
}

/// The label of an axis that shows statistics of the latencies within each run.
pub(super) const LATENCY: &str = "latency";

/// Names the statistic that a metric such as `op.latency_p99` takes of the latencies within a run.
pub(super) fn latency_statistic(metric: &str) -> Option<String> {
    match metrics::shared(metric).filter(|metric| metric.meaning.kind == Kind::Latency)?.meaning.statistic {
        Statistic::Mean => Some("mean".to_string()),
        statistic => statistic_label(&statistic.to_string()),
    }
}

/// Spells out `p50`, `p99` or `max`.
pub(super) fn statistic_label(statistic: &str) -> Option<String> {
    match statistic {
        "p50" => Some("median".to_string()),
        "max" => Some("maximum".to_string()),
        _ => {
            let digits = statistic.strip_prefix('p').filter(|digits| digits.parse::<f64>().is_ok())?;
            // Names of metrics leave out the decimal point: `p999`.
            let split =
                digits.split_at_checked(2).filter(|(_, rest)| !rest.is_empty() && !digits.contains('.') && digits != "100");
            Some(split.map_or_else(
                || format!("{digits}{} percentile", ordinal_suffix(digits)),
                |(whole, rest)| format!("{whole}.{rest}th percentile"),
            ))
        }
    }
}

fn ordinal_suffix(digits: &str) -> &'static str {
    match digits.parse::<u32>().map(|number| (number / 10 % 10, number % 10)) {
        Ok((1, _)) | Err(_) => "th",
        Ok((_, 1)) => "st",
        Ok((_, 2)) => "nd",
        Ok((_, 3)) => "rd",
        Ok(_) => "th",
    }
}

/// If a metric is a rate, returns what it counts, which is empty unless these are operations.
pub(super) fn counted_per_second(meaning: Meaning) -> Option<&'static str> {
    meaning.is_per_second().then_some(if meaning.kind == Kind::Operations { "ops" } else { "" })
}

/// Returns the axis label for a scenario key. This is usually its last segment, such as `election min` for
/// `protocol.raft.election-min`.
pub(super) fn key_label(key: &str) -> String {
    match key {
        "nodes" => "number of nodes".to_string(),
        "network.loss" => "message loss rate".to_string(),
        _ => match short_label(key) {
            symbol if is_symbol(&symbol) => format!("parameter {symbol}"),
            words => words,
        },
    }
}

/// The short form of a key that precedes its value in a legend, such as `loss` in `loss 10 %`.
pub(super) fn short_label(key: &str) -> String {
    match key.rsplit('.').next().unwrap_or(key) {
        "for" => "fault duration".to_string(),
        "at" => "start time".to_string(),
        name => name.replace(['-', '_'], " "),
    }
}

pub(super) fn capitalise(text: &str) -> String {
    let mut rest = text.chars();
    rest.next().map_or(String::new(), |first| first.to_uppercase().collect::<String>() + rest.as_str())
}

#[cfg(test)]
mod tests {
    #[test]
    fn metrics_are_labelled_in_words() {
        for (metric, label) in [
            ("quorum.first_reads_fresh", "first reads fresh"),
            ("quorum.visibility_p99", "99th percentile quorum visibility"),
            ("quorum.visibility_p999", "99.9th percentile quorum visibility"),
            ("service.goodput(api)", "service goodput (api)"),
        ] {
            assert_eq!(super::metric_label(metric), label);
        }
        assert_eq!(super::expression_label("0.5 * (1 - quorum.first_reads_fresh)"), "0.5 × (1 − first reads fresh)");
    }

    #[test]
    fn keys_are_labelled_by_their_last_part() {
        assert_eq!(super::key_label("protocol.raft.election-min"), "election min");
        assert_eq!(super::key_label("nodes"), "number of nodes");
        assert_eq!(super::capitalise("é x"), "É x");
    }
}
