//! What quorate's own crates share. It is not offered, and may change in any release.

use crate::story::{Sentence, narrate};
use crate::{RunInfo, arrows, evidence, html, program, with_reported_violations};
use quorate_engine::trace::Trace;

/// Like [`narrate`], but it tells only the first failure, and of a long run only what its diagram shows.
pub fn narrate_failure(trace: &Trace, run_info: &RunInfo) -> Vec<Sentence> {
    let run_info = &RunInfo { failures: Vec::from_iter(run_info.failures.first().cloned()), ..run_info.clone() };
    let trace = &*with_reported_violations(trace, run_info);
    let evidence = (!program::has_programs(trace)).then(|| evidence::select_evidence(trace, &arrows::collect_arrows(trace)));
    evidence.flatten().map_or_else(|| narrate(trace, run_info), |evidence| narrate(&evidence.trace, run_info))
}

/// The name and the text of each file of the viewer.
pub const VIEWER_FILES: &[(&str, &str)] = &html::VIEWER_FILES;

/// A page whose viewer shows the given data.
pub fn render_page(report: Option<&html::Report>, run: Option<(&Trace, &RunInfo, &serde_json::Value)>) -> String {
    html::render_page(report, run)
}
