//! Generates a starter scenario that fits one screen. It names no check and no event of its protocol, so it also runs with others
//! that have the same operations. Trial runs select its base and its bounds, so that it passes.

use super::template::{Base, EVENTS_MAX, SEEDS_TRIED, Template, template_from, write_comment};
use crate::run::wanted::WantedMetrics;
use crate::run::{ReportDetail, Verify, run_seed_with_detail};
use quorate_engine::collections::CompactSort;
use quorate_engine::time::{SECOND, format_duration};
use quorate_harness::options::tuning::tunings;
use quorate_harness::options::{Field, Tuning, table_keys};
use quorate_scenario::expect::RunResults;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics;
use quorate_scenario::metrics::analysis::headlines::HeadlineRun;
use quorate_scenario::metrics::headlines::{
    self, CATCHUP_TIME, COST_MESSAGES, FAILOVER_LEADER, FAILOVER_TIME, IDLE_MESSAGES, PROPAGATION_MAX,
};
use quorate_scenario::plan::Plan;
use quorate_scenario::plan::SCENARIO_SCHEMA;
use quorate_scenario::resolved::layout::{format_pair, format_tables, format_text};
use quorate_scenario::scenario::{parse_with, warnings};
use quorate_scenario::text::{Errors, Files, Source};
use serde_json::Value;

const LINES_MAX: usize = 40;
const WIDTH: usize = 80;
const OPTIONS_MAX: usize = 4;
const BOUNDS_MAX: usize = 3;
/// A bound leaves at least this factor above the worst trial run.
const HEADROOM: f64 = 1.5;

/// The names of the expectations, with their measures. The first that every trial run has are used.
const BOUNDS: [(&str, &str); 6] = [
    ("cheap", COST_MESSAGES),
    ("propagates", PROPAGATION_MAX),
    ("recovers", FAILOVER_TIME),
    ("re-elects", FAILOVER_LEADER),
    ("catches-up", CATCHUP_TIME),
    ("quiet", IDLE_MESSAGES),
];

/// Generates the text of the scenario. `examples` are the protocol's scenarios, the simplest first.
///
/// # Errors
/// Fails if `template.name` is not a valid scenario name.
pub fn starter(template: &Template<'_>, examples: &[&[u8]]) -> Result<String, Errors> {
    let bases = Base::candidates(template.protocol, examples);
    let mut candidates: Vec<(Plan, &Base)> = bases.iter().filter_map(|base| Some((load(template, base)?, base))).collect();
    let is_too_long = |base: &Base| render(template, base, 0, &"#\n".repeat(BOUNDS_MAX)).lines().count() > LINES_MAX;
    // An example without operations still shows what its protocol does, but a bare partition shows nothing.
    let is_bare = |plan: &Plan, base: &Base| !base.is_example && plan.workload.is_empty();
    candidates.compact_sort_by_key(|(plan, base)| (is_too_long(base), is_bare(plan, base), names_own_events(plan)));
    let try_drawn = |base: Base| try_out(&load(template, &base)?, &base).map(|bounds| (base, bounds));
    let passing = candidates.iter().find_map(|(plan, base)| {
        let bounds = try_out(plan, base)?;
        Some(base.with_drawn_fault(template).and_then(try_drawn).unwrap_or(((*base).clone(), bounds)))
    });
    let Some((base, bounds)) = passing else { return template_from(template, examples) };
    let mut texts = (0..=OPTIONS_MAX).rev().map(|option_count| render(template, &base, option_count, &bounds));
    Ok(texts.find(|text| text.lines().count() <= LINES_MAX).unwrap_or_else(|| render(template, &base, 0, &bounds)))
}

/// `None` if the base has an error, or is an example with a warning.
pub(super) fn load(template: &Template<'_>, base: &Base) -> Option<Plan> {
    let text = render(template, base, 0, "");
    let source = Source { name: "the new scenario".to_string(), bytes: text.as_bytes() };
    let plan = parse_with(template.registry, &source, &[], &Files::default()).ok()?;
    (!base.is_example || warnings(&plan, &source, &[]).is_empty()).then_some(plan)
}

/// Whether the scenario waits for a kind of message or fact, which another protocol may lack.
fn names_own_events(plan: &Plan) -> bool {
    plan.timeline.iter().any(|fault| fault.trigger.is_some() || fault.target.is_some()) || !plan.settings.steps.is_empty()
}

/// Returns the lines of `[expect]`, unless a trial run fails or an example is large.
pub(super) fn try_out(plan: &Plan, base: &Base) -> Option<String> {
    let mut worst = BOUNDS.map(|(_, measure)| metrics::is_headline(plan.protocol.0, measure).then_some(0.0));
    for seed in plan.seed..plan.seed + SEEDS_TRIED {
        let run =
            run_seed_with_detail(plan, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::AllWithRanges).ok()?;
        if run.verdict != VerdictStatus::Held || base.is_example && run.outcome.events > EVENTS_MAX {
            return None;
        }
        // With clients that pause, `failover.time` is only the latency of an operation.
        let is_coarse = HeadlineRun::of(&run.outcome).and_then(|run| run.data.outage).is_some_and(|outage| outage.is_coarse);
        let value_of = |measure| {
            run.metric(measure).filter(|_| run.inexact_value(measure).is_none() && (measure != FAILOVER_TIME || !is_coarse))
        };
        for (worst, (_, measure)) in worst.iter_mut().zip(BOUNDS) {
            *worst = worst.zip(value_of(measure)).map(|(worst, value)| value.max(worst));
        }
    }
    let bounded = BOUNDS.into_iter().zip(worst).filter_map(|(bound, worst)| Some((bound, worst.filter(|worst| *worst > 0.0)?)));
    let line =
        |((name, measure), worst): ((&str, &str), f64)| format!("{name} = \"{measure} <= {}\"\n", bound_text(measure, worst));
    let lines: String = bounded.take(BOUNDS_MAX).map(line).collect();
    Some(if lines.is_empty() { format!("# cheap = \"{COST_MESSAGES} <= 10\"\n") } else { lines })
}

/// The smallest of 1, 2 or 5 times a power of ten that leaves [`HEADROOM`].
fn bound_text(measure: &str, worst: f64) -> String {
    let is_wait = headlines::HEADLINES.iter().any(|headline| headline.name == measure && headline.meaning.is_wait);
    let least = HEADROOM * if is_wait { worst * SECOND as f64 } else { worst };
    let round_numbers = (0..19).flat_map(|exponent| [1, 2, 5].map(|digit| digit * 10u64.pow(exponent)));
    let bound = round_numbers.into_iter().find(|number| *number as f64 >= least).unwrap_or(u64::MAX);
    match measure {
        IDLE_MESSAGES => format!("{bound}/s"),
        COST_MESSAGES => bound.to_string(),
        _ => format_duration(bound),
    }
}

/// Suggests up to `option_count` options, counting those that the base sets.
fn render(template: &Template<'_>, base: &Base, option_count: usize, bounds: &str) -> String {
    let Template { name, protocol, schema, .. } = template;
    let mut text = schema.map(|schema| format!("#:schema {schema}\n")).unwrap_or_default();
    text += &format!("schema = {}\nname = {}\n{}", SCENARIO_SCHEMA, format_text(name), base.head);
    text += &format!("\n[protocol.{0}]  # see quorate describe {0}\n", protocol.name);
    let own_fields = || protocol.options.iter().filter(|field| field.table_key().is_none());
    let set: Vec<String> =
        own_fields().filter_map(|field| Some(format_pair(field.name, base.options.get(field.name)?))).collect();
    let suggested = main_options(template).into_iter().filter(|field| !base.options.contains_key(field.name));
    text += &set.concat();
    text.extend(suggested.take(option_count.saturating_sub(set.len())).map(suggestion));
    for key in table_keys(protocol.options) {
        if let Some(Value::Object(tables)) = base.options.get(key) {
            text += &format_tables(&["protocol", protocol.name, key], tables);
        }
    }
    text += &format!("\n{}\n[expect]\n{bounds}", base.world);
    tighten(text)
}

/// The options that apply by default: the timeouts of elections, and then the others in the order of their declaration.
fn main_options(template: &Template<'_>) -> Vec<&'static Field> {
    let rules = &template.protocol.build_rules();
    let is_plain = |field: &&Field| field.table_key().is_none() && rules.condition(field.name).is_none();
    let mut fields: Vec<&Field> = template.protocol.options.iter().filter(is_plain).collect();
    fields.compact_sort_by_key(|field| !tunings(rules).contains(&(field.name, Tuning::ElectionTimeout)));
    fields
}

/// An option with its default as a comment, and the first clause of its description.
fn suggestion(field: &Field) -> String {
    let line = format!("# {} = {}", field.name, super::option_default(field));
    let clause = [". ", "; ", ": "].iter().fold(field.doc, |text, end| text.split(end).next().unwrap_or(text));
    let clause = clause.trim_end_matches('.');
    if line.chars().count() + "  # ".len() + clause.chars().count() <= WIDTH {
        return format!("{line}  # {clause}\n");
    }
    let mut text = String::new();
    write_comment(&mut text, "", &format!("{clause}:"));
    text + &line + "\n"
}

/// Removes the empty lines if the text would be too long with them.
fn tighten(text: String) -> String {
    if text.lines().count() <= LINES_MAX {
        return text;
    }
    text.lines().filter(|line| !line.is_empty()).flat_map(|line| [line, "\n"]).collect()
}
