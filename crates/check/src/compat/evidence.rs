//! The released `Verdict` holds its evidence as text, and neither `History` nor `Check::judge` takes names for processes.

use crate::history::Operation;

/// Gives the process of the operation another name in the evidence of a verdict.
pub fn rename_process(evidence: String, operation: &Operation, name: &str) -> String {
    let process = operation.process_name();
    [" ", ")", "'"].iter().fold(evidence, |text, end| text.replace(&format!("{process}{end}"), &format!("{name}{end}")))
}
