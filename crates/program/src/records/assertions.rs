//! Judges the assertions of one run. An assertion that must be reached, and is not, has nothing to judge; `quorate-run` fails it if
//! no run of several reaches it.

use crate::cluster::Shared;
use crate::envelope::{Fields, field_value, shorten};
use crate::events::NodeFact;
use crate::judge::format_time;
use quorate_check::visible::{is_hidden, one_line};
use quorate_engine::collections::ChunkMap;
use quorate_engine::{NodeId, PropertyViolation, Time, Violation};
use quorate_harness::hosted::intern;
use quorate_harness::job::Report;
use quorate_harness::judge::Finding;
use quorate_host::hosting::SCENARIO_FOLDER;
use serde_json::Value;
use std::path::{Path, absolute};

pub(super) const KEY: &str = "antithesis_assert";

/// More messages than this were probably formatted at run time.
const ASSERTIONS_MAX: usize = 5_000;
const DETAILS_CHARS_MAX: usize = 1_000;

/// By message.
#[derive(Default)]
pub(super) struct Assertions(ChunkMap<String, Assertion>);

#[derive(Default)]
struct Assertion {
    /// If some run must reach it: what it lacks until then.
    requirement: Option<String>,
    is_sometimes: bool,
    has_passed: bool,
    first_failure: Option<Failure>,
}

struct Failure {
    node: NodeId,
    /// By the node's own clock.
    at: Time,
    /// Follows the node's name.
    words: String,
}

impl Assertions {
    /// Returns the words for a first failure. The error follows the words "wrote a record that".
    pub(super) fn add(&mut self, record: &str, node: NodeId, at: Time, folder: &str) -> Result<Option<String>, String> {
        let fields: Fields<'_> = serde_json::from_str(record).map_err(|_| format!("has no object under {KEY:?}"))?;
        let text = |key: &str| field_value(&fields, key).as_str().map(str::to_string);
        let flag = |key: &str, default: Option<bool>| {
            let value = if fields.contains_key(key) { field_value(&fields, key).as_bool() } else { default };
            value.ok_or_else(|| format!("needs {key:?} to be true or false"))
        };
        if let Some(key) = fields.keys().find(|key| key.contains('-')) {
            return Err(format!("has the unknown key {key:?}; write {:?}", key.replace('-', "_")));
        }
        let message = text("message").or_else(|| text("id")).ok_or("needs a text as its \"message\"")?;
        let is_hit = flag("hit", Some(true))?;
        // Python's SDK judges any value by its truth, and writes it as it is. In a record by hand, 0 may as well mean success.
        let is_quoted_bool = text("condition").is_some_and(|text| text.eq_ignore_ascii_case("false"));
        let is_from_sdk = fields.contains_key("display_type") && fields.contains_key("condition") && !is_quoted_bool;
        let condition = if is_from_sdk {
            is_true(&field_value(&fields, "condition"))
        } else {
            flag("condition", (!is_hit).then_some(false))?
        };
        let kind = text("assert_type").unwrap_or_default();
        let must_hit = flag("must_hit", Some(kind != "reachability" || condition || !is_hit))?;
        let (passes, fails, lack) = match kind.as_str() {
            "always" => (condition, !condition, "is never reached"),
            "sometimes" => (condition, false, "is never true"),
            "reachability" => (must_hit, !must_hit, "is never reached"),
            _ => return Err("needs \"assert_type\" to be \"always\", \"sometimes\" or \"reachability\"".to_string()),
        };
        if self.0.len() == ASSERTIONS_MAX && !self.0.contains_key(&message) {
            return Err(format!(
                "names more than {ASSERTIONS_MAX} assertions; keep messages constant, and put values into details"
            ));
        }
        let place = describe_place(&field_value(&fields, "location"), folder);
        let assertion = self.0.entry(message.clone()).or_default();
        if must_hit {
            assertion.requirement.get_or_insert_with(|| format!("the assertion{place} {lack}"));
        }
        // An `always` with the same message must not stand in for a `sometimes`.
        if kind == "sometimes" && !std::mem::replace(&mut assertion.is_sometimes, true) {
            assertion.has_passed = false;
        }
        assertion.has_passed |= is_hit && passes && (kind == "sometimes" || !assertion.is_sometimes);
        if !is_hit || !fails || assertion.first_failure.is_some() {
            return Ok(None);
        }
        let details = fields.get("details").map(|details| details.get()).filter(|details| !["null", "{}"].contains(details));
        let details = details.map_or_else(String::new, |details| format!(", with {}", shorten(details, DETAILS_CHARS_MAX)));
        let words = format!("fails the assertion \"{}\"{place}{details}", escape(&message));
        assertion.first_failure = Some(Failure { node, at, words: words.clone() });
        Ok(Some(words))
    }

    pub(super) fn add_to(&self, report: &mut Report, shared: &Shared, facts: &[(Time, NodeId, NodeFact)]) {
        let mut findings: Vec<(&'static str, Finding)> = Vec::new();
        for (message, Assertion { requirement, has_passed, first_failure, .. }) in &self.0 {
            let finding = match (first_failure, requirement) {
                (Some(Failure { node, at, words }), _) => {
                    let is_told = |(.., fact): &&(Time, NodeId, NodeFact)| matches!(fact, NodeFact::Noted(told) if told == words);
                    let at = facts.iter().find(is_told).map_or(*at, |(at, ..)| *at);
                    Finding::violated(format!("at {}, {} {words}", format_time(at), shared.name(*node))).at(at).on(*node)
                }
                (None, Some(lack)) if !has_passed => Finding::nothing_seen(lack),
                (None, _) => Finding::default(),
            };
            findings.push((intern(&format!("assertion({})", escape(message))), finding));
        }
        // The earliest failure is the likeliest cause of the others.
        findings.sort_by_key(|(_, finding)| (finding.times.is_empty(), finding.times.first().copied()));
        for (property, finding) in &findings {
            if let (&[at], &[node]) = (&finding.times[..], &finding.nodes[..]) {
                let violations = &mut report.outcome.violations;
                let broken = PropertyViolation { property, evidence: finding.evidence.clone() };
                violations.insert(violations.partition_point(|earlier| earlier.at < at), Violation { at, node, broken });
            }
        }
        report.judge_all(findings);
    }
}

/// Such as ` at node.py:12 in reserve`. Empty if the record has no place.
fn describe_place(location: &Value, folder: &str) -> String {
    let text = |key: &str| location[key].as_str().filter(|text| !text.is_empty());
    let mut place = String::new();
    if let Some(file) = text("file").map(Path::new) {
        let within_folder =
            absolute(folder).ok().and_then(|folder| file.strip_prefix(folder).or(file.strip_prefix(SCENARIO_FOLDER)).ok());
        place += &format!(" at {}", within_folder.unwrap_or(file).display());
        place.extend(location["begin_line"].as_u64().filter(|line| *line > 0).map(|line| format!(":{line}")));
    }
    place.extend(text("function").map(|function| format!(" in {function}")));
    one_line(&place).into_owned()
}

/// Makes a message fit for a name. Unlike [`one_line`], this keeps a line break distinct from a space.
fn escape(message: &str) -> String {
    let escape = |letter: char| if is_hidden(letter) { letter.escape_default().to_string() } else { letter.to_string() };
    message.chars().map(escape).collect()
}

fn is_true(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(flag) => *flag,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
    }
}
