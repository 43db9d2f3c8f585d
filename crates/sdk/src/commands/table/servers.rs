//! `quorate table servers`: runs the museum of servers. Unlike other tables, it starts programs and shows processor time, so `--all`
//! leaves it out.

use crate::built_in::museum::{self, Entry};
use crate::built_in::version::with_commit;
use crate::flags::{TableFlags, TableFormat};
use crate::loading::subject::reject_flags;
use crate::loading::{Loader, Permission};
use crate::resources::parallel::thread_pool;
use crate::running::museum::{Budget, Measurement, Tally, measure};
use crate::terminal::{CliError, Status, append_lines, append_rows, append_wrapped, print, print_json};
use quorate_check::wording::pluralize;
use quorate_scenario::escape::{csv, markdown};
use serde_json::{Value, json};
use std::path::Path;

const FULL: Budget = Budget { seeds: 50, processor_seconds: 900.0 };
const QUICK: Budget = Budget { seeds: 3, processor_seconds: 60.0 };

const LABELS: [&str; 4] = ["fails with", "found", "holds with", "control"];
/// Each is a field of a row in JSON, with `/` before a nested one.
const CSV_FIELDS: [&str; 13] = [
    "name",
    "finding",
    "fails_with",
    "holds_with",
    "missing",
    "search/found_in_seed",
    "search/seeds",
    "search/failed",
    "search/processor_seconds",
    "control/seeds",
    "control/failed",
    "control/undecided",
    "control/processor_seconds",
];

/// All formats but JSON are printed as each entry ends.
pub(super) fn run_entries(loader: &Loader, entries: &[Entry], flags: &TableFlags) -> Result<Status, CliError> {
    let idle_flags = [("--cell", flags.cell.is_some()), ("--plot", flags.plot.is_some())];
    reject_flags(Path::new(museum::NAME), "this table has neither cells nor a figure", &idle_flags)?;
    let mut head = String::new();
    match flags.format {
        TableFormat::Text => append_wrapped(&mut head, &format!("{}: ", museum::NAME), museum::SUMMARY),
        TableFormat::Md => head = format!("| entry | finding | {} |\n|---|---|---|---|---|---|\n", LABELS.join(" | ")),
        TableFormat::Csv => head = CSV_FIELDS.join(",").replace('/', "_") + "\n",
        TableFormat::Json => {}
        TableFormat::Latex => {
            return Err(CliError::Input("--format: this table is written as text, md, csv or json".to_string()));
        }
    }
    if loader.permission == Permission::Missing {
        return Err(CliError::Input("this table starts the servers that are installed; pass --allow-programs".to_string()));
    }
    let budget = if flags.quick { QUICK } else { FULL };
    let (budget, pool) = (Budget { seeds: flags.seeds.map_or(budget.seeds, u64::from), ..budget }, thread_pool(flags.threads)?);
    print(&head)?;
    let mut rows = Vec::new();
    for entry in entries {
        let measurement = measure(loader, entry, &flags.set, budget, &pool)?;
        match flags.format {
            TableFormat::Text => print(&text_row(entry, &measurement))?,
            TableFormat::Md => print(&markdown_row(entry, &measurement))?,
            TableFormat::Csv => print(&csv_row(&json_row(entry, &measurement)))?,
            TableFormat::Json | TableFormat::Latex => rows.push(json_row(entry, &measurement)),
        }
    }
    if flags.format == TableFormat::Json {
        let version = env!("CARGO_PKG_VERSION");
        print_json(&with_commit(json!({ "quorate": version, "table": museum::NAME, "summary": museum::SUMMARY, "rows": rows })))?;
    }
    Ok(Status::Held)
}

fn text_row(entry: &Entry, measurement: &Measurement) -> String {
    let mut text = format!("\n{}\n", entry.argument());
    append_wrapped(&mut text, "  ", &entry.finding);
    let rows: Vec<_> = LABELS.into_iter().zip(cells(entry, measurement)).filter(|(_, cell)| !cell.is_empty()).collect();
    append_rows(&mut text, 2, &rows);
    if let Measurement::Missing(advice) = measurement {
        append_lines(&mut text, 2, advice);
    }
    text
}

fn markdown_row(entry: &Entry, measurement: &Measurement) -> String {
    let mut cells = cells(entry, measurement);
    if let Measurement::Missing(_) = measurement {
        cells[1] += &format!("; it needs {}", entry.install().join("; "));
    }
    format!("| `{}` | {} | {} |\n", entry.argument(), markdown(&entry.finding), cells.map(|cell| markdown(&cell)).join(" | "))
}

/// The texts under [`LABELS`].
fn cells(entry: &Entry, measurement: &Measurement) -> [String; 4] {
    let (found, control) = match measurement {
        Measurement::Missing(_) => ("not run".to_string(), String::new()),
        Measurement::Ran { search, control: Some(control) } => (describe_search(search), describe_control(control)),
        Measurement::Ran { search, control: None } => {
            (describe_search(search), entry.holds_with.as_ref().map_or("", |_| "not run: it needs another version").to_string())
        }
    };
    [entry.fails_with.clone(), found, entry.holds_with.clone().unwrap_or("no control is known".to_string()), control]
}

fn describe_search(search: &Tally) -> String {
    let result = match search.found_in_seed {
        Some(seed) => format!("in seed {seed}, after {}", describe_effort(search)),
        None => format!("not in {}", describe_effort(search)),
    };
    let other_count = search.failed.saturating_sub(u64::from(search.found_in_seed.is_some()));
    let first_other = search.first_failed_seed.filter(|_| other_count > 0);
    let others = first_other.map(|seed| format!("; {other_count} failed another check, first seed {seed}"));
    result + &others.unwrap_or_default() + &describe_undecided(search)
}

fn describe_control(control: &Tally) -> String {
    let first = control.first_failed_seed.map(|seed| format!(", first in seed {seed}")).unwrap_or_default();
    format!("{} in {}{first}{}", pluralize(control.failed, "false alarm"), describe_effort(control), describe_undecided(control))
}

fn describe_effort(tally: &Tally) -> String {
    format!("{} and {:.1} processor seconds", pluralize(tally.seeds, "seed"), tally.processor_seconds)
}

fn describe_undecided(tally: &Tally) -> String {
    if tally.undecided == 0 { String::new() } else { format!("; {} undecided", tally.undecided) }
}

fn json_row(entry: &Entry, measurement: &Measurement) -> Value {
    let (missing, search, control) = match measurement {
        Measurement::Missing(advice) => (Some(advice), None, None),
        Measurement::Ran { search, control } => (None, Some(search), control.as_ref()),
    };
    json!({
        "name": entry.argument(),
        "finding": entry.finding,
        "fails_with": entry.fails_with,
        "holds_with": entry.holds_with,
        "missing": missing,
        "search": search,
        "control": control,
    })
}

fn csv_row(row: &Value) -> String {
    let field = |path: &str| match row.pointer(&format!("/{path}")) {
        Some(Value::String(text)) => csv(text),
        Some(Value::Number(number)) => number.to_string(),
        _ => String::new(),
    };
    CSV_FIELDS.map(field).join(",") + "\n"
}
