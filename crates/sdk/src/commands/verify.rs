//! `quorate verify`: replays the run of a certificate and compares the results, or checks the proof of one event. Its submodules
//! verify result folders.

mod audit;
mod folder;
mod stored_run;
mod sweep;

use crate::built_in::version::with_commit;
use crate::certificate::document::{Certificate, Version, read, to_text};
use crate::certificate::results::{Difference, Results, describe};
use crate::certificate::tree::Proof;
use crate::files::write_file;
use crate::flags::VerifyFlags;
use crate::loading::Loader;
use crate::loading::subject::reject_flags;
use crate::running::inputs::{changes, describe_changes, with_inputs};
use crate::terminal::{CliError, PathText, Status, append_rows, append_wrapped, classify_failure, print_as, print_to_stderr};
use quorate_engine::setup::Settings;
use quorate_engine::stored::link_syncs_across_crashes;
use quorate_lab_core::corrections::{Change, Correction};
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::VerdictStatus;
use serde_json::{Value, json};

/// The text lists this many differences, and JSON all.
const DIFFERENCES_SHOWN_MAX: usize = 8;

struct Finding {
    verdict: VerdictStatus,
    /// What was found, and what follows from it.
    message: String,
    differences: Vec<Difference>,
    /// The checks and metrics of the replay that the certificate's version did not have, with their values.
    added: Vec<(String, String)>,
    /// The corrections since the certificate's version that can explain the differences.
    corrections: Vec<&'static Correction>,
    changed_inputs: Vec<String>,
    /// Lines about the inputs, if the replay of programs differs, or the reason why the run is refused.
    explanation: Option<String>,
}

pub(crate) fn verify(loader: &Loader, flags: &VerifyFlags) -> Result<Status, CliError> {
    if flags.file.is_dir() {
        let given =
            [("--proof", flags.proof.is_some()), ("--prove", flags.prove.is_some()), ("--events", flags.events.is_some())];
        reject_flags(&flags.file, "this is a folder, and no certificate", &given)?;
        return folder::verify_folder(loader, flags);
    }
    let given = [("--sample", flags.sample.is_some()), ("--threads", flags.threads.is_some())];
    reject_flags(&flags.file, "this is no folder", &given)?;
    verify_certificate(loader, flags)
}

fn verify_certificate(loader: &Loader, flags: &VerifyFlags) -> Result<Status, CliError> {
    let certificate: Certificate = read(&flags.file, "certificate", "quorate certify")?;
    let proof: Option<Proof> = flags.proof.as_deref().map(|path| read(path, "proof", "quorate verify --prove")).transpose()?;
    let edited = certificate.edited_parts();
    let finding = match (&proof, edited.as_slice()) {
        (Some(proof), []) => check_proof(&certificate.results, proof),
        (None, []) => replay(loader, flags, &certificate)?,
        // The inputs are intact, so a replay can name the edited results.
        (None, ["results"]) => Finding { differences: replay(loader, flags, &certificate)?.differences, ..edit_of(&edited) },
        _ => edit_of(&edited),
    };
    let event = proof.as_ref().filter(|_| finding.verdict == VerdictStatus::Held).map(|proof| proof.event.as_str());
    let document = || {
        let difference = |one: &Difference| json!({ "name": one.name, "certified": one.certified, "replayed": one.replayed });
        with_commit(json!({
            "quorate": env!("CARGO_PKG_VERSION"),
            "method": if proof.is_some() { "proof" } else { "replay" },
            "verdict": finding.verdict.name(),
            "message": finding.message,
            "edited": edited,
            "differences": finding.differences.iter().map(difference).collect::<Value>(),
            "added": finding.added.iter().map(|(name, value)| json!({ "name": name, "replayed": value })).collect::<Value>(),
            "corrections": finding.corrections.iter().map(|one| json!({ "name": one.name, "text": one.text })).collect::<Value>(),
            "changed_inputs": finding.changed_inputs,
            "event": event,
            "certified_by": certificate.version,
            "root": certificate.results.root,
        }))
    };
    print_as(flags.format, || finding.to_text(&certificate.results, event), document)?;
    Ok(finding.verdict.into())
}

fn edit_of(parts: &[&str]) -> Finding {
    let parts = parts.join(" and the ");
    Finding::new(VerdictStatus::Failed, format!("The certificate was changed: the checksum of the {parts} does not match."))
}

fn check_proof(results: &Results, proof: &Proof) -> Finding {
    let Proof { id, root, events, .. } = proof;
    let failure = |message| Finding::new(VerdictStatus::Failed, message);
    if (*root, *events) != (results.root, results.events) {
        return failure(format!(
            "The proof is for another run: it has {events} events and the root {root}, the certificate {} and {}.",
            results.events, results.root
        ));
    }
    if !proof.leads_to_root() {
        return failure(format!(
            "The proof does not lead from event {id} to the root: the event, its id or the path was changed."
        ));
    }
    let message = format!("Event {id} belongs to the certificate's root. That does not verify the run; only a replay does.");
    Finding::new(VerdictStatus::Held, message)
}

/// Replays the run. If that verifies the certificate, writes the files that the flags ask for.
fn replay(loader: &Loader, flags: &VerifyFlags, certificate: &Certificate) -> Result<Finding, CliError> {
    let (seed, current) = (certificate.seed, Version::current());
    if let Some(id) = flags.prove.filter(|id| *id >= certificate.results.events) {
        let count = certificate.results.events;
        return Err(CliError::Input(format!("--prove {id}: the run has {count} events, and their ids start at 0")));
    }
    let other_version = (certificate.version != current)
        .then(|| format!("The certificate was written by {}, and this is {current}.", certificate.version));
    let mention_version = |_: &CliError| {
        let mut text = String::new();
        other_version.iter().for_each(|note| append_wrapped(&mut text, "note: ", note));
        print_to_stderr(&text);
    };
    let run_error = |failure| classify_failure(&failure, format!("{}, seed {seed}: {failure}", flags.file.to_text()));
    let plan = certificate.scenario.plan(loader, &flags.file, &certificate.version.quorate).inspect_err(mention_version)?;
    let (run, inputs) = with_inputs(|| Results::of_run(&plan, seed, &|_| (), &run_error));
    let corrections_behind = |changes: &[Change<'_>]| match other_version {
        Some(_) => Correction::behind(changes, Some(&certificate.version.quorate), &plan, seed),
        None => Vec::new(),
    };
    if let (Err(CliError::Input(reason)), Some(note)) = (&run, &other_version) {
        let corrections = corrections_behind(&[Change::Refusal]);
        if !corrections.is_empty() {
            let message =
                format!("This version refuses the run. {note} Only that version can tell whether the certificate is false.");
            return Ok(Finding {
                corrections,
                explanation: Some(reason.clone()),
                ..Finding::new(VerdictStatus::Undecided, message)
            });
        }
    }
    let mut run = run.inspect_err(mention_version)?;
    let is_same_source = certificate.version.is_same_source(&current);
    if run.0.root != certificate.results.root && run.0.digest == certificate.results.digest {
        // An earlier version had no events for the violations of later checks, and 0.1.0 had other causes.
        let added_checks = if is_same_source { Vec::new() } else { run.0.added_violations(&certificate.results) };
        for has_old_causes in [false, true] {
            let as_released = |settings: &mut Settings| {
                settings.untraced_checks.clone_from(&added_checks);
                if has_old_causes {
                    link_syncs_across_crashes(settings);
                }
            };
            let released = Results::of_run(&plan, seed, &as_released, &run_error)?;
            if released.0.root == certificate.results.root {
                run = released;
                break;
            }
        }
    }
    let (mut replayed, tree, verdict_of_run) = run;
    let added = if is_same_source { Vec::new() } else { replayed.remove_additions(&certificate.results) };
    let corrections = corrections_behind(&certificate.results.changes(&replayed, verdict_of_run));
    let differences = certificate.results.differences(&replayed);

    let certified = certificate.scenario.inputs();
    let changed_inputs: Vec<String> = changes(&certified, &inputs).iter().map(|change| change.name.to_string()).collect();
    let explanation = (!differences.is_empty() && !certified.is_empty()).then(|| describe_changes(&plan, &certified, &inputs));
    let run = format!("The replay of {} with seed {seed}", plan.name);
    let (verdict, message) = match (differences.is_empty(), other_version) {
        (true, None) => (VerdictStatus::Held, format!("{run} gives the certified events and results.")),
        (true, Some(note)) => (VerdictStatus::Held, format!("{run} gives the certified events and results. {note}")),
        (false, Some(note)) => (
            VerdictStatus::Undecided,
            format!("{run} differs. {note} Only that version can tell whether the certificate is false."),
        ),
        (false, None) if !changed_inputs.is_empty() => (
            VerdictStatus::Undecided,
            format!("{run} differs, and so do its inputs. Only the same inputs can tell whether the certificate is false."),
        ),
        (false, None) => {
            let code = crate::loading::programs::code_of(&plan);
            (VerdictStatus::Failed, format!("{run} differs: the certificate is false, or {code} has changed."))
        }
    };
    if verdict == VerdictStatus::Held && certificate.edited_parts().is_empty() {
        if let Some((id, path)) = flags.prove.zip(flags.out.as_ref()) {
            write_file(path, &to_text(&tree.prove(id).expect("the replay has the certified number of events")))?;
        }
        flags.events.iter().try_for_each(|path| tree.write_events(path))?;
    }
    Ok(Finding { verdict, message, differences, added, corrections, changed_inputs, explanation })
}

impl Finding {
    fn new(verdict: VerdictStatus, message: String) -> Finding {
        Finding {
            verdict,
            message,
            differences: Vec::new(),
            added: Vec::new(),
            corrections: Vec::new(),
            changed_inputs: Vec::new(),
            explanation: None,
        }
    }

    /// `event` is the event that a proof has shown to belong to the root.
    fn to_text(&self, results: &Results, event: Option<&str>) -> String {
        let label = match (self.verdict, event) {
            (VerdictStatus::Held, None) => "VERIFIED  ",
            (VerdictStatus::Held, Some(_)) => "INCLUDED  ",
            (VerdictStatus::Failed, _) => "FAILED  ",
            (VerdictStatus::Undecided, _) => "UNDECIDED  ",
        };
        let (mut text, mut details) = (String::new(), String::new());
        append_wrapped(&mut text, label, &self.message);
        match event {
            Some(event) => details = format!("  {}\n", one_line(event)),
            None if self.verdict == VerdictStatus::Held => append_rows(&mut details, 2, &describe(results)),
            None => {}
        }
        details.extend(self.explanation.iter().flat_map(|text| text.lines()).map(|line| format!("  {line}\n")));
        for difference in self.differences.iter().take(DIFFERENCES_SHOWN_MAX) {
            append_wrapped(&mut details, "  - ", &difference.to_string());
        }
        if self.differences.len() > DIFFERENCES_SHOWN_MAX {
            details += &format!("  and {} more; --format json lists all\n", self.differences.len() - DIFFERENCES_SHOWN_MAX);
        }
        if !self.added.is_empty() {
            let shown = self.added.iter().take(DIFFERENCES_SHOWN_MAX).map(|(name, value)| format!("{name} ({value})"));
            let names = shown.collect::<Vec<_>>().join(", ");
            let rest = if self.added.len() > DIFFERENCES_SHOWN_MAX { ", and more; --format json lists all" } else { "" };
            append_wrapped(&mut details, "  ", &format!("Only in the replay, and so not certified: {names}{rest}"));
        }
        if !self.corrections.is_empty() {
            details += "  Corrected since that version, which can explain this:\n";
            self.corrections.iter().for_each(|correction| append_wrapped(&mut details, "  - ", &correction.to_string()));
        }
        if details.is_empty() { text } else { format!("{text}\n{details}") }
    }
}
