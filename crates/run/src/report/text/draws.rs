//! Describes the values that seeds have drawn.

use crate::report::section::{Part, Section};
use crate::run::RunSummary;
use quorate_scenario::draw::{DrawnValue, assignment, comparison, format_value, short_key};
use quorate_scenario::numbers::{count_with_noun, format_count};
use quorate_scenario::plan::Plan;
use std::borrow::Cow;

/// The short report names values up to this length in all.
const SHORT_CHARS_MAX: usize = 140;

/// The short report of many runs counts the draws of at most this many seeds.
const SHORT_COUNTED_SEEDS_MAX: u64 = 64;

/// How many different values of a key it lists.
const LISTED_VALUES_MAX: usize = 6;

/// The line of a short report, as (label, sentence).
pub(super) fn fact(plan: &Plan) -> Option<(&'static str, String)> {
    (!plan.drawn_values.is_empty()).then(|| ("Drawn", abbreviate(&plan.drawn_values)))
}

fn abbreviate(values: &[DrawnValue]) -> String {
    let mut named: Vec<String> = values.iter().map(assignment).collect();
    while named.len() > 1 && named.join(", ").len() > SHORT_CHARS_MAX {
        named.pop();
    }
    match values.len() - named.len() {
        0 => named.join(", "),
        more => format!("{}, and {more} more", named.join(", ")),
    }
}

pub(super) fn section(plan: &Plan) -> Option<Section> {
    let parts: Vec<Part> = plan.drawn_values.iter().map(|drawn| Part::Paragraph("  - ".to_string(), comparison(drawn))).collect();
    (!parts.is_empty()).then_some(Section { heading: "Drawn by this seed", parts })
}

impl RunSummary<'_> {
    pub(super) fn draws_fact(&self) -> Option<(&'static str, String)> {
        self.plan.draws.as_ref()?;
        let sentence = match self.first_failed_seed.map(|seed| (seed, self.plan.for_seed(seed))) {
            Some((seed, plan)) if plan.drawn_values.is_empty() => format!("the failing seed {seed} changed no key"),
            Some((seed, plan)) => format!("by seed {seed}: {}", abbreviate(&plan.drawn_values)),
            None => self.describe_undrawn_keys()?,
        };
        Some(("Drawn", sentence))
    }

    /// A promise may refuse every value of a key, and the runs then say nothing about it.
    fn describe_undrawn_keys(&self) -> Option<String> {
        let seed_count = self.seeds.min(SHORT_COUNTED_SEEDS_MAX);
        let keys = self.count_draws(seed_count)?;
        // The keys whose values the scenario lists come last, and matter most.
        let undrawn: Vec<&str> = keys.iter().rev().filter(|(_, count, _)| *count == 0).map(|(key, ..)| short_key(key)).collect();
        let all = count_with_noun(keys.len() as u64, "key");
        let Some((first, others)) = undrawn.split_first() else {
            return Some(format!("{all}; the metrics mix all drawn scenarios"));
        };
        let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        let seeds = if seed_count < self.seeds { format!(" in the first {seed_count} seeds") } else { String::new() };
        Some(format!("{} of {all}{seeds}; never {first}{more}", keys.len() - undrawn.len()))
    }

    fn values_drawn_by(&self, seed_index: u64) -> Cow<'_, [DrawnValue]> {
        match self.drawn.get(seed_index as usize) {
            Some(kept) => Cow::Borrowed(kept),
            None => Cow::Owned(self.plan.for_seed(self.first_seed + seed_index).drawn_values.clone()),
        }
    }

    /// For each key, how many of the first seeds gave it another value, and those values.
    fn count_draws(&self, seed_count: u64) -> Option<Vec<(&str, u64, Vec<String>)>> {
        let mut keys: Vec<(&str, u64, Vec<String>)> =
            self.plan.draws.as_deref()?.names().map(|key| (key, 0, Vec::new())).collect();
        for index in 0..seed_count {
            for drawn in self.values_drawn_by(index).iter() {
                let Some((_, count, values)) = keys.iter_mut().find(|(key, ..)| *key == drawn.key) else { continue };
                *count += 1;
                values.extend(Some(format_value(&drawn.value)).filter(|value| !values.contains(value)));
            }
        }
        Some(keys)
    }

    pub(super) fn draws_section(&self) -> Option<Section> {
        let seed_count = self.seeds.min(RunSummary::DRAWN_SEEDS_MAX);
        let keys = self.count_draws(seed_count)?;
        let line = |(key, count, values): (&str, u64, Vec<String>)| {
            let shown = if values.iter().any(|value| value.starts_with('{')) { 1 } else { values.len().min(LISTED_VALUES_MAX) };
            let more = if shown < values.len() { ", …" } else { "" };
            match count {
                0 => Part::Paragraph(format!("  {:>5}  ", "never"), short_key(key).to_string()),
                _ => Part::Paragraph(
                    format!("  {:>5}  ", format_count(count)),
                    format!("{}: {}{more}", short_key(key), values[..shown].join(", ")),
                ),
            }
        };
        let note = format!(
            "Among the first {}. A value does not count if it is invalid, has no effect, or breaks a promise; quorate describe {} lists those.",
            count_with_noun(seed_count, "seed"),
            self.plan.protocol.name
        );
        let parts = keys.into_iter().map(line).chain([Part::Paragraph("  ".to_string(), note)]).collect();
        Some(Section { heading: "Seeds that drew each key", parts })
    }
}
