//! Parses `[monitoring]` and `[[alerts]]`.

use super::error::{ParseResult, Problems};
use super::schema::scenario::ALERT;
use super::spanned_value::SpannedValue;
use crate::expect::Scope;
use crate::monitoring::SignalParser;
use crate::plan::default_interval;
use crate::statistics::gcd;
use crate::units::quoted;
use quorate_engine::monitoring_settings::{AlertRule, Monitoring};
use quorate_engine::time::{Nanos, format_duration};

// These limit the memory of a run's samples, and of an alert's sliding window.
const INTERVALS_MAX: u64 = 100_000;
const WINDOW_INTERVALS_MAX: u64 = 3_600;

const NAME_LENGTH_MAX: usize = 40;

/// Returns `None` if the scenario has neither section, or if there is a problem.
pub(super) fn parse_monitoring(
    root: &SpannedValue<'_>,
    scope: Scope<'_>,
    duration: Nanos,
    problems: &mut Problems,
) -> Option<Monitoring> {
    let (section, alerts) = (root.get("monitoring"), root.list_at("alerts"));
    let location = section.as_ref().or(alerts.first())?;
    let interval = match section.as_ref().and_then(|section| section.get("interval")) {
        Some(interval) => problems.record(interval.positive_duration())?,
        None => dividing_interval(&alerts, duration),
    };
    problems.record(limit_intervals(location, interval, duration))?;
    let mut monitoring = Monitoring::every(interval);
    let mut parser = SignalParser { scope, defined: Vec::new() };
    let metrics = section.as_ref().and_then(|section| section.get("metrics"));
    for (name, value) in metrics.iter().flat_map(SpannedValue::entries) {
        monitoring.metrics.push((name.to_string(), problems.record(define_metric(name, &value, &mut parser))?));
    }
    for entry in &alerts {
        let rule = problems.record(parse_alert(entry, &monitoring, &parser));
        monitoring.alerts.extend(rule);
    }
    Some(monitoring)
}

/// The greatest common divisor of the default interval and of the alerts' periods.
fn dividing_interval(alerts: &[SpannedValue<'_>], duration: Nanos) -> Nanos {
    let periods = alerts.iter().flat_map(|alert| [alert.get("window"), alert.get("for")]);
    periods.filter_map(|period| period?.duration().ok()).fold(default_interval(duration), gcd)
}

fn limit_intervals(location: &SpannedValue<'_>, interval: Nanos, duration: Nanos) -> ParseResult<()> {
    let shortest = duration.div_ceil(INTERVALS_MAX);
    if interval >= shortest {
        return Ok(());
    }
    let [interval, shortest] = [interval, shortest].map(format_duration);
    let message =
        format!("the run has over {INTERVALS_MAX} intervals of {interval}; set monitoring.interval to at least {shortest}");
    Err(location.problem_at("interval", message))
}

/// A name must be one word in expressions.
fn check_name(name: &str, location: &SpannedValue<'_>) -> ParseResult<()> {
    let is_word = |word: &str| {
        word.starts_with(|first: char| first.is_ascii_lowercase())
            && word.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '_'))
    };
    if name.len() <= NAME_LENGTH_MAX && name.split('-').all(is_word) {
        return Ok(());
    }
    let rule = format!("use at most {NAME_LENGTH_MAX} of a-z, 0-9, _ and -, with a letter first and after each -");
    Err(location.problem(format!("invalid name {}; {rule}", quoted(name))))
}

fn define_metric(name: &str, value: &SpannedValue<'_>, parser: &mut SignalParser<'_>) -> ParseResult<String> {
    check_name(name, value)?;
    let text = value.text()?;
    parser.define(name, text).map_err(|error| value.expression_problem(text, 0, error))?;
    Ok(text.to_string())
}

fn parse_alert(entry: &SpannedValue<'_>, monitoring: &Monitoring, parser: &SignalParser<'_>) -> ParseResult<AlertRule> {
    let (name, condition, interval) = (entry.require("name")?, entry.require("when")?, monitoring.interval);
    let mut rule = AlertRule::default();
    (rule.name, rule.condition) = (name.text()?.to_string(), condition.text()?.to_string());
    check_name(&rule.name, &name)?;
    if monitoring.alerts.iter().any(|other| other.name == rule.name) {
        return Err(name.problem(format!("two alerts have the name {}; rename one", quoted(&rule.name))));
    }
    rule.window = interval;
    ALERT.read_into(entry, &mut rule)?;
    rule.grace = if entry.get("grace").is_some() { rule.grace } else { rule.window.saturating_add(rule.pending) };
    check_periods(entry, &rule, interval)?;
    parser.parse_alert(&rule).map_err(|error| condition.expression_problem(&rule.condition, 0, error))?;
    Ok(rule)
}

fn check_periods(entry: &SpannedValue<'_>, rule: &AlertRule, interval: Nanos) -> ParseResult<()> {
    let problem = |key, period, relation: &str| {
        let [period, interval] = [period, interval].map(format_duration);
        Err(entry.problem_at(key, format!("{period} is {relation} monitoring.interval, which is {interval}; change one of them")))
    };
    for (key, period) in [("window", rule.window), ("for", rule.pending)] {
        if !period.is_multiple_of(interval) {
            return problem(key, period, "not a multiple of");
        }
    }
    if rule.window / interval > WINDOW_INTERVALS_MAX {
        return problem("window", rule.window, &format!("more than {WINDOW_INTERVALS_MAX} times"));
    }
    Ok(())
}
