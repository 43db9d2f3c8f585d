//! Tells the user of a program with its own protocols how to turn on a feature of this crate.

use crate::terminal::CliError;

/// Fails if this build cannot read and write the folders of sweeps.
pub(crate) fn require_parquet() -> Result<(), CliError> {
    if cfg!(feature = "parquet") {
        return Ok(());
    }
    Err(CliError::Input(format!("sweeps need Parquet support; {}\nplot FILE --vary KEY=A,B works without it", advice("parquet"))))
}

pub(crate) fn needs_protocols(subcommand: &str) -> CliError {
    CliError::Input(format!("{subcommand} needs the built-in protocols; {}", advice("protocols")))
}

/// A line for a message about a missing scenario or table. Empty if this build has the built-in ones.
pub(crate) fn missing_library_note() -> String {
    match crate::built_in::bundle::get().files {
        [] => format!("\nthis program has no built-in scenarios and tables; {}", advice("protocols")),
        _ => String::new(),
    }
}

pub(crate) fn advice(feature: &str) -> String {
    format!("build with the feature \"{feature}\":\nin Cargo.toml, add features = [\"{feature}\"] to the dependency quorate")
}
