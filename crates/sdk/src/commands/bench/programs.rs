//! `quorate bench programs`: how fast real programs run in simulated time, and how much of that time is their own.

use crate::built_in::library;
use crate::built_in::starters::{self, PYTHON_NODE, SCENARIO_FILE};
use crate::built_in::version::with_commit;
use crate::flags::{BenchFlags, challenge_test};
use crate::loading::program_test::scenario_text;
use crate::loading::unpack::unpack_files;
use crate::loading::{Generated, Loader, Permission, ScenarioInput, programs};
use crate::resources::processor::ProcessorTime;
use crate::terminal::{CliError, Format, PathText, Status, append_lines, print, print_json};
use quorate_engine::time::SECOND;
use quorate_harness::options::OptionValue;
use quorate_program::{INSTALL, check_supervisor, stop_count};
use quorate_run::run::simulate;
use quorate_scenario::escape::one_line;
use quorate_scenario::plan::Plan;
use serde::Serialize;
use serde_json::json;
use std::path::Path;

pub(super) const NAME: &str = "programs";

/// The challenges that the node of `quorate new --language python` passes.
const CHALLENGES: [&str; 4] = ["3a", "3b", "3c", "3e"];
/// These cover Python, Go, Java and Erlang.
const DEFAULT_SUBJECTS: &[&str] = &["3e", "etcd", "nats", "zookeeper", "rabbitmq"];
const QUICK_SUBJECTS: &[&str] = &["3a"];
const TITLES: [&str; 6] = ["simulated s", "processor s", "speed", "stops", "own share", "digest"];
const WIDTHS: [usize; 6] = [11, 12, 7, 9, 10, 17];
const LEGEND: &str = "\nspeed      simulated seconds per processor second; - if the run is too short
stops      how often a thread stopped for the supervisor
own share  the time in the programs' own code, which no supervisor can save
This says nothing about checks and expectations; for those, run the scenario.\n";
/// The kernel counts processor time in hundredths of a second, so a shorter time gives no ratios.
const PROCESSOR_SECONDS_MIN: f64 = 0.1;

#[derive(Serialize)]
struct Measurement {
    seed: u64,
    simulated_seconds: f64,
    processor_seconds: f64,
    speed: Option<f64>,
    stops: u64,
    own_share: Option<f64>,
    digest: String,
}

enum Row {
    Measured(Measurement),
    /// Says what to install.
    Missing(String),
    /// The run has ended early, or has spent its time at the compute limit.
    Broken(String),
}

/// Text is printed as each run ends.
pub(super) fn measure_all(loader: &Loader, flags: &BenchFlags) -> Result<Status, CliError> {
    if loader.permission == Permission::Missing {
        return Err(CliError::Input("this benchmark starts programs and servers; pass --allow-programs".to_string()));
    }
    check_supervisor().map_err(|reason| CliError::Input(format!("{reason}, so programs cannot run in simulated time")))?;
    let subjects: Vec<&str> = match (flags.subjects.is_empty(), flags.quick) {
        (true, true) => QUICK_SUBJECTS.to_vec(),
        (true, false) => DEFAULT_SUBJECTS.to_vec(),
        (false, _) => flags.subjects.iter().map(String::as_str).collect(),
    };
    let width = subjects.iter().map(|subject| one_line(subject).chars().count()).fold(NAME.len(), usize::max);
    let line = |name: &str, cells: [String; 6]| {
        let cells: String = cells.iter().zip(WIDTHS).map(|(cell, width)| format!(" {cell:>width$}")).collect();
        format!("{:width$}{cells}\n", one_line(name))
    };
    let (mut rows, mut head, mut status) = (Vec::new(), line(NAME, TITLES.map(String::from)), Status::Held);
    for subject in subjects {
        let (row, mut text) = (measure_subject(loader, subject)?, std::mem::take(&mut head));
        let (measurement, problem) = match &row {
            Row::Measured(measurement) => (Some(measurement), None),
            Row::Missing(problem) | Row::Broken(problem) => (None, Some(problem)),
        };
        text +=
            &measurement.map_or_else(|| format!("{:width$} not measured\n", one_line(subject)), |run| line(subject, run.cells()));
        problem.into_iter().for_each(|problem| append_lines(&mut text, 2, problem));
        if flags.format == Format::Text {
            print(&text)?;
        }
        // Few machines have all servers of the default list.
        if matches!(row, Row::Broken(_)) || problem.is_some() && !flags.subjects.is_empty() {
            status = Status::InvalidInput;
        }
        rows.push(json!({ "name": subject, "problem": problem, "run": measurement }));
    }
    match flags.format {
        Format::Text => print(LEGEND)?,
        Format::Json => print_json(&with_commit(json!({ "quorate": env!("CARGO_PKG_VERSION"), NAME: rows })))?,
    }
    Ok(status)
}

fn measure_subject(loader: &Loader, subject: &str) -> Result<Row, CliError> {
    if CHALLENGES.contains(&subject) {
        let folder = unpack_files("node", &[("node.py", PYTHON_NODE)], "NAME --language python")?;
        let (test, words) = challenge_test(subject, &["python3", "node.py"]);
        let sets = [
            format!("protocol.program.folder={}", json!(folder.to_string_lossy())),
            r#"protocol.program.install=["Python 3, as python3"]"#.to_string(),
        ];
        let generated = Generated { text: &scenario_text(&test, None)?.0, words: &words };
        return measure(ScenarioInput {
            loader,
            path: Path::new(subject),
            sets: &sets,
            texts: None,
            generated: Some(&generated),
        });
    }
    let (path, sets) = match starters::files(subject) {
        Some(files) => {
            (unpack_files(subject, files, &format!("NAME --server {subject}"))?.join(SCENARIO_FILE), fixed_settings(subject))
        }
        None if !subject.contains(['/', '.']) && !Path::new(subject).exists() => {
            let names: Vec<&str> = CHALLENGES.into_iter().chain(starters::servers()).collect();
            return Err(CliError::Input(format!(
                "there is no {subject:?}; name a scenario's file, or one of {}",
                names.join(", ")
            )));
        }
        None => (library::resolve(subject.into()), Vec::new()),
    };
    measure(ScenarioInput::new(loader, &path, &sets))
}

/// A starter follows the latest defaults, but its benchmark must be comparable between versions.
fn fixed_settings(server: &str) -> Vec<String> {
    let own: &[&str] = match server {
        "nats" => &["duration=24s", "workload.reads.at=22s", "nemesis.quiet=17s"],
        _ => &[],
    };
    own.iter().map(ToString::to_string).collect()
}

fn measure(scenario: ScenarioInput<'_>) -> Result<Row, CliError> {
    let plan = scenario.load()?;
    if !plan.protocol.starts_programs {
        return Err(CliError::Input(format!("{} starts no program; time it with run --seeds", scenario.path.to_text())));
    }
    programs::require_repetition(&plan, "this benchmark")?;
    let (plan, seed) = (plan.for_seed(plan.seed), plan.seed);
    // A first run fills the cache of `setup`, for which later seeds do not pay.
    let warmed = if has_setup(&plan) { simulate(&plan, seed).map(drop) } else { Ok(()) };
    let (start, earlier_stops) = (ProcessorTime::now()?, stop_count());
    let outcome = match warmed.and_then(|()| simulate(&plan, seed)) {
        Ok(outcome) => outcome,
        Err(failure) if failure.path.strip_prefix("protocol.program.") == Some(INSTALL) => {
            return Ok(Row::Missing(failure.message));
        }
        Err(failure) => return Err(scenario.run_error(seed, &failure)),
    };
    if let Some(violation) = outcome.violations.first() {
        let command = scenario.command_words("run", seed).join(" ");
        return Ok(Row::Broken(format!("the run violates {} and ends early; see\n{command}", violation.broken.property)));
    }
    let (used, simulated_seconds) = (start.elapsed()?, outcome.ended.0 as f64 / SECOND as f64);
    let per_second = |seconds: f64| (used.seconds() >= PROCESSOR_SECONDS_MIN).then(|| seconds / used.seconds());
    Ok(Row::Measured(Measurement {
        seed,
        simulated_seconds,
        processor_seconds: used.seconds(),
        speed: per_second(simulated_seconds),
        stops: stop_count() - earlier_stops,
        own_share: per_second(used.seconds_in_programs()),
        digest: outcome.digest.to_string(),
    }))
}

fn has_setup(plan: &Plan) -> bool {
    let mut options = plan.options.iter();
    options.any(|(path, value)| {
        path.rsplit('.').next() == Some("setup") && matches!(value, OptionValue::Words(words) if !words.is_empty())
    })
}

impl Measurement {
    /// The texts under [`TITLES`].
    fn cells(&self) -> [String; 6] {
        [
            format!("{:.1}", self.simulated_seconds),
            format!("{:.2}", self.processor_seconds),
            self.speed.map_or("-".to_string(), |speed| format!("{speed:.2}")),
            self.stops.to_string(),
            self.own_share.map_or("-".to_string(), |share| format!("{:.0} %", 100.0 * share)),
            self.digest.chars().take(16).collect(),
        ]
    }
}
