//! Reads a whole scenario, with its draws, and warns of what it sets in vain. Users find these functions in [`crate::text`].

mod copy;
mod idle_options;
mod paths;
mod unused;

pub use copy::copy_for_cell;
pub use copy::{with_defaults, with_paths};
pub use idle_options::{BUILT_IN_PREFIX, idle_options, risky_options};
pub use paths::{PathEdit, References, references, varied_texts, with_edits};
pub use unused::unused_settings;

use crate::draw::add_draws;
use crate::escape::one_line;
use crate::expect::{Claim, Comparison, Expectation, Statistic, Subject};
use crate::metrics::Kind;
use crate::plan::Plan;
use crate::text::{self, Errors, Files, Override, Source, line_of, own_requests};
use quorate_harness::registry::Registry;

/// Parses a scenario for a protocol in `registry` and applies the overrides. `files` must hold the contents of the files that
/// `required_files` listed.
///
/// # Errors
/// Returns all problems of the first step that fails. The steps are syntax, overrides, keys, parameters and values.
pub fn parse_with(registry: &Registry, source: &Source<'_>, overrides: &[Override], files: &Files) -> Result<Plan, Errors> {
    parse_with_warnings(registry, source, overrides, files).map(|(plan, _)| plan)
}

/// Like [`parse_with`], but also returns one line for each warning about an included file: an ambiguous number, or data that was
/// skipped.
///
/// # Errors
/// Fails in the same cases as [`parse_with`].
pub fn parse_with_warnings(
    registry: &Registry,
    source: &Source<'_>,
    overrides: &[Override],
    files: &Files,
) -> Result<(Plan, Vec<String>), Errors> {
    text::parse_scenario(registry, source, overrides, files, &add_draws)
}

/// Warns about expectations that can never fail, nodes without any link, risky options, and settings without effect. Each warning
/// is one line.
pub fn warnings(plan: &Plan, source: &Source<'_>, overrides: &[Override]) -> Vec<String> {
    let warning = |section: &str, key: &str, message: String| {
        let line = line_of(source, overrides, section, key).map_or(String::new(), |line| format!(":{line}"));
        format!("{}{line}: warning: {section}.{}: {message}", source.name, one_line(key))
    };
    let expectations = plan.expectations.iter();
    let never_failing = expectations.filter_map(|expectation| {
        Some(warning(
            "expect",
            &expectation.name,
            expectation
                .never_fails()
                .or_else(|| unmeasured_convergence(plan, expectation))
                .or_else(|| unseen_losses(plan, expectation))
                .or_else(|| extreme_of_means(plan, expectation))?,
        ))
    });
    let unlinked = plan.network.unlinked_warning(plan.nodes).map(|message| warning("network", "topology", message));
    let times_no_write = !plan.protocol.records && plan.disks.iter().any(|disks| disks.sync.is_some());
    let unused_disks = times_no_write
        .then(|| warning("disks", "sync", format!("this has no effect, because {} writes nothing to disk", plan.protocol.name)));
    let idle = idle_options(plan, source, overrides).into_iter().map(|(_, warning)| warning);
    let risky = risky_options(plan, source, overrides);
    let no_draws = plan.draws.as_deref().filter(|draws| draws.names().next().is_none());
    let no_draws =
        no_draws.map(|_| format!("{}: warning: draw: this has no effect, because no key is left to draw", source.name));
    never_failing
        .chain(no_draws)
        .chain(unlinked)
        .chain(unused_disks)
        .chain(idle)
        .chain(risky)
        .chain(unused_settings(plan, source, overrides, &[]))
        .collect()
}

fn unseen_losses(plan: &Plan, expectation: &Expectation) -> Option<String> {
    let counts_losses = expectation.claim.inputs().iter().any(|metric| *metric.name == *"updates.lost");
    (counts_losses && plan.protocol.hides_updates)
        .then(|| "the class does not say which updates a node holds; give it a method applied_requests".to_string())
}

/// Warns of `max(own.wait)` or `p99(own.wait)` in a user's protocol, which bound the runs' means and not single values.
fn extreme_of_means(plan: &Plan, expectation: &Expectation) -> Option<String> {
    let Claim::Compare(Comparison { subject: Subject::Statistic(statistic, metric), .. }) = &expectation.claim else {
        return None;
    };
    let is_extreme =
        matches!(statistic, Statistic::Max) || matches!(statistic, Statistic::Quantile(quantile) if quantile.to_f64() > 0.5);
    let (name, has) = (&metric.name, |name: String| plan.protocol.metrics.iter().any(|metric| metric.name == name));
    let is_observed = plan.checksum_of_class().is_some() && has(format!("{name}_max")) && has(format!("{name}_count"));
    (is_extreme && is_observed)
        .then(|| format!("{name} is the mean of a run; to bound single values, write {name}_max or {name}_p99"))
}

pub const LATE_READS: &str = "one late read cannot measure a program's convergence; set probe = true in [protocol.program]";

/// Warns of a bound on the rounds of a class without any, or on the convergence of a program whose nodes are not read repeatedly.
fn unmeasured_convergence(plan: &Plan, expectation: &Expectation) -> Option<String> {
    let counts_rounds = expectation.claim.inputs().iter().any(|metric| *metric.name == *"convergence.rounds");
    if counts_rounds && plan.checksum_of_class().is_some() && plan.options.get("interval").is_none() {
        return Some("the class has no rounds; give it an option interval = duration(…), or bound convergence.time".to_string());
    }
    if counts_rounds && plan.protocol.is_opaque {
        return Some("a program's rounds are unknown; bound convergence.time".to_string());
    }
    let is_convergence = expectation.claim.inputs().iter().any(|metric| metric.meaning.kind == Kind::Convergence);
    let is_own =
        plan.protocol.options_define_test && plan.options.choice(quorate_harness::hosted::WORKLOAD) == own_requests::OWN_WORKLOAD;
    if is_own && is_convergence && !plan.has_probes() {
        return Some("nothing says on what the nodes must agree; add converges = \"FIELD\" to the table of a read".to_string());
    }
    (plan.protocol.is_opaque && is_convergence && !plan.has_repeated_reads()).then(|| LATE_READS.to_string())
}
