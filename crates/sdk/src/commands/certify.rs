//! `quorate certify`: runs one seed and writes its certificate.

use crate::certificate::document::{Certificate, DOCUMENT_BYTES_MAX, to_text};
use crate::certificate::results::{Results, describe};
use crate::certificate::scenario::Scenario;
use crate::files::write_file;
use crate::flags::CertifyFlags;
use crate::loading::{Loader, ScenarioInput};
use crate::running::inputs::with_inputs;
use crate::terminal::{CliError, Format, Status, append_rows, print};
use quorate_run::run::simulate;

pub(crate) fn certify_run(loader: &Loader, flags: &CertifyFlags) -> Result<Status, CliError> {
    let scenario = ScenarioInput::new(loader, &flags.file, &flags.set);
    let (plan, texts) = scenario.load_with_texts()?;
    let seed = flags.seed.unwrap_or(plan.seed);
    let run_error = |failure| scenario.run_error(seed, &failure);
    let (results, tree, verdict) = Results::of_run(&plan, seed, &|_| (), &run_error)?;
    // The certificate of a run that does not repeat would look forged.
    let (second, inputs) = with_inputs(|| simulate(&plan, seed));
    if second.map_err(run_error)?.digest.to_string() != results.digest {
        return Err(CliError::System(format!(
            "seed {seed} gave two different runs, so no replay could verify a certificate; find the cause with {} --twice",
            scenario.command_words("run", seed).join(" ")
        )));
    }
    let certificate = Certificate::new(Scenario::of(&plan, &texts, &flags.set, inputs, &flags.out)?, seed, results);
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
            text + &format!("\n  Verify    {}\n", loader.command_start("verify", &flags.out).join(" "))
        }
    })?;
    Ok(verdict.into())
}
