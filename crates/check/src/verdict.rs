//! What checkers return.

use crate::budget::Exhausted;
use crate::history::Model;
use serde_json::{Map, Value as Json};

/// The result of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The property holds.
    Ok,
    /// The property is violated. The string is the evidence.
    Violation(String),
    /// The budget ran out, or there was nothing to check. The string is the reason.
    Unknown(String),
    /// The protocol does not promise the property under the faults of this run, so the run does not fail. The string says why.
    NotJudged(String),
}

impl Verdict {
    /// `ok`, `violation`, `unknown` or `not-judged`, as in reports.
    pub fn name(&self) -> &'static str {
        match self {
            Verdict::Ok => "ok",
            Verdict::Violation(_) => "violation",
            Verdict::Unknown(_) => "unknown",
            Verdict::NotJudged(_) => "not-judged",
        }
    }

    /// The evidence or reason; empty if the property holds.
    pub fn evidence(&self) -> &str {
        match self {
            Verdict::Ok => "",
            Verdict::Violation(text) | Verdict::Unknown(text) | Verdict::NotJudged(text) => text,
        }
    }
}

/// The result of a check.
#[derive(Clone, PartialEq, Debug)]
pub struct Judgement {
    /// The verdict, with human-readable evidence.
    pub verdict: Verdict,
    /// Machine-readable evidence as named JSON values. Each check documents the facts that it reports.
    pub facts: Map<String, Json>,
}

impl From<Verdict> for Judgement {
    fn from(verdict: Verdict) -> Judgement {
        Judgement { verdict, facts: Map::new() }
    }
}

impl From<Exhausted> for Judgement {
    fn from(exhausted: Exhausted) -> Judgement {
        Verdict::Unknown(exhausted.to_string()).into()
    }
}

impl Judgement {
    /// A violation. The fact `operations` lists the ids of the operations in the evidence.
    pub(crate) fn violation(evidence: String, operations: &[i64]) -> Judgement {
        Judgement::from(Verdict::Violation(evidence)).with_fact("operations", operations)
    }

    /// Returns an *unknown* verdict for a model that the check does not support. `subject` names what is checked, such as
    /// "totals".
    pub(crate) fn unsupported_model(subject: &str, model: Model) -> Judgement {
        Verdict::Unknown(format!("{subject} cannot be checked for model {}", model.name())).into()
    }

    /// The ids of the operations in the evidence.
    pub fn operations(&self) -> Vec<i64> {
        let ids = |list: Option<&Json>| {
            list.and_then(Json::as_array).into_iter().flatten().filter_map(Json::as_i64).collect::<Vec<_>>()
        };
        let anomalies = self.facts.get("anomalies").and_then(Json::as_array).into_iter().flatten();
        let mut found = ids(self.facts.get("operations"));
        for id in anomalies
            .flat_map(|anomaly| ids(anomaly.get("transactions")))
            .chain(self.facts.get("unplaceable").and_then(Json::as_i64))
        {
            found.extend(Some(id).filter(|id| !found.contains(id)));
        }
        found
    }

    #[must_use]
    pub fn with_fact(mut self, name: &str, fact: impl Into<Json>) -> Judgement {
        self.facts.insert(name.to_string(), fact.into());
        self
    }
}
