//! Reports the result of `quorate why --when`, as text and as JSON.

use super::when::{Inevitability, Interval};
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::outcome::FaultRecord;
use quorate_engine::time::Time;
use quorate_run::report::fault_text::describe_planned;
use quorate_run::report::text::layout::paragraph;
use quorate_run::report::text::paragraph_with_label;
use quorate_scenario::numbers::{count_with_noun, format_count};
use serde_json::{Value, json};

const BAR_CHARS: u64 = 40;
const NAMED_FAULTS_MAX: usize = 3;

impl Inevitability {
    /// A bar for each moment, and the conclusion. Of neighbouring moments with the same count, only the outer ones are shown.
    pub fn to_text(&self) -> String {
        let time = self.violated_at.map_or_else(String::new, |at| format!(" at {at}"));
        let (property, seed, count) = (self.property(), self.seed, format_count(self.branch_count));
        let method = format!("Each row follows the run up to a moment, and then tries {count} other continuations.");
        let mut text = paragraph("", &format!("{property} fails{time} with seed {seed}. {method}"));
        text += &format!("\n  {:<13}{:>5}\n", "moment", "fail");
        let rows: Vec<(Time, u64)> = self.moments.iter().map(|(at, counts)| (*at, counts.failed)).collect();
        for (index, &(at, failed)) in rows.iter().enumerate() {
            let is_same = |neighbour: usize| rows.get(neighbour).is_some_and(|(_, other)| *other == failed);
            if !(is_same(index.wrapping_sub(1)) && is_same(index + 1)) {
                let bar = "#".repeat((failed * BAR_CHARS).div_ceil(self.branch_count) as usize);
                text += format!("  {:<13}{:>5}  {bar}", at.to_string(), format_count(failed)).trim_end();
                text.push('\n');
            }
        }
        text.push('\n');
        text + &self.facts().iter().map(|(label, sentence)| paragraph_with_label(label, sentence)).collect::<String>()
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let conclusion = match self.inevitable_from() {
            None => "at no moment: even at the last, some continuations do not fail".to_string(),
            Some(Time::ZERO) => "from the start: the scenario causes it, or what the seed draws before the run".to_string(),
            Some(at) => format!("from {at} on, every continuation fails"),
        };
        let mut facts = vec![("Inevitable", conclusion)];
        if let Some(rise @ [(from, before), (until, after)]) = self.largest_rise() {
            facts.push(("Largest rise", format!("from {before} to {after} failures, between {from} and {until}")));
            facts.extend(self.describe_faults(rise).map(|faults| ("Faults then", faults)));
        }
        let undecided: u64 = self.moments.values().map(|counts| counts.undecided).sum();
        let sentence = format!("{} neither failed nor held", count_with_noun(undecided, "continuation"));
        facts.extend((undecided > 0).then_some(("Undecided", sentence)));
        let sentence = "the outcomes in [schedule] apply in every continuation".to_string();
        facts.extend((!self.plan.schedule.script.is_empty()).then_some(("Scripted", sentence)));
        facts
    }

    /// The faults that the run applied within the interval; `None` if there are none.
    fn describe_faults(&self, [(from, _), (until, _)]: Interval) -> Option<String> {
        let applied = |record: &FaultRecord| {
            let &(at, target) = record.instants.iter().find(|(at, _)| (from..=until).contains(at))?;
            Some(ScheduledFault::new(at, record.fault_at(target, self.plan.nodes)))
        };
        let mut faults: Vec<ScheduledFault> = self.outcome.strikes.iter().filter_map(applied).collect();
        faults.compact_sort_by_key(|fault| fault.at);
        let describe = |fault: &ScheduledFault| format!("{} {}", fault.at, describe_planned(fault, self.plan.protocol.facts));
        let mut parts: Vec<String> = faults.iter().take(NAMED_FAULTS_MAX).map(describe).collect();
        parts.extend((faults.len() > NAMED_FAULTS_MAX).then(|| format!("and {} more", faults.len() - NAMED_FAULTS_MAX)));
        (!parts.is_empty()).then(|| parts.join("; "))
    }

    pub fn to_json(&self) -> Value {
        let moments = self.moments.iter();
        let moments =
            moments.map(|(at, counts)| json!({ "at_ns": at.0, "failed": counts.failed, "undecided": counts.undecided }));
        json!({
            "property": self.property(),
            "seed": self.seed,
            "violated_at_ns": self.violated_at.map(|at| at.0),
            "branches": self.branch_count,
            "moments": moments.collect::<Vec<_>>(),
            "inevitable_from_ns": self.inevitable_from().map(|at| at.0),
            "largest_rise_ns": self.largest_rise().map(|[(from, _), (until, _)]| [from.0, until.0]),
        })
    }
}
