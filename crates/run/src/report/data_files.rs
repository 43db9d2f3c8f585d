//! Says what was understood of each data file, in one line of text or as JSON.

use super::json::number_json;
use super::section::Section;
use quorate_engine::time::{Nanos, seconds};
use quorate_scenario::escape::one_line;
use quorate_scenario::numbers::{count_with_noun, format_count, format_nanos, format_number};
use quorate_scenario::plan::{DataContent, DataFile, Direction, DurationRange, Plan, Reading};
use quorate_scenario::units::quoted;
use serde_json::{Map, Value, json};

/// A line lists at most this many ignored columns or names of nodes.
const LISTED_MAX: usize = 6;

const OPERATIONS: [&str; 3] = ["read", "update", "remove"];

/// One line for each data file of the scenario.
pub fn describe_data_files(plan: &Plan) -> Vec<String> {
    plan.data_files.0.iter().map(|file| one_line(&describe(file)).into_owned()).collect()
}

/// One object for each data file of the scenario.
pub fn data_files_json(plan: &Plan) -> Vec<Value> {
    plan.data_files.0.iter().map(to_json).collect()
}

pub(super) fn facts(plan: &Plan) -> impl Iterator<Item = (&'static str, String)> {
    describe_data_files(plan).into_iter().map(|line| ("Data", line))
}

pub(super) fn section(plan: &Plan) -> Option<Section> {
    let mut section = Section::new("Data files");
    describe_data_files(plan).into_iter().for_each(|line| section.add_text(line));
    (!section.parts.is_empty()).then_some(section)
}

pub(super) fn add_to_json(plan: &Plan, report: &mut Value) {
    let files = data_files_json(plan);
    if !files.is_empty() {
        report["data_files"] = files.into();
    }
}

fn describe(file: &DataFile) -> String {
    let Reading { rows, columns, skipped, content } = &file.reading;
    let mut parts = describe_content(&count_with_noun(*rows as u64, "row"), *rows, content);
    let describe_column = |(role, name): &(&str, String)| match *role {
        "latency" => name.clone(),
        _ if name.eq_ignore_ascii_case(role) => name.clone(),
        _ => format!("{name} as {role}"),
    };
    if !columns.used.is_empty() {
        parts.push(format!("uses {}", columns.used.iter().map(describe_column).collect::<Vec<_>>().join(", ")));
    }
    if !columns.ignored.is_empty() {
        parts.push(format!("ignores {}", abridge(&columns.ignored)));
    }
    parts.extend(skipped.title.iter().map(|title| format!("skips the title {}", quoted(title))));
    if skipped.comments > 0 {
        parts.push(format!("skips {}", count_with_noun(skipped.comments as u64, "comment")));
    }
    format!("{}: {}", file.path.as_ref().unwrap_or(&file.key), parts.join("; "))
}

fn describe_content(rows: &str, row_count: usize, content: &DataContent) -> Vec<String> {
    match content {
        DataContent::Samples { direction, range } => {
            vec![format!("{rows}{}", describe_durations(*direction, Some(*range)))]
        }
        DataContent::Matrix { regions, direction, range, repeats } => {
            let regions = count_with_noun(*regions as u64, "region");
            let repeats = repeats.map(|repeats| format!("repeated pairs give their {repeats}"));
            [format!("{rows}, {regions}{}", describe_durations(Some(*direction), *range))].into_iter().chain(repeats).collect()
        }
        DataContent::Requests { span, mix, keys } => {
            let pace = span.map_or(" at the clients' pace".to_string(), |span| {
                let rate = rate(row_count, span).map_or(String::new(), |rate| format!(", {}/s", format_number(rate)));
                format!(" over {}{rate}", format_nanos(span))
            });
            let mix = mix.map_or("operations from the clients' mix".to_string(), |mix| {
                let counts = mix.into_iter().zip(OPERATIONS).filter(|(count, _)| *count > 0);
                counts.map(|(count, noun)| count_with_noun(count, noun)).collect::<Vec<_>>().join(", ")
            });
            let keys = keys.map_or("keys are drawn".to_string(), |keys| count_with_noun(keys as u64, "distinct key"));
            vec![format!("{rows}{pace}"), mix, keys]
        }
        DataContent::Outages { span, replayed, nodes, names } => {
            let (crashes, nodes) = (count_with_noun(*replayed as u64, "outage"), count_with_noun(*nodes, "node"));
            let names: Vec<String> = names.iter().map(|(name, node)| format!("{name} is n{node}")).collect();
            let parts =
                [format!("{rows} over {}", format_nanos(*span)), format!("{crashes} of {nodes} in the run"), abridge(&names)];
            parts.into_iter().filter(|part| !part.is_empty()).collect()
        }
    }
}

fn describe_durations(direction: Option<Direction>, range: Option<DurationRange>) -> String {
    let direction = direction.map_or("", |direction| match direction {
        Direction::OneWay => ", one-way",
        Direction::RoundTrip => ", round trips, halved",
        Direction::RoundTripAsOneWay => ", round trips, used whole for each way",
    });
    let range = range.map_or(String::new(), |DurationRange { min, median, max }| match [min, median, max].map(format_nanos) {
        [only, ..] if min == max => format!(": {only}"),
        [min, median, max] => format!(": {min} to {max}, median {median}"),
    });
    format!("{direction}{range}")
}

/// Requests in a second, between the first and the last.
fn rate(row_count: usize, span: Nanos) -> Option<f64> {
    (span > 0).then(|| (row_count - 1) as f64 / seconds(span))
}

fn abridge(items: &[String]) -> String {
    match items.len().checked_sub(LISTED_MAX).filter(|more| *more > 1) {
        Some(more) => format!("{} and {} more", items[..LISTED_MAX].join(", "), format_count(more as u64)),
        None => items.join(", "),
    }
}

fn to_json(file: &DataFile) -> Value {
    let Reading { rows, columns, skipped, content } = &file.reading;
    let direction_name = |direction: &Direction| match direction {
        Direction::OneWay => "one-way",
        Direction::RoundTrip => "round-trip",
        Direction::RoundTripAsOneWay => "round-trip-as-one-way",
    };
    let range_json =
        |range: &DurationRange| json!({ "min": seconds(range.min), "median": seconds(range.median), "max": seconds(range.max) });
    let (kind, details) = match content {
        DataContent::Samples { direction, range } => {
            ("samples", json!({ "direction": direction.as_ref().map(direction_name), "values": range_json(range) }))
        }
        DataContent::Matrix { regions, direction, range, repeats } => {
            let (direction, values) = (direction_name(direction), range.as_ref().map(range_json));
            ("matrix", json!({ "regions": regions, "direction": direction, "values": values, "repeats": repeats }))
        }
        DataContent::Requests { span, mix, keys } => {
            let rate = span.and_then(|span| rate(*rows, span)).map(number_json);
            let mix = mix.map(|[reads, updates, removes]| json!({ "reads": reads, "updates": updates, "removes": removes }));
            ("trace", json!({ "span": span.map(seconds), "rate": rate, "mix": mix, "keys": keys }))
        }
        DataContent::Outages { span, replayed, nodes, names } => {
            let names: Map<String, Value> = names.iter().map(|(name, node)| (name.clone(), json!(node))).collect();
            ("outages", json!({ "span": seconds(*span), "outages": replayed, "nodes": nodes, "names": names }))
        }
    };
    let used: Vec<Value> = columns.used.iter().map(|(role, name)| json!({ "column": name, "as": role })).collect();
    let mut object = json!({
        "key": file.key, "file": file.path, "kind": kind, "rows": rows, "used": used, "ignored": columns.ignored, "title": skipped.title,
        "comments": skipped.comments,
    });
    details.as_object().into_iter().flatten().for_each(|(name, value)| object[name] = value.clone());
    object
}
