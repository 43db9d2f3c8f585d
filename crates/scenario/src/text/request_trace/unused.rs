//! Warns about the rows and columns of traces that have no effect in a plan.

use crate::plan::Plan;
use crate::text::other_protocol::counts_values;
use crate::text::spanned_value::SpannedValue;
use quorate_engine::setup::{KindService, Population};
use quorate_engine::time::format_duration;
use quorate_engine::workload::RequestTrace;

/// Also removes the sizes that the protocol cannot count, so that they change nothing.
pub(in crate::text) fn warn_of_unused_data(plan: &mut Plan, workload: &SpannedValue<'_>) {
    let entries = workload.list_at("clients");
    for index in 0..plan.populations.len() {
        let population = &plan.populations[index].population;
        // The population of `workload.trace` follows those of the entries.
        let written = entries.get(index).unwrap_or(workload).get("trace");
        let (Some(trace), Some(written)) = (plan.request_trace(population), written) else { continue };
        if let Some(message) = late_rows(plan, population, trace) {
            written.warn(&message);
        }
        if !trace.service_times.is_empty() && !uses_service_times(plan) {
            let advice = "add hosts.service = \"0s\", or write service-time = false";
            written.warn(&format!("the service times have no effect, because no host queues requests; {advice}"));
        }
        if trace.sizes.is_empty() {
            continue;
        }
        if !counts_values(plan) {
            let reason = format!("{} with these options carries no values that can have a size", plan.protocol.name);
            written.warn(&format!("the sizes have no effect, because {reason}; write size = false"));
            let without_sizes = RequestTrace { sizes: Vec::new(), mean_size: None, ..trace.clone() };
            plan.set_request_trace(index, without_sizes);
        } else if population.mix.updates | population.mix.cas == 0 {
            written.warn("the sizes have no effect, because only written values have one, and no row writes; write size = false");
        }
    }
}

/// An `until` or a limit of operations is a request to leave rows out, whereas the end of the run may be an oversight.
fn late_rows(plan: &Plan, population: &Population, trace: &RequestTrace) -> Option<String> {
    let count = trace.row_count as usize;
    let late_count = count - trace.rows_within(population.until.since(population.from));
    let last = population.from.0.saturating_add(trace.offset(count - 1)?);
    (late_count > 0 && population.until.0 == plan.duration && population.operations.is_none()).then(|| {
        format!(
            "the run ends before {late_count} of the {count} rows, of which the last is due at {}; raise duration or speed, or check time-unit",
            format_duration(last)
        )
    })
}

fn uses_service_times(plan: &Plan) -> bool {
    let bypasses = |exception: &KindService| exception.kind == KindService::CLIENT_REQUEST && exception.service.is_none();
    let mut queueing_hosts = plan.hosts.iter().filter(|hosts| hosts.service.is_some());
    queueing_hosts.any(|hosts| !hosts.services_by_kind.iter().any(bypasses)) || plan.protocol.uses_recorded_service_times
}
