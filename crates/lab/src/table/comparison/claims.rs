//! Judges common claims against the cells of a comparison, and words the evidence.

use super::grid::format_cell;
use super::plan::CellIndex;
use super::report::Cells;
use super::{Claim, ClaimTest, Comparison};
use crate::table::{Cell, CellVerdict};
use crate::text::UnparsedValue;

/// A claim about more cells than this is summarised by a count and a few examples.
const EVIDENCE_MAX: usize = 6;
const EXAMPLES_MAX: usize = 3;

/// A claim with what the measurements say about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClaimVerdict {
    pub says: String,
    pub outcome: ClaimOutcome,
    /// A sentence with the measured values.
    pub evidence: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClaimOutcome {
    Right,
    /// At least half of the claim's parts hold, but not all.
    PartlyRight,
    Wrong,
    /// A cell that the claim is about has no value.
    Untested,
}

impl ClaimOutcome {
    pub fn name(self) -> &'static str {
        match self {
            ClaimOutcome::Right => "right",
            ClaimOutcome::PartlyRight => "partly right",
            ClaimOutcome::Wrong => "wrong",
            ClaimOutcome::Untested => "untested",
        }
    }
}

/// One value or one step of a claim.
struct Part {
    holds: bool,
    evidence: String,
}

impl Comparison {
    /// The cells that a claim is about, ordered by mechanism and then by column.
    pub(super) fn cells_of_claim(&self, claim: &Claim) -> Vec<CellIndex> {
        let mechanisms = claim.mechanisms.iter().filter_map(|name| self.mechanism_index(name).ok());
        mechanisms.flat_map(|mechanism| claim.columns.iter().map(move |name| (mechanism, self.column_index(name)))).collect()
    }

    /// Judges all claims, and records the claimed numbers in the columns that show them.
    pub(super) fn judge_claims(&self, cells: &mut Cells) -> Vec<ClaimVerdict> {
        let judge = |(index, claim): (usize, &Claim)| {
            let claim_cells = self.cells_of_claim(claim);
            if let Some(missing) = claim_cells.iter().find(|cell| cells[*cell].rank.is_none() && cells[*cell].cell.word.is_none())
            {
                let evidence = format!("{} has no value.", self.label(claim, *missing));
                return ClaimVerdict { says: claim.says.clone(), outcome: ClaimOutcome::Untested, evidence };
            }
            let parts: Vec<Part> = match &claim.test {
                ClaimTest::Values { values, within } => {
                    let pairs = claim_cells.into_iter().zip(values.iter().flatten());
                    pairs.map(|(cell, value)| self.judge_value(index, cell, value, *within, cells)).collect()
                }
                ClaimTest::Ascending { factor } => {
                    let steps = claim_cells.iter().zip(claim_cells.iter().skip(claim.columns.len()));
                    steps.map(|(lower, upper)| self.judge_step(claim, *lower, *upper, *factor, cells)).collect()
                }
            };
            summarise(claim, &self.evidence_heading(claim), &parts)
        };
        self.claims.iter().enumerate().map(judge).collect()
    }

    fn judge_value(&self, claim: usize, index: CellIndex, written: &UnparsedValue, within: f64, cells: &mut Cells) -> Part {
        let column = &self.quantities[index.1];
        let cell = &mut cells.get_mut(&index).expect("the cells of claims are planned").cell;
        let measured = format_cell(cell, column.kind);
        let (holds, claimed) = match self.planned.claimed.get(&(claim, index)).zip(cell.measured) {
            Some((&claimed, value)) => {
                let holds = value <= claimed * within && claimed <= value * within;
                let shown = format_cell(&Cell { measured: Some(claimed), ..Cell::default() }, column.kind);
                if column.shows_claimed {
                    cell.claimed = Some((claimed, shown.clone()));
                    cell.verdict = Some(if holds { CellVerdict::Agrees } else { CellVerdict::Differs });
                    cell.tolerance = Some(format!("a factor of {within}"));
                }
                (holds, shown)
            }
            None => (measured == written.text().trim(), written.text().trim().to_string()),
        };
        let correction = if holds { String::new() } else { format!(" (claimed: {claimed})") };
        Part { holds, evidence: format!("{} = {measured}{correction}", self.label(&self.claims[claim], index)) }
    }

    fn judge_step(&self, claim: &Claim, lower: CellIndex, upper: CellIndex, factor: f64, cells: &Cells) -> Part {
        let holds =
            cells[&lower].rank.zip(cells[&upper].rank).is_some_and(|(lower, upper)| upper > lower && upper >= lower * factor);
        let describe = |index: CellIndex| {
            format!("{} ({})", self.label(claim, index), format_cell(&cells[&index].cell, self.quantities[index.1].kind))
        };
        Part { holds, evidence: format!("from {} to {}", describe(lower), describe(upper)) }
    }

    /// Names the column if the labels do not, and the tolerance for numbers.
    fn evidence_heading(&self, claim: &Claim) -> String {
        let [column] = &claim.columns[..] else { return "Measured".to_string() };
        let is_numeric = self.quantities[self.column_index(column)].kind.unit().is_some();
        match claim.test {
            ClaimTest::Values { within, .. } if is_numeric => format!("Measured ({column}; a factor of {within} is tolerated)"),
            _ => format!("Measured ({column})"),
        }
    }

    fn label(&self, claim: &Claim, (mechanism, column): CellIndex) -> String {
        match claim.columns.len() {
            1 => self.mechanisms[mechanism].name().to_string(),
            _ => format!("{}, {}", self.mechanisms[mechanism].name(), self.quantities[column].name),
        }
    }
}

fn summarise(claim: &Claim, heading: &str, parts: &[Part]) -> ClaimVerdict {
    let held = parts.iter().filter(|part| part.holds).count();
    let outcome = match held {
        all if all == parts.len() => ClaimOutcome::Right,
        some if 2 * some >= parts.len() => ClaimOutcome::PartlyRight,
        _ => ClaimOutcome::Wrong,
    };
    let join = |parts: Vec<&Part>| parts.iter().map(|part| part.evidence.as_str()).collect::<Vec<_>>().join("; ");
    let failed: Vec<&Part> = parts.iter().filter(|part| !part.holds).collect();
    let noun = if matches!(claim.test, ClaimTest::Values { .. }) { "values" } else { "steps" };
    let evidence = match (noun, failed.len()) {
        ("values", _) if parts.len() <= EVIDENCE_MAX => format!("{heading}: {}.", join(parts.iter().collect())),
        _ if parts.len() == 1 || (held == 0 && parts.len() <= EXAMPLES_MAX) => {
            format!("{heading}: {}.", join(parts.iter().collect()))
        }
        (_, 0) => format!("All {held} {noun} hold."),
        (_, count) => {
            let lead = if count > EXAMPLES_MAX { "Among the others" } else { "The others" };
            format!("{held} of {} {noun} hold. {lead}: {}.", parts.len(), join(failed.into_iter().take(EXAMPLES_MAX).collect()))
        }
    };
    ClaimVerdict { says: claim.says.clone(), outcome, evidence }
}
