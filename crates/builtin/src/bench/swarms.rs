//! Measures the built-in swarms as `run --seeds` runs them: with random faults, disks, clients and all checks, on one core.

use super::table::{Column, append_table, number, text};
use super::{built_in_plan, timed};
use quorate_engine::Wire;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, Verify, run_seed_with_detail};
use serde_json::{Value, json};

/// The same seeds for every swarm and on every machine, so that digests can be compared.
const SEED_COUNT: u64 = 50;

struct Swarm {
    name: &'static str,
    family: &'static str,
    seconds_per_seed: f64,
    events_per_second: f64,
    digest: u64,
}

/// With `quick`, one seed of the first swarm in each folder.
pub(super) fn measure(quick: bool) -> Result<Value, String> {
    let mut files: Vec<&str> = crate::BUNDLE
        .files
        .iter()
        .map(|(name, _)| *name)
        .filter(|name| name.ends_with("swarm.toml") && !name.starts_with("classic/"))
        .collect();
    files.dedup_by(|one, other| quick && one.split('/').next() == other.split('/').next());
    let seed_count = if quick { 1 } else { SEED_COUNT };
    let swarms = files.into_iter().map(|file| measure_swarm(file, seed_count)).collect::<Result<Vec<_>, _>>()?;
    let families = crate::BUNDLE.families.iter().filter_map(|family| {
        let members: Vec<&Swarm> = swarms.iter().filter(|swarm| swarm.family == family.name).collect();
        (!members.is_empty()).then(|| summarise(family.name, &members))
    });
    Ok(json!({
        "seeds": seed_count,
        "all": summarise("all", &swarms.iter().collect::<Vec<_>>()),
        "families": families.collect::<Vec<_>>(),
        "scenarios": swarms.iter().map(|swarm| summarise(swarm.name, &[swarm])).collect::<Vec<_>>(),
    }))
}

fn measure_swarm(file: &'static str, seed_count: u64) -> Result<Swarm, String> {
    let plan = built_in_plan(file, &[])?;
    let (mut events, mut digest) = (0, 0);
    let (result, spent) = timed(|| {
        (1..=seed_count).try_for_each(|seed| {
            let run = run_seed_with_detail(&plan, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All);
            let run = run.map_err(|failure| format!("{file}, seed {seed}: {failure}"))?;
            events += run.outcome.events;
            digest = (digest, run.row().digest.0 as u64).wire_digest();
            Ok::<(), String>(())
        })
    });
    result.map(|()| Swarm {
        name: file.trim_end_matches(".toml"),
        family: plan.protocol.family,
        seconds_per_seed: spent.as_secs_f64() / seed_count as f64,
        events_per_second: events as f64 / spent.as_secs_f64(),
        digest,
    })
}

/// The geometric means, so that each swarm has the same weight. A single node may have no events, and is then left out of their mean.
fn summarise(name: &str, swarms: &[&Swarm]) -> Value {
    let mean = |value: fn(&Swarm) -> f64| {
        let logarithms: Vec<f64> = swarms.iter().map(|swarm| value(swarm)).filter(|value| *value > 0.0).map(libm::log).collect();
        if logarithms.is_empty() { 0.0 } else { libm::exp(logarithms.iter().sum::<f64>() / logarithms.len() as f64) }
    };
    let slowest = swarms.iter().max_by(|one, other| one.seconds_per_seed.total_cmp(&other.seconds_per_seed));
    json!({
        "name": name,
        "swarms": swarms.len(),
        "seconds_per_seed": mean(|swarm| swarm.seconds_per_seed),
        "events_per_second": mean(|swarm| swarm.events_per_second).round(),
        "slowest": slowest.map(|swarm| swarm.name),
        "digest": format!("{:016x}", swarms.iter().map(|swarm| swarm.digest).collect::<Vec<_>>().wire_digest()),
    })
}

const COLUMNS: [Column<'_>; 6] = [
    ("family", 12, |row| text(&row["name"])),
    ("swarms", 7, |row| number(&row["swarms"], 1.0, 0)),
    ("ms/seed", 9, |row| number(&row["seconds_per_seed"], 1e-3, 2)),
    ("M events/s", 12, |row| number(&row["events_per_second"], 1e6, 2)),
    ("digest", 18, |row| text(&row["digest"])),
    ("  slowest", 0, |row| format!("  {}", text(&row["slowest"]))),
];

pub(super) fn append_text(output: &mut String, report: &Value) {
    let families = report["families"].as_array().into_iter().flatten();
    append_table(output, &COLUMNS, &families.chain([&report["all"]]).cloned().collect::<Vec<_>>());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_swarm_without_events_does_not_erase_the_mean() {
        let swarms = [0.0, 4.0, 9.0].map(|events_per_second| Swarm {
            name: "",
            family: "",
            seconds_per_seed: 1.0,
            events_per_second,
            digest: 0,
        });
        assert_eq!(summarise("all", &swarms.each_ref())["events_per_second"], 6.0);
    }
}
