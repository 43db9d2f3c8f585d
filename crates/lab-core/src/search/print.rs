//! Formats the results of searches as text of at most 80 columns, and as JSON.

use super::boundary::{Boundary, Extreme, Finding};
use super::observe::binds_every_run;
use super::range::number_of;
use super::trial::TrialReport;
use super::tuning::{Goal, Tuning};
use quorate_run::judge::Judgement;
use quorate_run::report::json::SCHEMA;
use quorate_run::report::json::{interval_json, number_json};
use quorate_run::report::text::layout::paragraph;
use quorate_run::report::text::{Style, expectation_line, headline};
use quorate_run::value::MARK;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::unit_name;
use quorate_scenario::numbers::{count_with_noun, format_count, format_interval, format_number};
use quorate_scenario::statistics::share_interval;
use quorate_scenario::text::Override;
use serde_json::{Map, Value, json};

/// Builds the command that runs a setting with a first seed and a number of seeds. If the last argument is given, the command
/// starts at that column of a text, and is wrapped.
pub type Replay<'a> = &'a dyn Fn(&[Override], u64, u64, Option<usize>) -> String;

const LABEL_WIDTH: usize = 13;

pub(super) fn describe_setting(setting: &[Override]) -> String {
    setting.iter().map(|change| format!("{}={}", change.key, change.value)).collect::<Vec<_>>().join(", ")
}

fn fact(label: &str, text: &str) -> String {
    paragraph(&format!("  {label:<LABEL_WIDTH$}"), text)
}

fn percent(share: f64) -> String {
    format!("{} %", format_number(share * 100.0))
}

impl TrialReport {
    fn value(&self) -> &str {
        &self.setting[0].value
    }

    fn has_counterexample(&self) -> bool {
        self.judgement.findings.iter().any(|it| it.verdict.standing != VerdictStatus::Held && binds_every_run(&it.expectation))
    }

    /// A heading, the verdicts, and the command that gives them.
    fn to_text(&self, heading: &str, style: Style, replay: Replay<'_>) -> String {
        let mut text = format!("\n{}", paragraph("  ", heading));
        if let Some(reason) = &self.invalid {
            return text + &fact("Invalid", reason);
        }
        let Judgement { first_seed, seeds, verdict, findings, caveats, .. } = &self.judgement;
        // Where something did not hold, the rest would only hide it.
        for it in findings.iter().filter(|it| *verdict == VerdictStatus::Held || it.verdict.standing != VerdictStatus::Held) {
            let line = format!("{}: {}", it.expectation.text.trim(), it.verdict.observed);
            text += &expectation_line(style, it.verdict.standing, &line);
        }
        text.extend(caveats.lines().iter().map(|line| fact("Caveat", &format!("{MARK} {line}"))));
        let command = replay(&self.setting, *first_seed, *seeds, Some(2 + LABEL_WIDTH));
        text + &format!("  {:<LABEL_WIDTH$}{command}\n", "Replay")
    }

    fn to_json(&self, replay: Replay<'_>) -> Value {
        let Judgement { first_seed, seeds, verdict, findings, caveats, .. } = &self.judgement;
        let by_key = |value: fn(&str) -> Value| -> Map<String, Value> {
            self.setting.iter().map(|change| (change.key.clone(), value(&change.value))).collect()
        };
        json!({
            "set": by_key(|value| value.into()),
            "numbers": by_key(number_or_null),
            "verdict": verdict.name(),
            "invalid": self.invalid,
            "first_seed": first_seed,
            "seeds": seeds,
            "expectations": findings.iter().map(|finding| finding.to_json(*first_seed)).collect::<Vec<_>>(),
            "caveats": caveats.to_json(),
            "command": replay(&self.setting, *first_seed, *seeds.max(&1), None),
        })
    }
}

fn number_or_null(value: &str) -> Value {
    number_of(value).map_or(Value::Null, number_json)
}

impl Boundary {
    /// The ends of the bracket, the smaller one first.
    fn ends(&self) -> [Option<&str>; 2] {
        let [holds, fails] = [&self.holds, &self.fails].map(|end| end.as_ref().map(TrialReport::value));
        if self.extreme == Extreme::Largest { [holds, fails] } else { [fails, holds] }
    }

    fn conclusion(&self) -> String {
        let (Boundary { key, range: [first, last], .. }, extreme) = (self, self.extreme.name());
        let [holds, fails] = [&self.holds, &self.fails].map(|end| end.as_ref().map_or("", TrialReport::value));
        let subject = format!("the {extreme} {key} at which the expectations hold");
        match (self.finding, self.ends()) {
            (Finding::Between { is_tight: true }, _) => format!("{subject} is {holds}; they do not at {fails}"),
            // Where a rare failure first shows depends on the seeds, so the two values bracket nothing that is fixed.
            (Finding::Between { .. }, _) if self.fails.as_ref().is_some_and(TrialReport::has_counterexample) => {
                format!("the {extreme} {key} found at which no run missed an expectation is {holds}; a run did at {fails}")
            }
            (Finding::Between { .. }, [Some(low), Some(high)]) => format!("{subject} is between {low} and {high}"),
            (Finding::Everywhere, _) => format!("the expectations still hold at {key}={holds}, the end of the range; widen it"),
            (Finding::Nowhere, _) => format!("the expectations already fail at {key}={fails}, and no other value tried holds"),
            (_, [Some(low), _]) => format!("{subject} is at least {low}, if there is one; more --runs may settle the rest"),
            (_, [_, Some(high)]) => format!("{subject} is at most {high}, if there is one; more --runs may settle the rest"),
            _ => {
                format!("no value of {key} from {first} to {last} is shown to hold or to fail; raise --runs, or widen the range")
            }
        }
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some(earlier) = self.fails_earlier.as_ref().filter(|trial| trial.invalid.is_none()) {
            let other = if self.extreme == Extreme::Largest { Extreme::Smallest } else { Extreme::Largest };
            let (value, other) = (earlier.value(), other.name());
            notes
                .push(format!("The response is not monotone: the expectations also fail at {value}. --{other} finds that edge."));
        }
        if self.fails.as_ref().is_some_and(|trial| trial.judgement.verdict == VerdictStatus::Undecided) {
            notes.push("Beyond the boundary runs are undecided, not failed; a longer run may hold there.".to_string());
        }
        if let Some(holds) = self.holds.as_ref().filter(|_| self.binds_every_run) {
            notes.push(format!(
                "What every run must meet held in {} at {}, so it fails there in less than {} of all runs. More runs may find \
                 rarer failures and move the boundary; a bound on a rate gives one that stays.",
                count_with_noun(holds.judgement.seeds, "run"),
                holds.value(),
                percent(libm::ceil(share_interval(0, holds.judgement.seeds, self.confidence).high * 1e4) / 1e4),
            ));
        }
        notes
    }

    /// The report for a terminal.
    pub fn to_text(&self, style: Style, replay: Replay<'_>) -> String {
        let mut text = headline(style, self.verdict(), &self.scenario, &self.conclusion()) + "\n";
        text.extend(self.estimate.iter().map(|estimate| fact("Estimate", estimate)));
        text += &fact("Confidence", &percent(self.confidence));
        text += &fact("Runs", &format!("{} at {}", format_count(self.runs), count_with_noun(self.values_tried, "value")));
        text.extend(self.notes().iter().map(|note| fact("Note", note)));
        for trial in [&self.holds, &self.fails, &self.fails_earlier].into_iter().flatten() {
            text += &trial.to_text(&format!("At {}", describe_setting(&trial.setting)), style, replay);
        }
        text
    }

    /// The report for scripts. Numbers are in seconds, in bytes, or per second.
    pub fn to_json(&self, replay: Replay<'_>) -> Value {
        let trial = |trial: &Option<TrialReport>| trial.as_ref().map(|trial| trial.to_json(replay));
        json!({
            "schema": SCHEMA,
            "quorate": env!("CARGO_PKG_VERSION"),
            "scenario": self.scenario,
            "search": self.extreme.name(),
            "key": self.key,
            "verdict": self.verdict().name(),
            "finding": match self.finding {
                Finding::Between { .. } => "between",
                Finding::Everywhere => "everywhere",
                Finding::Nowhere => "nowhere",
                Finding::Undecided => "undecided",
            },
            "bracket": self.ends().map(|end| end.map(number_or_null)),
            "estimate": self.estimate.as_deref().map(number_or_null),
            "confidence": self.confidence,
            "runs": self.runs,
            "values": self.values_tried,
            "notes": self.notes(),
            "holds": trial(&self.holds),
            "fails": trial(&self.fails),
            "also_fails": trial(&self.fails_earlier),
        })
    }
}

impl Tuning {
    fn conclusion(&self) -> String {
        let best = if self.question.goal == Goal::Minimise { "lowest" } else { "highest" };
        let found = format!("the {best} {} found is {}", self.question.measure, self.estimate.text());
        match self.winner.judgement.verdict {
            VerdictStatus::Held => found,
            VerdictStatus::Undecided => format!("{found}, but its expectations are undecided"),
            VerdictStatus::Failed => {
                "no setting was found at which the expectations hold on fresh seeds; widen the ranges, or raise --runs"
                    .to_string()
            }
        }
    }

    /// The report for a terminal.
    pub fn to_text(&self, style: Style, replay: Replay<'_>) -> String {
        let mut text = headline(style, self.verdict(), &self.scenario, &self.conclusion()) + "\n";
        let label = if self.winner.judgement.verdict == VerdictStatus::Failed { "Closest" } else { "Best" };
        for (index, change) in self.winner.setting.iter().enumerate() {
            text += &fact(if index == 0 { label } else { "" }, &format!("{}={}", change.key, change.value));
        }
        let interval =
            self.estimate.statistics.interval.map(|interval| format_interval(interval, |end| self.estimate.format(end)));
        let interval = interval.map_or_else(String::new, |interval| format!(", 95 % interval {interval}"));
        text += &fact("Measure", &format!("{}{interval}", self.estimate.text()));
        let method = if self.is_exhaustive { "every combination" } else { self.question.method.name() };
        let invalid = match self.settings_invalid {
            0 => String::new(),
            count => format!(", of which {} invalid", format_count(count)),
        };
        let settings = count_with_noun(self.settings_tried, "setting");
        text += &fact("Search", &format!("{method}: {}, {settings}{invalid}", count_with_noun(self.runs, "run")));
        for trial in &self.rejected {
            text += &fact("Rejected", &format!("{} failed on fresh seeds", describe_setting(&trial.setting)));
        }
        text.extend(self.notes.iter().map(|note| fact("Note", note)));
        text + &self.winner.to_text(&format!("On {}", count_with_noun(self.winner.judgement.seeds, "fresh seed")), style, replay)
    }

    /// The report for scripts. Numbers are in seconds, in bytes, or per second.
    pub fn to_json(&self, replay: Replay<'_>) -> Value {
        json!({
            "schema": SCHEMA,
            "quorate": env!("CARGO_PKG_VERSION"),
            "scenario": self.scenario,
            "search": self.question.goal.name(),
            "measure": self.question.measure,
            "verdict": self.verdict().name(),
            "value": number_json(self.value),
            "interval": self.interval.map(interval_json),
        "estimate": self.estimate.to_json(),
            "unit": unit_name(self.unit),
            "method": self.question.method.name(),
            "exhaustive": self.is_exhaustive,
            "runs": self.runs,
            "settings": self.settings_tried,
            "invalid_settings": self.settings_invalid,
            "notes": self.notes,
            "best": self.winner.to_json(replay),
            "rejected": self.rejected.iter().map(|trial| trial.to_json(replay)).collect::<Vec<_>>(),
        })
    }
}
