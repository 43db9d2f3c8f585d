//! `quorate bench python`: how fast a class in Python runs, and in which kind of worker.

use crate::built_in::library;
use crate::built_in::version::with_commit;
use crate::flags::BenchFlags;
use crate::loading::{Loader, ScenarioInput};
use crate::terminal::{CliError, PathText, Status, append_lines, print_as};
use quorate_python::embedded::usage_of;
use quorate_python::worker::round_trip_count;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, Verify, run_seed_with_detail};
use quorate_scenario::escape::one_line;
use serde::Serialize;
use serde_json::json;
use std::time::Instant;

pub(super) const NAME: &str = "python";

const DEFAULT_SEED_COUNT: u64 = 10;

#[derive(Serialize)]
struct Measurement {
    seeds: u64,
    /// The seeds that ran in an embedded worker.
    embedded_seeds: u64,
    /// Why others did not.
    obstacle: Option<String>,
    events: u64,
    round_trips: u64,
    seconds: f64,
}

pub(super) fn measure_class(loader: &Loader, flags: &BenchFlags) -> Result<Status, CliError> {
    let [subject] = &flags.subjects[..] else {
        return Err(CliError::Input("name one scenario with a class, as in bench python test.toml --allow-programs".to_string()));
    };
    let path = library::resolve(subject.into());
    let seeds = flags.runs.unwrap_or(if flags.quick { 1 } else { DEFAULT_SEED_COUNT });
    let measurement = measure(ScenarioInput::new(loader, &path, &[]), seeds)?;
    let document = || with_commit(json!({ "quorate": env!("CARGO_PKG_VERSION"), NAME: measurement }));
    print_as(flags.format, || measurement.to_text(), document)
}

fn measure(scenario: ScenarioInput<'_>, seeds: u64) -> Result<Measurement, CliError> {
    let plan = scenario.load()?;
    let no_class = || CliError::Input(format!("{} runs no class in Python; time it with run --seeds", scenario.path.to_text()));
    let usage = || usage_of(plan.protocol.0).ok_or_else(no_class);
    let (start, earlier_round_trips) = (Instant::now(), round_trip_count());
    let (mut events, mut embedded_seeds) = (0, 0);
    for seed in (0..seeds).map(|index| plan.seed.wrapping_add(index)) {
        let earlier_runs = usage()?.run_count;
        let report = run_seed_with_detail(&plan, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All);
        events += report.map_err(|failure| scenario.run_error(seed, &failure))?.outcome.events;
        embedded_seeds += u64::from(usage()?.run_count > earlier_runs);
    }
    Ok(Measurement {
        seeds,
        embedded_seeds,
        obstacle: usage()?.obstacle,
        events,
        round_trips: round_trip_count() - earlier_round_trips,
        seconds: start.elapsed().as_secs_f64(),
    })
}

impl Measurement {
    fn to_text(&self) -> String {
        let Measurement { seeds, embedded_seeds, events, round_trips, seconds, .. } = *self;
        let mut text = format!("events       {events} in {seconds:.2} s, or {:.0} per second\n", events as f64 / seconds);
        text += &format!("round trips  {round_trips} between processes\n");
        text += &format!("seeds        {embedded_seeds} in an embedded worker, {} in an ordinary one\n", seeds - embedded_seeds);
        if let Some(obstacle) = &self.obstacle {
            append_lines(&mut text, 13, &one_line(obstacle));
        }
        text
    }
}
