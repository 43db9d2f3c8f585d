//! Verifies the folder of a sweep.

use super::audit::{Audit, Item};
use super::folder::{check_sources, compare_figures, compare_file, repeatable, sample_size, with_code_elsewhere};
use crate::flags::VerifyFlags;
use crate::loading::Loader;
use crate::resources::executor::stop_if;
use crate::resources::parallel::stream_jobs;
use crate::sweeps::folder::{COMPARISONS_FIELD, MANIFEST_FILE, part_name};
use crate::sweeps::merge::summarise_points;
use crate::sweeps::part_error::PartError;
use crate::sweeps::read::{Reader, Results};
use crate::sweeps::resume::evenly_spread;
use crate::sweeps::varied_set_args;
use crate::terminal::{CliError, PathText};
use quorate_harness::judge::verdict_of;
use quorate_lab_core::compare::stored::StoredComparisons;
use quorate_lab_core::corrections::Change;
use quorate_lab_core::sweep::{Evidence, Manifest, Rows, Sweep};
use quorate_run::run::RunFailure;
use quorate_scenario::expect::Expectation;
use quorate_scenario::plan::Plan;

pub(super) fn verify_sweep(loader: &Loader, flags: &VerifyFlags) -> Result<Audit, CliError> {
    let mut results = Results::open_unchecked(loader, &flags.file)?;
    let document = results.folder.manifest_document().unwrap_or_default();
    let mut audit = Audit::new(&flags.file, &document, results.manifest.rows());
    let sources = results.scenario.as_ref().map(|scenario| scenario.sources.clone());
    check_sources(&mut audit, sources.as_ref());
    let has_intact_sources = !audit.has_damage();
    let intact_parts = check_parts(&mut audit, &results)?;
    if !has_intact_sources {
        return Ok(audit);
    }
    let has_all_rows = !audit.has_damage();
    let (loader, _code) = with_code_elsewhere(loader, &flags.file, sources.as_ref())?;
    results.loader = loader.clone();

    let plans = (0..results.manifest.points()).map(|point| results.load_plan(point)).collect();
    if let Some(sweep) = repeatable(&mut audit, plans)?.and_then(|plans| plan_again(&mut audit, &results.manifest, plans)) {
        if audit.is_same_build() && StoredComparisons::to_json(&sweep).as_ref() != document.get(COMPARISONS_FIELD) {
            audit.add_difference(Item::File(MANIFEST_FILE.to_string()), "has other comparisons than the scenario");
        }
        repeat_runs(&mut audit, flags, &results, &sweep, &intact_parts)?;
    }
    if !has_all_rows {
        audit.skip("the summaries and figures, because they need all parts");
        return Ok(audit);
    }
    summarise_points(results)?.summaries().iter().for_each(|(name, text)| compare_file(&mut audit, name, text));
    compare_figures(&mut audit, &loader, flags.threads)?;
    Ok(audit)
}

/// Says for each part whether it is intact. A part has its own checksum.
fn check_parts(audit: &mut Audit, Results { folder, manifest, .. }: &Results) -> Result<Vec<bool>, CliError> {
    for file in folder.unrelated_files(manifest)? {
        let name = file.strip_prefix(&folder.path).unwrap_or(&file).to_text();
        audit.add_damage(&name, "does not belong to the sweep, and tools that read all its rows would include it");
    }
    let mut intact = Vec::new();
    for part in 0..manifest.partitioning.parts() {
        let error = folder.read_part(manifest, part)?.err();
        match &error {
            None => {}
            Some(PartError::Missing) => audit.add_damage(&part_name(part), "is missing"),
            Some(error) => audit.add_damage(&part_name(part), format!("is not as the sweep wrote it: {}", error.describe())),
        }
        audit.hashed_files += 1;
        intact.push(error.is_none());
    }
    Ok(intact)
}

/// The sweep of these plans, with the stored columns.
fn plan_again(audit: &mut Audit, stored: &Manifest, plans: Vec<Plan>) -> Option<Sweep> {
    let sweep = Sweep::new(&stored.file, &stored.set, stored.axes.clone(), plans, stored.seeds, stored.first_seed);
    match sweep.and_then(|sweep| sweep.continuing(stored, |_| true)) {
        Ok(sweep) => Some(sweep),
        Err(reason) => {
            audit.add_difference(Item::File(MANIFEST_FILE.to_string()), format!("does not fit the scenario: {reason}"));
            audit.block("the runs, which have other columns");
            None
        }
    }
}

/// One row that was run again.
type Repetition = Result<(Rows, Evidence), RunFailure>;

fn repeat_runs(
    audit: &mut Audit,
    flags: &VerifyFlags,
    results: &Results,
    sweep: &Sweep,
    intact_parts: &[bool],
) -> Result<(), CliError> {
    let manifest = &results.manifest;
    let count = sample_size(audit, flags);
    let run = |index| {
        let row = evenly_spread(index, count, manifest.rows());
        let is_stored = intact_parts[manifest.partitioning.part_of(row) as usize];
        Ok(is_stored.then(|| (row, sweep.run_rows_through(row..row + 1, |_, result| result))))
    };
    let mut reader = results.reader((0..manifest.columns.len()).collect());
    let compare = |repeated: Option<(u64, Repetition)>| {
        let Some((row, repeated)) = repeated else { return Ok(stop_if(false)) };
        let (point, seed) = manifest.point_and_seed(row);
        let changes = match repeated {
            Ok((rows, evidence)) => changes_of_row(sweep, &mut reader, (&rows, &evidence), audit.is_same_build())?,
            Err(failure) => vec![(Some(Change::Refusal), format!("the run now fails: {failure}"))],
        };
        audit.repeated_runs += 1;
        audit.add_changes(Item::Run(varied_set_args(manifest, point), seed), &sweep.plans()[point as usize], seed, &changes);
        Ok(stop_if(false))
    };
    stream_jobs(flags.threads, count, "runs", run, compare)
}

/// Compares one repeated row with the stored one.
fn changes_of_row<'s>(
    sweep: &'s Sweep,
    reader: &mut Reader<'_>,
    (repeated, evidence): (&Rows, &Evidence),
    is_same_build: bool,
) -> Result<Vec<(Option<Change<'s>>, String)>, CliError> {
    let row = repeated.first;
    reader.seek(row);
    let stored = reader.next(row + 1)?.expect("the row precedes the end");
    if stored.digests != repeated.digests {
        return Ok(vec![(Some(Change::Run), format!("the digest was {}, and is {}", stored.digests[0], repeated.digests[0]))]);
    }
    let mut changes = Vec::new();
    if let ([before], [now]) = (&stored.verdicts[..], &repeated.verdicts[..])
        && before != now
    {
        changes.push((Some(Change::Verdict(*now)), format!("the verdict was {}, and is {}", before.name(), now.name())));
    }
    for (column, cells) in sweep.manifest.columns.iter().zip(stored.values.iter().zip(&repeated.values)) {
        let [before, now] = [cells.0, cells.1].map(|cells| cells.clone().into_iter().next().flatten());
        if before != now {
            let [before, now] = [before, now].map(|value| value.map_or("absent".to_string(), |value| value.to_string()));
            changes.push((Some(Change::Metric(&column.name)), format!("{} was {before}, and is {now}", column.name)));
        }
    }
    // Other versions store other evidence.
    let Some(stored_evidence) = reader.evidence()?.filter(|_| is_same_build) else { return Ok(changes) };
    let (point, _) = sweep.manifest.point_and_seed(row);
    let [before, now] = [(&stored, stored_evidence), (repeated, evidence)].map(|(rows, evidence)| {
        let run = sweep.whole_stored_runs(rows, evidence).and_then(|mut runs| runs.pop()).unwrap_or_default();
        let checks = Vec::from_iter(run.checks.iter().map(|finding| (finding.check, verdict_of(finding).name())));
        let text_of = |expectation: &Expectation| (expectation.name.clone(), expectation.text.clone());
        (checks, run.latencies, Vec::from_iter(evidence.expectations(point).unwrap_or_default().iter().map(text_of)))
    });
    let parts =
        [(before.0 != now.0, "verdicts on its checks"), (before.1 != now.1, "latencies"), (before.2 != now.2, "expectations")];
    changes.extend(parts.into_iter().filter(|(differs, _)| *differs).map(|(_, part)| (None, format!("it has other {part}"))));
    Ok(changes)
}
