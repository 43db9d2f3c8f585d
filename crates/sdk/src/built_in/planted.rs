//! Example runs that expose each planted mistake (a protocol variant with a deliberate bug). Each family's `planted.tsv` lists
//! a built-in scenario and a seed for each mistake, and a test runs them all.

use crate::terminal::{continuation, program};

pub(crate) struct ExampleRun {
    pub(crate) scenario: &'static str,
    pub(crate) seed: u64,
    /// The flags that select the variant and the seed, plus the protocol if it is not the scenario's default.
    flags: String,
}

impl ExampleRun {
    /// Formats the command line, indented, and split over two lines if it exceeds 80 columns.
    pub(crate) fn command(&self) -> String {
        let (run, flags) = (format!("  {} run {}", program(), self.scenario), &self.flags);
        let separator = if run.len() + 1 + flags.len() <= 80 { " ".to_string() } else { continuation(6) };
        format!("{run}{separator}{flags}\n")
    }
}

/// Looks up the run that exposes this variant of the protocol.
pub(crate) fn example(protocol: &str, variant: &str) -> Option<ExampleRun> {
    let run = crate::built_in::bundle::get().families.iter().find_map(|family| family.planted_run(protocol, variant))?;
    let protocol = if run.is_own_scenario { String::new() } else { format!("--set protocol={protocol} ") };
    Some(ExampleRun {
        scenario: run.scenario,
        seed: run.seed,
        flags: format!("{protocol}--set variant={variant} --seed {}", run.seed),
    })
}
