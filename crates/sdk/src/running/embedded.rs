//! Passes scenarios to the embedded workers of classes in Python, which know only jobs.

use crate::loading::scenario_file::files_of_report_in;
use quorate_harness::registry::{Protocol, Registry};
use quorate_python::embedded::serve_if_embedded;
use quorate_run::run::launcher::with_launched_job;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::Source;
use std::path::Path;

/// Allows the command to start this program again as an embedded worker. In such a process, the call never returns, so it must be the
/// first of `main`.
pub fn embed_python() {
    // A worker moves to the folder of its class.
    let working_directory = std::env::current_dir().unwrap_or_default();
    let mut latest: (String, Option<Plan>) = (String::new(), None);
    serve_if_embedded(Box::new(move |protocol, scenario, seed, simulate| {
        if latest.0 != scenario {
            latest = (scenario.to_string(), parse(protocol, scenario, &working_directory));
        }
        if let Some(plan) = &latest.1 {
            with_launched_job(plan, seed, simulate);
        }
    }));
}

fn parse(protocol: &'static Protocol, scenario: &str, folder: &Path) -> Option<Plan> {
    let source = Source { name: "scenario.json".to_string(), bytes: scenario.as_bytes() };
    parse_with(&Registry::default().replacing(protocol), &source, &[], &files_of_report_in(&source, folder)).ok()
}
