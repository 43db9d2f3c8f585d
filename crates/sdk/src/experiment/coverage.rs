//! Finds what the base covered and the checked scenario no longer does. Such a *removal* is undecided until the user accepts it.

use crate::running::verdicts::CheckedFile;
use crate::sweeps::comparisons::PairedRuns;
use crate::sweeps::stored_result::Row;
use crate::terminal::{CliError, PathText, shell_quoted};
use quorate_engine::collections::ChunkMap;
use quorate_lab_core::compare::verdict::ComparisonVerdict;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::axes::CASE;
use std::path::{Component, Path, PathBuf};

/// What fewer runs of the base have may be missing now by chance.
pub(super) const TELLING_RUNS_MIN: usize = 6;

pub(super) struct Removal {
    /// Such as "check".
    pub(super) kind: &'static str,
    /// The words with which `--accept-removed` may name it. Messages show the first.
    pub(super) names: Vec<String>,
}

impl Removal {
    /// Takes a value of the base's grid.
    pub(super) fn of_value(key: &str, value: &str) -> Removal {
        let setting = format!("{key}={value}");
        match key {
            CASE => Removal { kind: "case", names: vec![value.to_string(), setting] },
            _ => Removal { kind: "point", names: vec![setting] },
        }
    }

    /// Leaves the point undecided, unless the user has accepted the removal.
    pub(super) fn add_to(&self, point: &mut CheckedFile, accepted: &[String]) {
        let (kind, name) = (self.kind, &self.names[0]);
        if self.names.iter().any(|name| accepted.contains(name)) {
            point.remarks.push(format!("not compared: the {kind} {name} of the base, whose removal is accepted"));
        } else {
            let observed = format!("it is no longer judged; if that is meant, add --accept-removed {}", shell_quoted(name));
            point.add_open_case(format!("the {kind} {name} of the base is covered"), observed);
        }
    }
}

/// Leaves the point undecided, unless the user has accepted that the scenarios at these paths lose their base.
pub(super) fn doubt_base(point: &mut CheckedFile, reason: &str, paths: &[PathBuf], accepted: &[String]) {
    let name_of = |path: &Path| PathBuf::from_iter(stem(path).components().filter(|part| *part != Component::CurDir));
    match paths.iter().find(|path| accepted.iter().all(|name| name_of(Path::new(name)) != name_of(path))) {
        Some(path) => {
            let advice = format!("to do without it, add --accept-removed {}", shell_quoted(&stem(path).to_text()));
            point.add_open_case("the base can show a change".to_string(), format!("{reason}\n{advice}"));
        }
        None => point.remarks.push(format!("not compared, as accepted: {reason}")),
    }
}

/// A scenario and its result have the same stem.
pub(super) fn stem(path: &Path) -> PathBuf {
    let is_scenario = path.extension().is_some_and(|extension| extension == "toml" || extension == "json");
    if is_scenario { path.with_extension("") } else { path.to_path_buf() }
}

pub(super) fn removed_checks(paired: &PairedRuns<'_>) -> Vec<Removal> {
    let mut counts: ChunkMap<&str, usize> = ChunkMap::new();
    let before = paired.indices(0).into_iter().flat_map(|index| paired.rows[0][index].checks());
    for (check, _) in before.filter(|(_, standing)| *standing != VerdictStatus::Undecided) {
        *counts.entry(check).or_default() += 1;
    }
    for (check, _) in paired.rows[1].iter().flat_map(Row::checks) {
        counts.remove(check);
    }
    let removed = counts.into_iter().filter(|(_, count)| *count >= TELLING_RUNS_MIN.min(paired.pairs.len()));
    removed.map(|(check, _)| Removal { kind: "check", names: vec![check.to_string()] }).collect()
}

/// Takes out the comparisons of the measures that only the base has, as when a program is no longer probed.
pub(super) fn removed_measures(paired: &PairedRuns<'_>, comparisons: &mut Vec<ComparisonVerdict>) -> Vec<Removal> {
    let is_gone = |it: &mut ComparisonVerdict| it.is_open_default() && matches!(paired.means(&it.bound.measure), [Some(_), None]);
    comparisons
        .extract_if(.., is_gone)
        .map(|comparison| Removal { kind: "measure", names: vec![comparison.bound.measure] })
        .collect()
}

/// An expectation may change either its name or its text. One that only a flag sets aside, by its clause `unchanged`, is not gone.
pub(super) fn removed_expectations(paired: &PairedRuns<'_>, plan: &Plan) -> Result<Vec<Removal>, CliError> {
    let mut kept = paired.expectations(1)?;
    kept.extend(plan.applied_by_search().into_iter().map(|entry| [entry.name, entry.text]));
    let mut removed = paired.expectations(0)?;
    removed.retain(|[name, text]| kept.iter().all(|[kept_name, kept_text]| kept_name != name && kept_text != text));
    Ok(removed.into_iter().map(|[name, _]| Removal { kind: "expectation", names: vec![name] }).collect())
}
