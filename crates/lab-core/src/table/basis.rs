//! Says where the expected values of a row come from: a publication, a common claim, a formula or another simulation.

use super::{Cell, Row, RowReport, SourceKind, Table, TableReport};

/// What a measurement is compared with.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Basis {
    /// The publication in the table's `source` gives the value, or the formula for it.
    Published,
    /// A rule of thumb, for which the table cites nobody.
    CommonClaim,
    /// The file does not say where the value comes from.
    Claim,
    Formula,
    /// The result of another program for the same model.
    Simulation,
    /// There is nothing to compare with.
    Measurement,
}

impl Basis {
    /// The values of the key `basis`.
    pub(super) const DECLARED: &[(&str, Basis)] = &[
        (Basis::Published.name(), Basis::Published),
        (Basis::CommonClaim.name(), Basis::CommonClaim),
        (Basis::Formula.name(), Basis::Formula),
        (Basis::Simulation.name(), Basis::Simulation),
    ];

    /// The word in table files, CSV and JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Basis::Published => "published",
            Basis::CommonClaim => "common-claim",
            Basis::Claim => "claim",
            Basis::Formula => "formula",
            Basis::Simulation => "simulation",
            Basis::Measurement => "measurement",
        }
    }

    /// The words in reports. An appended `s` makes the plural.
    pub fn label(self) -> &'static str {
        match self {
            Basis::Published => "published figure",
            Basis::CommonClaim => "common claim",
            Basis::Claim => "claim",
            Basis::Formula => "formula",
            Basis::Simulation => "separate simulation",
            Basis::Measurement => "measurement",
        }
    }

    /// The heading of a column of such values. It is short, because a line of text has 80 columns.
    pub(super) fn heading(self) -> &'static str {
        match self {
            Basis::Published => "published",
            Basis::CommonClaim | Basis::Claim | Basis::Measurement => "claimed",
            Basis::Formula | Basis::Simulation => "computed",
        }
    }

    pub(super) fn of_source(kind: SourceKind) -> Basis {
        match kind {
            SourceKind::Claimed => Basis::Claim,
            SourceKind::Published => Basis::Published,
        }
    }

    /// A claimed value goes before a closed form, as it does in the verdict.
    fn of_values(of_claim: Option<Basis>, has_closed_form: bool) -> Basis {
        of_claim.unwrap_or(if has_closed_form { Basis::Formula } else { Basis::Measurement })
    }
}

impl Row {
    pub fn basis(&self) -> Basis {
        let has_claim = self.growth.is_some() || self.claimed.values().next().is_some();
        Basis::of_values(has_claim.then_some(self.claimed_basis), self.closed_forms.values().next().is_some())
    }
}

impl Table {
    /// The distinct bases of the rows, and of the claims of a comparison, in the order of [`Basis`].
    pub fn bases(&self) -> Vec<Basis> {
        let mut bases: Vec<Basis> = self.rows.iter().map(Row::basis).collect();
        bases.extend(self.rows.is_empty().then_some(Basis::Measurement));
        bases.extend(self.comparison.iter().flat_map(|comparison| &comparison.claims).map(|_| Basis::CommonClaim));
        bases.sort_unstable();
        bases.dedup();
        bases
    }

    /// What a list says about the table, such as `published figures and common claims`. It names computed values only if the
    /// table has no claim, and measurements only if it has nothing else.
    pub fn describe_bases(&self) -> String {
        let bases = self.bases();
        let last_named = [Basis::Claim, Basis::Simulation].into_iter().find(|last| bases[0] <= *last);
        let named = bases.iter().filter(|basis| last_named.is_none_or(|last| **basis <= last));
        named.map(|basis| format!("{}s", basis.label())).collect::<Vec<_>>().join(" and ")
    }
}

impl RowReport {
    pub(super) fn basis_of(&self, cell: &Cell) -> Basis {
        Basis::of_values(cell.claimed.as_ref().map(|_| self.claimed_basis), cell.closed_form.is_some())
    }

    pub(crate) fn basis(&self) -> Basis {
        let has_claim = self.growth.is_some() || self.cells.iter().any(|cell| cell.claimed.is_some());
        Basis::of_values(has_claim.then_some(self.claimed_basis), self.cells.iter().any(|cell| cell.closed_form.is_some()))
    }

    /// The name with the basis, such as `mean time of an election (published figure)`.
    pub(crate) fn title(&self) -> String {
        format!("{} ({})", self.name, self.basis().label())
    }
}

impl TableReport {
    /// The basis of all claimed values in `rows`, or `None` if they have several.
    pub(crate) fn shared_basis<'r>(&self, rows: impl IntoIterator<Item = &'r RowReport>) -> Option<Basis> {
        let has_claim = |row: &&RowReport| self.named_cells(row).any(|(_, cell)| cell.claimed.is_some());
        let mut bases = rows.into_iter().filter(has_claim).map(|row| row.claimed_basis);
        let first = bases.next().unwrap_or(Basis::of_source(self.source_kind));
        bases.all(|basis| basis == first).then_some(first)
    }

    /// The heading of one column with the claimed values of all rows.
    pub(super) fn claimed_heading(&self) -> &'static str {
        self.shared_basis(&self.rows).map_or("expected", Basis::heading)
    }
}
