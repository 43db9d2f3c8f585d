//! Loads the files that a comparison table refers to: the table named in `from`, whose declarations it imports, and price lists.

use super::tables;
use crate::built_in::library;
use crate::terminal::{CliError, PathText, SourceTexts, warn_once};
use quorate_lab_core::table::{Comparison, Prices, Table};
use quorate_scenario::text::Override;
use std::path::{Path, PathBuf};

/// Loads the imports and price lists of a table that was parsed from `texts`, a file in `folder`. Does nothing unless the table
/// is a comparison.
pub(crate) fn read_files(table: &mut Table, texts: &SourceTexts, folder: &Path, overrides: &[Override]) -> Result<(), CliError> {
    let Some(comparison) = &mut table.comparison else { return Ok(()) };
    if let Some(from) = comparison.imports_from() {
        let invalid = |reason: &str| CliError::InvalidFile(comparison.import_error(&table.file, reason), Box::new(texts.clone()));
        let path = locate(from, folder);
        let (imported, _) = tables::load(&library::join(folder, &path)).map_err(|error| match error {
            CliError::System(_) => invalid(&error.reason()),
            error => error,
        })?;
        let declarations = imported.comparison.filter(|imported| imported.imports_from().is_none());
        let declarations =
            declarations.ok_or_else(|| invalid("name a comparison without a \"from\" of its own, such as \"guarantees\""))?;
        comparison.import(declarations, &path[..path.rfind('/').map_or(0, |slash| slash + 1)]);
    }
    let price_override = overrides.iter().rfind(|price_override| price_override.key.trim() == Comparison::PRICES_KEY);
    for file in comparison.price_files() {
        let path = price_override.map_or_else(
            || library::join(folder, &file),
            |price_override| PathBuf::from(price_override.value.trim().trim_matches('"')),
        );
        let texts = SourceTexts::read(&path)?.decode_data_file()?;
        let prices = Prices::parse(&texts.source()).map_err(|errors| CliError::InvalidFile(errors, Box::new(texts.clone())))?;
        warn_once(prices.warnings());
        comparison.set_prices(file, prices);
    }
    Ok(())
}

/// Resolves the value of `from` to a path relative to `folder`. A bare name means a file in `folder`, or else a built-in table.
fn locate(from: &str, folder: &Path) -> String {
    if from.contains(['/', '.']) {
        return from.to_string();
    }
    let file = format!("{from}.toml");
    let built_in = library::tables()
        .find(|path| path.file_name().is_some_and(|name| *name == *file))
        .filter(|_| !folder.join(&file).exists());
    built_in.map_or(file, |path| path.to_text())
}
