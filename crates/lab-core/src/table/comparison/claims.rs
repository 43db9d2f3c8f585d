//! Tests the claims of a comparison, such as "consensus takes n² messages", against its measured cells. A claim consists of
//! assertions: one per claimed value, or one per pair of adjacent mechanisms in a claimed order.

use super::evidence::UNTESTED;
use super::grid::format_cell;
use super::plan::CellIndex;
use super::report::{Cells, RankedCell};
use super::{Claim, ClaimTest, Comparison};
use crate::table::parse::UnparsedValue;
use crate::table::plan::Margin;
use crate::table::{Cell, CellVerdict};

/// The evidence lists at most this many values. For more, it gives a count and up to [`EXAMPLES_MAX`] counterexamples.
const VALUES_LISTED_MAX: usize = 6;
const EXAMPLES_MAX: usize = 3;

/// The result of testing a claim against the measurements.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClaimVerdict {
    pub statement: String,
    pub outcome: ClaimOutcome,
    /// A sentence with the measured values.
    pub evidence: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClaimOutcome {
    Right,
    /// At least half of the claim's assertions hold, but not all.
    PartlyRight,
    Wrong,
    /// A cell that the claim is about has no value, or contradicts its closed form.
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

/// The result of testing one claimed value, or one pair of adjacent mechanisms in a claimed order.
struct Assertion {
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
            if let Some((cell, reason)) = claim_cells.iter().find_map(|cell| Some((*cell, self.lack_of_evidence(*cell, cells)?)))
            {
                let evidence = format!("{} {reason}.", self.label(claim, cell));
                return ClaimVerdict { statement: claim.statement.clone(), outcome: ClaimOutcome::Untested, evidence };
            }
            let is_about_money = claim_cells.iter().any(|(_, column)| self.quantities[*column].kind.is_money());
            if self.has_other_prices && is_about_money && matches!(claim.test, ClaimTest::Values { .. }) {
                let evidence = "Its figures are for the table's own prices and volume.".to_string();
                return ClaimVerdict { statement: claim.statement.clone(), outcome: ClaimOutcome::Untested, evidence };
            }
            let assertions: Vec<Assertion> = match &claim.test {
                ClaimTest::Values { values, within } => {
                    let pairs = claim_cells.into_iter().zip(values.iter().flatten());
                    pairs.map(|(cell, value)| self.judge_value(index, cell, value, *within, cells)).collect()
                }
                ClaimTest::Ascending { factor } => {
                    let pairs = claim_cells.iter().zip(claim_cells.iter().skip(claim.columns.len()));
                    pairs.map(|(lower, upper)| self.judge_pair(claim, *lower, *upper, *factor, cells)).collect()
                }
            };
            summarise(claim, &self.evidence_heading(claim), &assertions)
        };
        self.claims.iter().enumerate().map(judge).collect()
    }

    /// Says why a cell supports no claim, if it does not.
    fn lack_of_evidence(&self, index: CellIndex, cells: &Cells) -> Option<String> {
        let (RankedCell { cell, rank }, kind) = (&cells[&index], self.quantities[index.1].kind);
        let is_contradicted =
            |(measured, closed_form): &(f64, f64)| !Margin::Absolute(0.0).accepts(*measured, *closed_form, None);
        match cell.measured.zip(cell.closed_form).filter(is_contradicted) {
            Some((_, closed_form)) => {
                let expected = format_cell(&Cell { measured: Some(closed_form), ..Cell::default() }, kind);
                Some(format!("measures {}, but its closed form gives {expected}", format_cell(cell, kind)))
            }
            None if cell.word.as_deref() == Some(UNTESTED) => Some("is untested".to_string()),
            None if rank.is_none() && cell.word.is_none() => Some("has no value".to_string()),
            None => None,
        }
    }

    /// Compares a cell with its claimed value. Numbers may differ by the factor `within`; text must match exactly.
    fn judge_value(&self, claim: usize, index: CellIndex, expected: &UnparsedValue, within: f64, cells: &mut Cells) -> Assertion {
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
            None => (measured == expected.text().trim(), expected.text().trim().to_string()),
        };
        let correction = if measured == claimed { String::new() } else { format!(" (claimed: {claimed})") };
        Assertion { holds, evidence: format!("{} = {measured}{correction}", self.label(&self.claims[claim], index)) }
    }

    /// Tests that the cell `upper` costs more than the cell `lower`, and at least `factor` times as much.
    fn judge_pair(&self, claim: &Claim, lower: CellIndex, upper: CellIndex, factor: f64, cells: &Cells) -> Assertion {
        let holds =
            cells[&lower].rank.zip(cells[&upper].rank).is_some_and(|(lower, upper)| upper > lower && upper >= lower * factor);
        let describe = |index: CellIndex| {
            format!("{} ({})", self.label(claim, index), format_cell(&cells[&index].cell, self.quantities[index.1].kind))
        };
        Assertion { holds, evidence: format!("from {} to {}", describe(lower), describe(upper)) }
    }

    /// Returns the start of the evidence. If the claim is about a single column, names that column and any numeric tolerance.
    fn evidence_heading(&self, claim: &Claim) -> String {
        let [column] = &claim.columns[..] else { return "Measured".to_string() };
        let is_numeric = self.quantities[self.column_index(column)].kind.unit().is_some();
        match claim.test {
            ClaimTest::Values { within, .. } if is_numeric => format!("Measured ({column}; tolerance: a factor of {within})"),
            _ => format!("Measured ({column})"),
        }
    }

    /// Names a cell in the evidence. Omits the column if the claim is about only one.
    fn label(&self, claim: &Claim, (mechanism, column): CellIndex) -> String {
        match claim.columns.len() {
            1 => self.mechanisms[mechanism].name().to_string(),
            _ => format!("{}, {}", self.mechanisms[mechanism].name(), self.quantities[column].name),
        }
    }
}

fn summarise(claim: &Claim, heading: &str, assertions: &[Assertion]) -> ClaimVerdict {
    let held_count = assertions.iter().filter(|assertion| assertion.holds).count();
    let outcome = match held_count {
        all if all == assertions.len() => ClaimOutcome::Right,
        some if 2 * some >= assertions.len() => ClaimOutcome::PartlyRight,
        _ => ClaimOutcome::Wrong,
    };
    let total = assertions.len();
    let all: Vec<&str> = assertions.iter().map(|assertion| &*assertion.evidence).collect();
    let failed: Vec<&str> = assertions.iter().filter(|assertion| !assertion.holds).map(|failed| &*failed.evidence).collect();
    let claims_values = matches!(claim.test, ClaimTest::Values { .. });
    let noun = if claims_values { "values" } else { "comparisons" };
    let lists_all = (claims_values && total <= VALUES_LISTED_MAX) || total == 1 || (held_count == 0 && total <= EXAMPLES_MAX);
    let evidence = match failed.len() {
        _ if lists_all => format!("{heading}: {}.", all.join("; ")),
        0 => format!("All {total} {noun} hold."),
        count => {
            let lead = if count > EXAMPLES_MAX { "Exceptions include" } else { "Exceptions" };
            format!("{held_count} of {total} {noun} hold. {lead}: {}.", failed[..count.min(EXAMPLES_MAX)].join("; "))
        }
    };
    ClaimVerdict { statement: claim.statement.clone(), outcome, evidence }
}
