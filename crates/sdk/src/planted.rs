//! Example runs that expose each planted mistake (a protocol variant with a deliberate bug). `scenarios/planted.tsv` lists a
//! built-in scenario and a seed for each mistake, and a test runs them all.

use crate::command_line::program;
use crate::library;

pub(crate) struct ExampleRun {
    pub(crate) scenario: &'static str,
    pub(crate) seed: &'static str,
    /// The flags that select the variant and the seed, plus the protocol if it is not the scenario's default.
    flags: String,
}

impl ExampleRun {
    /// Formats the command line, indented, and split over two lines if it exceeds 80 columns.
    pub(crate) fn command(&self) -> String {
        let (run, flags) = (format!("  {} run {}", program(), self.scenario), &self.flags);
        let separator = if run.len() + 1 + flags.len() <= 80 { " " } else { " \\\n      " };
        format!("{run}{separator}{flags}\n")
    }
}

/// Looks up the run that exposes this variant of the protocol.
pub(crate) fn example(protocol: &str, variant: &str) -> Option<ExampleRun> {
    // Columns: protocol, variant, scenario, seed, and whether the scenario runs this protocol by default.
    library::text("planted.tsv")?.lines().skip(1).find_map(|line| {
        let [protocol_name, name, scenario, seed, is_default] = line.split('\t').collect::<Vec<_>>()[..] else { return None };
        (protocol_name == protocol && name == variant).then(|| {
            let protocol = if is_default == "yes" { String::new() } else { format!("--set protocol={protocol} ") };
            ExampleRun { scenario, seed, flags: format!("{protocol}--set variant={variant} --seed {seed}") }
        })
    })
}
