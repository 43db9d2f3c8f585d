//! Stands in for the comparisons of a sweep that an earlier release stored without them.

use super::read::Results;
use super::request::key_of;
use quorate_lab_core::sweep::PointVerdict;
use quorate_lab_core::sweep::verdicts::{ListedVerdict, verdicts_from_csv};
use quorate_scenario::expect::VerdictStatus;

const NOT_STORED: &str =
    "the folder does not store them; merge it where its scenario can be loaded, which may need --allow-programs";

/// The failures of the last merge, unless the sweep has stored its comparisons. This version may read their text in another way.
pub(super) fn stored_failures(results: &Results) -> Vec<ListedVerdict> {
    let csv = results.comparisons.is_none().then(|| results.folder.verdicts_csv()).flatten();
    let mut listed = csv.map_or_else(Vec::new, |csv| verdicts_from_csv(&results.manifest, &csv));
    listed.retain(|listed| listed.standing == VerdictStatus::Failed);
    listed
}

/// For a scenario that cannot be loaded. Keeps the verdicts that `verdicts.csv` has on comparisons. If it has none, although the
/// scenario may, the points are undecided.
pub(super) fn keep_stored_verdicts(results: &Results, points: &mut [PointVerdict]) {
    let csv = results.folder.verdicts_csv();
    let mut has_kept_any = false;
    for listed in verdicts_from_csv(&results.manifest, csv.as_deref().unwrap_or_default()) {
        if let Some(point) = points.iter_mut().find(|point| point.point == listed.point && !point.lists(&listed.name)) {
            point.add_comparison(&listed.name, &listed.text, listed.standing, listed.observed);
            has_kept_any = true;
        }
    }
    let is_unjudged = |name: &String| points.iter().all(|point| !point.lists(name));
    let may_compare = expectation_names(results).map_or(csv.is_none(), |names| names.iter().any(is_unjudged));
    if may_compare && !has_kept_any {
        for point in points {
            point.add_comparison("comparisons", "the comparisons of cases", VerdictStatus::Undecided, NOT_STORED.to_string());
        }
    }
}

/// `None` if the text of the scenario is gone.
fn expectation_names(results: &Results) -> Option<Vec<String>> {
    let of_flags = results.manifest.set.iter().filter_map(|set| key_of(set).strip_prefix("expect."));
    Some(results.design()?.expectations.into_iter().chain(of_flags.map(str::to_string)).collect())
}
