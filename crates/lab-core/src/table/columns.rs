//! Makes the columns of a table from those that its file declares and from the values of its parameters.

use super::parameters::{LATENCY, NODES, Parameters, flag_problem};
use super::scenarios::{fixes_parameter, is_replaced_by};
use super::{Column, RunSettings, Table};
use crate::sweep::Axis;
use quorate_scenario::text::{Errors, Override, Problem};

/// Maximum number of columns, and of rows.
pub(super) const ENTRIES_MAX: usize = 1_000;

/// A key of a row, which has one value for all columns, or a list with one for each column of the file.
#[derive(Clone, Debug)]
pub(crate) enum PerColumn<T> {
    All(Option<T>),
    Each(Vec<Option<T>>),
}

impl<T> PerColumn<T> {
    /// A list has no value for a column that only a flag has added.
    pub(super) fn at(&self, column: &Column) -> Option<&T> {
        match self {
            PerColumn::All(value) => value.as_ref(),
            PerColumn::Each(values) => values[column.position_in_file?].as_ref(),
        }
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &T> {
        let values = match self {
            PerColumn::All(value) => std::slice::from_ref(value),
            PerColumn::Each(values) => values,
        };
        values.iter().flatten()
    }
}

/// A column for each of `declared` at each point of the parameters, as if the file had no others.
pub(super) fn expand(declared: &[Column], parameters: &Parameters) -> Vec<Column> {
    let (points, mut columns) = (parameters.points(), Vec::new());
    for (index, column) in declared.iter().enumerate() {
        for point in &points {
            let (name, position_in_file) = (parameters.heading(&column.name, point), Some(columns.len()));
            columns.push(Column { name, point: point.clone(), declaration: index, position_in_file, ..column.clone() });
        }
    }
    columns
}

impl Table {
    /// Applies `--set` and `--vary`. A comparison must have its imports.
    ///
    /// # Errors
    /// Fails if a value does not suit its parameter, or if the columns themselves define a key.
    pub fn with_flags(mut self, set: &[Override], vary: &[Axis]) -> Result<Table, Errors> {
        match self.apply_flags(set, vary) {
            Ok(()) => Ok(self),
            Err(problem) => Err(Errors::new(&self.file, vec![*problem])),
        }
    }

    fn apply_flags(&mut self, set: &[Override], vary: &[Axis]) -> Result<(), Box<Problem>> {
        let as_flag = |axis: &Axis| Override { key: axis.key.clone(), value: axis.values.join(",") };
        // The table's answer describes the runs that the file specifies, and may be false for other runs.
        self.answer = self.answer.take().filter(|_| set.is_empty() && vary.is_empty());
        if !self.bugs.is_empty() {
            self.flags = set.to_vec();
            return vary.first().map_or(Ok(()), |axis| Err(flag_problem(&as_flag(axis), "a table of bugs has fixed columns")));
        }
        self.flags = self.parameters.take_flags(set, vary)?;
        let keys: Vec<Override> = self.flags.iter().cloned().chain(self.parameters.varied_keys.iter().map(as_flag)).collect();
        self.refuse_keys_of_columns(&keys)?;
        let declared_count = self.comparison.as_ref().map_or(self.declared_columns.len(), |comparison| comparison.declared.len());
        if let Some(axis) = vary.last().filter(|_| self.parameters.point_count().saturating_mul(declared_count) > ENTRIES_MAX) {
            return Err(flag_problem(&as_flag(axis), format!("this gives more than {ENTRIES_MAX} columns; vary fewer values")));
        }
        if let Some(comparison) = &mut self.comparison {
            return comparison.apply_flags(&self.parameters, &keys);
        }
        let in_file = std::mem::replace(&mut self.columns, expand(&self.declared_columns, &self.parameters));
        for column in &mut self.columns {
            let is_counterpart = |other: &Column| {
                other.declaration == column.declaration && self.parameters.have_same_listed_values(&other.point, &column.point)
            };
            column.position_in_file = in_file.iter().position(is_counterpart);
        }
        Ok(())
    }

    /// A heading describes the keys that its column sets, and would be false with another value.
    fn refuse_keys_of_columns(&self, keys: &[Override]) -> Result<(), Box<Problem>> {
        let quantities = self.comparison.iter().flat_map(|comparison| &comparison.quantities);
        let quantities = quantities.map(|column| (&column.name, &column.settings));
        let columns: Vec<(&String, &RunSettings)> =
            self.columns.iter().map(|column| (&column.name, &column.settings)).chain(quantities).collect();
        let refusal = |flag: &Override, heading: &str| {
            let others =
                [NODES, LATENCY].into_iter().filter(|name| !columns.iter().any(|(_, column)| fixes_parameter(column, name)));
            let advice = others.collect::<Vec<_>>().join(" and ");
            let advice = if advice.is_empty() { advice } else { format!("; the table takes {advice}") };
            flag_problem(flag, format!("the columns define this key, as \"{heading}\" does{advice}"))
        };
        for (heading, settings) in &columns {
            let parameters = self.parameters.list.iter().filter(|parameter| fixes_parameter(settings, &parameter.name));
            let of_parameters = parameters.filter_map(|parameter| parameter.flag.as_ref());
            let of_keys = keys.iter().filter(|flag| settings.changes.iter().any(|change| is_replaced_by(change, flag)));
            if let Some(flag) = of_parameters.chain(of_keys).next() {
                return Err(refusal(flag, heading));
            }
        }
        Ok(())
    }

    /// Whether a list of the file, such as `without`, leaves a column out. A flag that chooses the columns asks for all of them.
    pub(super) fn leaves_out(&self, column: &Column, headings: &[String]) -> bool {
        let has_chosen_values = self.parameters.list.iter().any(|parameter| parameter.is_list && parameter.flag.is_some());
        let is_chosen = has_chosen_values && self.declared_columns.len() == 1;
        !is_chosen && column.position_in_file.is_some_and(|position| headings.contains(&self.headings_in_file[position]))
    }

    /// The name of each parameter that the file declares, with its values.
    pub fn describe_parameters(&self) -> Option<String> {
        super::Setting::of(self).describe()
    }

    /// The table's note, with the values of the parameters.
    pub fn describe_note(&self) -> Option<String> {
        self.note.as_deref().map(|note| self.parameters.fill_in(note))
    }
}
