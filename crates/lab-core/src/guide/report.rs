//! Reports on a guided search, as text and as JSON.

use super::Guide;
use quorate_run::report::json::SCHEMA;
use quorate_run::report::text::{Style, describe_protocol, headline, paragraph_with_label};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::numbers::{count_with_noun, format_count};
use quorate_scenario::text::{RIGHT_VARIANT, format_branches};
use serde_json::{Value, json};

impl Guide<'_> {
    /// The report of a search in which no run failed.
    pub fn to_text(&self, style: Style, is_full: bool) -> String {
        let reason = match (self.verdict, self.plan.variant) {
            (VerdictStatus::Held, RIGHT_VARIANT) => "no run failed".to_string(),
            (VerdictStatus::Held, planted) => format!("no run exposes the planted mistake {planted}"),
            _ => format!("no run failed, but {} could not be decided", format_count(self.undecided_runs.into())),
        };
        let subject = format!("{}, {}", self.plan.name, count_with_noun(self.runs.into(), "guided run"));
        let search = format!("{}, with {}", self.describe_search(), count_with_noun(self.features.len() as u64, "feature"));
        let mut facts = vec![("Protocol", describe_protocol(self.plan)), ("Search", search)];
        facts.extend(self.marks.fact().filter(|_| !is_full));
        let unjudged = self.unjudged().join(", ");
        let excuse = "guided runs are no fair sample for statistics";
        facts.extend((!unjudged.is_empty()).then(|| ("Not judged", format!("{unjudged}: {excuse}"))));
        let facts: String = facts.iter().map(|(label, sentence)| paragraph_with_label(label, sentence)).collect();
        let marks = self.marks.section().filter(|_| is_full).map(|section| section.to_text(style));
        format!("{}\n{facts}{}", headline(style, self.verdict, &subject, &reason), marks.unwrap_or_default())
    }

    /// The line that says how the failing run was found.
    pub fn discovery_line(&self) -> String {
        paragraph_with_label("Found", &format!("in a guided search of {}", self.describe_search()))
    }

    fn describe_search(&self) -> String {
        let seeds = count_with_noun(self.seeds.into(), "seed");
        let branches = count_with_noun((self.runs - self.seeds).into(), "branched run");
        format!("{seeds} and {branches}")
    }

    /// The names of the expectations that only several runs can decide.
    fn unjudged(&self) -> Vec<&str> {
        let expectations = self.plan.expectations.iter().filter(|expectation| !expectation.claim.binds_each_run());
        expectations.map(|expectation| expectation.name.as_str()).collect()
    }

    /// The JSON report of a search in which no run failed.
    pub fn to_json(&self) -> Value {
        let (version, scenario) = (env!("CARGO_PKG_VERSION"), self.plan.to_json());
        let mut report = json!({ "schema": SCHEMA, "quorate": version, "scenario": scenario, "verdict": self.verdict.name() });
        self.add_to_json(&mut report);
        report
    }

    /// Adds the key `guided` to the JSON report of the failing run.
    pub fn add_to_json(&self, report: &mut Value) {
        let example = self.example().map(|trial| json!({ "seed": trial.seed, "branches": format_branches(&trial.branches) }));
        report["guided"] = json!({
            "runs": self.runs,
            "first_seed": self.first_seed,
            "seeds": self.seeds,
            "features": self.features.len(),
            "undecided": self.undecided_runs,
            "not_judged": self.unjudged(),
            "example": example,
        });
        self.marks.add_to_json(&mut report["guided"]);
    }
}
