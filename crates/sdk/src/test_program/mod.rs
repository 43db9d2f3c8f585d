//! `quorate test`: writes its flags as a scenario of the protocol `program`, and runs that as `quorate run` would.

mod challenges;
mod scenario;

use crate::command_line::program;
use crate::flags::{ProgramTest, RunFlags, TestFlags};
use crate::output::{CliError, Status, print};
use crate::run::run_scenario;
use crate::scenario_file::{self, warn_once};
pub(crate) use challenges::challenge_names;
use quorate_harness::registry::Registry;
use quorate_lab::text::with_defaults;
use quorate_program::{Logging, locate, log_to_stderr};
use std::path::Path;
use std::sync::OnceLock;

/// Stands for the file of the scenario, in messages too.
const PATH: &str = "<quorate test --show>";

/// The scenario of this process, and the flags that produce it.
struct Generated {
    text: String,
    words: Vec<String>,
}

static GENERATED: OnceLock<Generated> = OnceLock::new();

fn generated(path: &Path) -> Option<&'static Generated> {
    GENERATED.get().filter(|_| path == Path::new(PATH))
}

/// The text of the scenario, if `path` stands for that of `quorate test`.
pub(crate) fn scenario_at(path: &Path) -> Option<&'static str> {
    generated(path).map(|generated| generated.text.as_str())
}

/// The first words of a command that applies `subcommand` to the scenario, if `path` stands for that of `quorate test`.
pub(crate) fn command_start(subcommand: &str, path: &Path) -> Option<Vec<String>> {
    let mut words = [&[format!("{} test", program())], &generated(path)?.words[..]].concat();
    if subcommand != "run" {
        words.extend(["--show".to_string(), format!("| {} {subcommand} -", program()), "--allow-programs".to_string()]);
    }
    Some(words)
}

/// Puts the names of `--nodes-file` before those of `--nodes`, as Jepsen does.
fn with_listed_nodes(test: &ProgramTest) -> Result<ProgramTest, CliError> {
    let Some(path) = &test.nodes_file else { return Ok(test.clone()) };
    let bytes = scenario_file::read(path)?;
    let text = String::from_utf8_lossy(&bytes);
    let listed = text.lines().map(str::trim).filter(|name| !name.is_empty()).map(String::from);
    let nodes: Vec<String> = listed.chain(test.nodes.iter().cloned()).collect();
    if nodes.is_empty() {
        return Err(CliError::Input(format!("--nodes-file: {} is empty; write one name of a node per line", path.display())));
    }
    Ok(ProgramTest { nodes, ..test.clone() })
}

pub(crate) fn test_program(registry: &Registry, flags: &TestFlags) -> Result<Status, CliError> {
    let (text, mut warnings) = scenario::scenario_text(&with_listed_nodes(&flags.test)?, flags.seed.filter(|_| flags.show));
    warnings.extend(flags.ignored.warnings());
    warn_once(&warnings);
    let text = &GENERATED.get_or_init(|| Generated { text, words: flags.words.clone() }).text;
    let sets = &flags.test.set;
    if flags.show {
        let (plan, texts) = scenario_file::load_with_texts(registry, Path::new(PATH), sets)?;
        let changed = || with_defaults(&plan, &texts.source(), &scenario_file::overrides(sets).ok()?).ok();
        return print(&if sets.is_empty() { text.clone() } else { changed().expect("the scenario was parsed above") })
            .map(|()| Status::Held);
    }
    locate(&flags.test.bin, Path::new("")).map_err(|reason| CliError::Input(format!("--bin: {reason}")))?;
    let selection =
        [(flags.log_stderr, Logging::Errors), (flags.log_net_send, Logging::Sends), (flags.log_net_recv, Logging::Receipts)];
    log_to_stderr(&selection.into_iter().filter_map(|(is_set, logging)| is_set.then_some(logging)).collect::<Vec<_>>());
    let run = RunFlags {
        seed: flags.seed,
        seeds: flags.seeds,
        fail_fast: flags.fail_fast,
        set: sets.clone(),
        out: flags.out.clone(),
        junit: flags.junit.clone(),
        threads: flags.threads,
        twice: flags.twice,
        ..RunFlags::of_file(PATH.into(), flags.full, flags.format)
    };
    run_scenario(registry, &run)
}
