//! Presents the split of a run's messages and its diagnoses, as `(label, sentence)` pairs and as JSON.

use crate::run::{DiagnosedRuns, Diagnosis, DiagnosisTally};
use crate::value::Caveats;
use quorate_engine::headlines::{Amount, TrafficSplit};
use quorate_engine::outcome::Outcome;
use quorate_scenario::metrics::analysis::account::MessageAccount;
use quorate_scenario::numbers::{format_count, format_number};
use serde_json::{Value, json};

const PARTS: [(&str, &str); 4] = [
    ("messages.own", "the protocol's own"),
    ("messages.idle", "heartbeats"),
    ("messages.after_loss", "retries after a loss"),
    ("messages.needless", "needless retries"),
];

/// `metric` gives the value of one run, or the mean of several.
pub(super) fn describe_split(metric: impl Fn(&str) -> Option<f64>) -> Option<String> {
    let total = metric("messages.total").filter(|total| *total > 0.0)?;
    let answered = metric("ops.ok")? + metric("ops.refused")?;
    let (scope, divisor) = if answered > 0.0 { ("per operation", answered) } else { ("in all", 1.0) };
    let parts = PARTS.map(|(name, label)| format!("{} {label}", format_number(metric(name).unwrap_or(0.0) / divisor)));
    Some(format!("messages {scope}: {} = {}", format_number(total / divisor), parts.join(" + ")))
}

pub(super) fn account_json(outcome: &Outcome) -> Value {
    let MessageAccount { own, idle, retries, closed_form, .. } = MessageAccount::of(outcome);
    let form =
        closed_form.map(|form| json!({ "unit": form.unit, "units": form.units, "messages_per_unit": form.messages_per_unit }));
    let mut account = json!({ "own": own, "idle": idle, "after_loss": retries.after_loss, "needless": retries.needless(), "closed_form": form });
    account["purposes"] = outcome.headlines.as_ref().map(|headlines| purposes_json(&headlines.traffic)).into();
    let continuation = outcome.headlines.as_ref().and_then(|headlines| headlines.continuation.as_ref());
    account["continued_until"] = continuation.map(|longer| quorate_engine::time::seconds(longer.end().0)).into();
    account
}

/// No traffic is set apart as `cut_off` any more, but scripts may read the field.
fn purposes_json(traffic: &TrafficSplit) -> Value {
    let amount = |amount: Amount| json!({ "messages": amount.messages, "bytes": amount.bytes, "syncs": amount.syncs });
    json!({ "updates": amount(traffic.updates), "reads": amount(traffic.reads), "idle": amount(traffic.idle), "cut_off": amount(Amount::default()) })
}

impl Diagnosis {
    pub(super) fn fact(&self) -> (&'static str, String) {
        (self.symptom.names().1, self.text.clone())
    }

    pub(super) fn to_json(&self) -> Value {
        json!({ "symptom": self.symptom.names().0, "keys": self.keys, "text": self.text, "expected": self.is_expected })
    }
}

impl DiagnosedRuns {
    pub(super) fn fact(&self, seeds: u64) -> (&'static str, String) {
        let (label, text) = self.first.fact();
        (
            label,
            format!("in {} of {} runs, as in seed {}: {text}", format_count(self.count), format_count(seeds), self.first_seed),
        )
    }
}

impl DiagnosisTally {
    /// The lines of the short report. It omits rare symptoms, since among many seeds a few elections are slow by chance. Some stand
    /// among the caveats.
    pub fn notable_facts(&self, seeds: u64, caveats: &Caveats) -> impl Iterator<Item = (&'static str, String)> {
        let listed = self.0.iter().filter(|runs| runs.first.symptom.caveat().is_none_or(|kind| caveats.only(kind).is_empty()));
        listed.filter(move |runs| !runs.first.is_expected && 10 * runs.count >= seeds).map(move |runs| runs.fact(seeds))
    }

    /// One entry for each symptom, with the text of its first run.
    pub fn to_json(&self) -> Value {
        let entries = self.0.iter().map(|runs| {
            let mut entry = runs.first.to_json();
            entry["runs"] = runs.count.into();
            entry["first_seed"] = runs.first_seed.into();
            entry
        });
        entries.collect()
    }
}
