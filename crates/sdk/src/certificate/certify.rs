//! `quorate certify`: runs one seed and writes its certificate.

use super::document::{Certificate, DOCUMENT_BYTES_MAX, to_text};
use super::results::Results;
use super::scenario::Scenario;
use crate::command_line::{command_start, command_words};
use crate::files::write_file;
use crate::flags::{CertifyFlags, Format};
use crate::layout::append_rows;
use crate::output::{CliError, Status, print};
use crate::run::run_error;
use crate::scenario_file;
use quorate_harness::registry::Registry;
use quorate_lab::run::simulate;

pub(crate) fn certify_run(registry: &Registry, flags: &CertifyFlags) -> Result<Status, CliError> {
    let (plan, texts) = scenario_file::load_with_texts(registry, &flags.file, &flags.set)?;
    let seed = flags.seed.unwrap_or(plan.seed);
    let run_error = |failure| run_error(&flags.file, &flags.set, seed, &failure);
    let (results, tree, verdict) = Results::of_run(&plan, seed, &run_error)?;
    // The certificate of a run that does not repeat would look forged.
    if simulate(&plan, seed).map_err(run_error)?.digest.to_string() != results.digest {
        return Err(CliError::System(format!(
            "seed {seed} gave two different runs, so no replay could verify a certificate; find the cause with {} --twice",
            command_words("run", &flags.file, &flags.set, seed).join(" ")
        )));
    }
    let certificate = Certificate::new(Scenario::of(&plan, &texts, &flags.set, &flags.out)?, seed, results);
    let document = to_text(&certificate);
    if document.len() > DOCUMENT_BYTES_MAX {
        let limit = DOCUMENT_BYTES_MAX >> 20;
        return Err(CliError::Input(format!("the certificate would be larger than {limit} MiB; use smaller data files")));
    }
    write_file(&flags.out, &document)?;
    flags.events.iter().try_for_each(|path| tree.write_events(path))?;
    print(&match flags.format {
        Format::Json => document,
        Format::Text => {
            let mut text = format!("CERTIFIED  {}, seed {seed}\n\n", plan.name);
            append_rows(&mut text, 2, &describe(&certificate.results));
            text + &format!("\n  Verify    {}\n", command_start("verify", &flags.out).join(" "))
        }
    })?;
    Ok(verdict.into())
}

/// The rows of a summary.
pub(super) fn describe(results: &Results) -> Vec<(&'static str, String)> {
    vec![("Verdict", results.verdict.clone()), ("Events", results.events.to_string()), ("Root", results.root.to_string())]
}
