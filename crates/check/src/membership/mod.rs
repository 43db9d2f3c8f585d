//! Checks sets and broadcasts against the results of their reads, like Jepsen's set-full checker (Kingsbury, jepsen.checker).
//! Each element is tracked separately, so the running time is linear in the total size of the reads.
//!
//! An element is *known* once it is certainly present: when an operation that added it has returned or, for a set, when a read
//! has returned it. Initial elements are known from the start. Later reads must return every known element. The anomalies are:
//!
//! - **phantom**: a read returned an element before any client had requested its addition;
//! - **duplicate**: a read returned an element twice;
//! - **lost**: a read missed a known element, and no read that began at the same time or later returned it;
//! - **missing** (broadcast): the last read of a process missed a known element. Reads that begin before an element is known do
//!   not count, so a run should end with reads after all other operations. If the file marks reads as final, only those count.
//!   Otherwise a process is skipped if it later tried in vain to read, or ended with an unknown outcome;
//! - **flickered** (broadcast): a process read an element, but its next read missed the element;
//! - **stale** (set): a read missed a known element that later reads returned.
//!
//! `nothing-lost` forbids every anomaly except stale reads, which it only counts. `nothing-stale` (set) forbids those too; each
//! element on its own is then linearizable, which is weaker than a linearizable set.
//!
//! An element whose addition was never acknowledged may or may not appear. In a broadcast it may appear at only some processes,
//! because others may have crashed ([`crate::order`] checks uniform agreement). An element that may have been removed is checked
//! only for phantoms, and against the reads that returned before the first removal was invoked; if that skips any read, the
//! verdict is *unknown*. The "changed" flag of an addition is not checked.

mod elements;
#[cfg(test)]
mod tests;

use crate::budget::{Budget, Exhausted};
use crate::history::{FinalMarks, History, Model, Value};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};
use elements::{Element, ElementHistory};

pub const MODELS: &[Model] = &[Model::Set, Model::Broadcast];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Property {
    NothingLost,
    NothingStale,
}

/// Checks that none of the anomalies occurs, except stale reads. Reports the same facts as [`nothing_stale`].
pub fn nothing_lost(history: &History, budget: &mut Budget<'_>) -> Judgement {
    nothing_lost_with_marks(history, &FinalMarks::new(), budget)
}

pub(crate) fn nothing_lost_with_marks(history: &History, marks: &FinalMarks, budget: &mut Budget<'_>) -> Judgement {
    judge(history, marks, Property::NothingLost, budget)
}

/// Like [`nothing_lost`], but also forbids stale reads. Reports these facts:
/// - `elements`, `known`, `stale`: the numbers of all, known and stale elements.
/// - `never_read`: the number of known elements that no read returned or had to return.
/// - `stale_time_max`: the longest time from an element becoming known to the invocation of a read that missed it.
/// - For a violation: `fault` (the anomaly's name), `element` and `operations`.
pub fn nothing_stale(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge(history, &FinalMarks::new(), Property::NothingStale, budget)
}

fn judge(history: &History, marks: &FinalMarks, property: Property, budget: &mut Budget<'_>) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("sets and broadcasts", history.model);
    }
    check_each_key(history, budget, |history, budget| match check_elements(history, marks, property, budget) {
        Err(Stop::Anomaly(anomaly)) => Ok(anomaly.judgement(history)),
        Err(Stop::Exhausted(exhausted)) => Err(exhausted),
        Ok(judgement) => Ok(judgement),
    })
}

/// Why a check ended early.
enum Stop {
    Anomaly(ElementAnomaly),
    Exhausted(Exhausted),
}

impl From<ElementAnomaly> for Stop {
    fn from(anomaly: ElementAnomaly) -> Stop {
        Stop::Anomaly(anomaly)
    }
}

impl From<Exhausted> for Stop {
    fn from(exhausted: Exhausted) -> Stop {
        Stop::Exhausted(exhausted)
    }
}

/// Fails at the first anomaly. Stale reads are the exception: they are reported last, with the statistics of all elements.
fn check_elements(history: &History, marks: &FinalMarks, property: Property, budget: &mut Budget<'_>) -> Result<Judgement, Stop> {
    let element_history = ElementHistory::new(history, budget)?;
    if history.model == Model::Broadcast {
        element_history.check_flicker(history, budget)?;
        element_history.check_last_reads(history, marks, budget)?;
    }
    let elements: Vec<(Value, &Element)> = element_history.elements().collect();
    for (value, element) in &elements {
        check_not_lost(history, *value, element)?;
    }
    let stale_elements = elements.iter().filter_map(|(value, element)| Some((element.staleness()?, *value, *element)));
    let stalest = stale_elements.clone().max_by_key(|(staleness, value, _)| (*staleness, std::cmp::Reverse(*value)));
    let judgement = match stalest {
        Some((staleness, value, element)) if property == Property::NothingStale => {
            stale_anomaly(history, staleness, value, element).judgement(history)
        }
        _ => verdict_without_violation(history, &elements).into(),
    };
    let known_elements = elements.iter().filter(|(_, element)| element.known_since.is_some());
    let unread_elements = known_elements.clone().filter(|(_, element)| is_never_read(element));
    Ok(judgement
        .with_fact("elements", elements.len())
        .with_fact("known", known_elements.count())
        .with_fact("never_read", unread_elements.count())
        .with_fact("stale", stale_elements.count())
        .with_fact("stale_time_max", stalest.map_or(0, |(staleness, _, _)| staleness)))
}

fn verdict_without_violation(history: &History, elements: &[(Value, &Element)]) -> Verdict {
    let known_elements = || elements.iter().filter(|(_, element)| element.known_since.is_some());
    match elements.iter().find(|(_, element)| element.has_ignored_reads) {
        Some((value, _)) => Verdict::Unknown(format!(
            "{} may have been removed, so later reads of it were not checked",
            history.names.describe(*value)
        )),
        None if known_elements().next().is_some() && known_elements().all(|(_, element)| is_never_read(element)) => {
            Verdict::Unknown("no read had to return any added element; end the history with a read".to_string())
        }
        None => Verdict::Ok,
    }
}

/// Whether no read returned the element, and no read was required to.
fn is_never_read(element: &Element) -> bool {
    element.latest_containing_read.is_none() && element.latest_miss.is_none()
}

/// A violation that concerns one element.
struct ElementAnomaly {
    /// The anomaly's name in the module documentation.
    name: &'static str,
    element: Value,
    /// The indices of the operations in the evidence.
    operations: Vec<usize>,
    text: String,
}

impl ElementAnomaly {
    fn judgement(&self, history: &History) -> Judgement {
        let operations: Vec<i64> = self.operations.iter().map(|index| history.operations[*index].id).collect();
        Judgement::violation(format!("{}: {}", self.name, self.text), &operations)
            .with_fact("fault", self.name)
            .with_fact("element", history.names.json(self.element))
    }
}

/// Checks that the element reappeared after the last read that missed it.
fn check_not_lost(history: &History, value: Value, element: &Element) -> Result<(), ElementAnomaly> {
    let Some(missing_read) = element.latest_missing_read() else { return Ok(()) };
    let last_read_note = match element.latest_containing_read {
        Some(read) if history.operations[read].invoke >= history.operations[missing_read].invoke => return Ok(()),
        Some(read) => format!("the last read that returned it is operation {}", history.operations[read].id),
        None => "no read returned it".to_string(),
    };
    let text = format!(
        "{}, but operation {} did not return it, and {last_read_note}",
        describe_known(history, value, element),
        describe_operation(history, missing_read)
    );
    Err(ElementAnomaly { name: "lost", element: value, operations: element.operations(missing_read), text })
}

/// Builds the anomaly for an element that a read missed although it had been known for the duration `staleness`.
fn stale_anomaly(history: &History, staleness: u64, value: Value, element: &Element) -> ElementAnomaly {
    let missing_read = element.latest_missing_read().expect("some read missed the stale element");
    let text = format!(
        "{}, but operation {}, which began {staleness} time units later, did not return it; later reads did",
        describe_known(history, value, element),
        describe_operation(history, missing_read)
    );
    ElementAnomaly { name: "stale", element: value, operations: element.operations(missing_read), text }
}

/// Describes why an element is known to be present.
fn describe_known(history: &History, value: Value, element: &Element) -> String {
    let name = history.names.describe(value);
    match element.known_by {
        Some(index) => format!(
            "{name} was present once operation {} completed at {}",
            describe_operation(history, index),
            crate::describe::describe_time(history, element.known_since.unwrap_or(0))
        ),
        None => format!("{name} was present initially"),
    }
}

/// Describes an operation: `5 (process 1)`.
fn describe_operation(history: &History, index: usize) -> String {
    let operation = &history.operations[index];
    format!("{} ({})", operation.id, operation.process_name())
}
