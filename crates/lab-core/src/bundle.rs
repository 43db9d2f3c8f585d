//! The built-in parts of a command. `quorate-builtin` provides them and `quorate-sdk` uses them; neither depends on the other.

use quorate_harness::registry::Family;
use serde_json::Value;

/// Not a stable interface.
pub struct Bundle {
    pub families: &'static [&'static Family],
    /// All files below `scenarios/` as (name, contents), sorted by name.
    pub files: &'static [(&'static str, &'static [u8])],
    /// The commit of the git working tree, with the suffix `-modified` if there were uncommitted changes. Empty if the source is
    /// not a working tree.
    pub commit: &'static str,
    /// The URL of a remote repository that has the commit, without credentials. Empty if there is none.
    pub repository: &'static str,
    pub run_benchmarks: Option<RunBenchmarks>,
}

impl Bundle {
    pub const EMPTY: Bundle = Bundle { families: &[], files: &[], commit: "", repository: "", run_benchmarks: None };

    pub fn file(&self, name: &str) -> Option<&'static [u8]> {
        self.files.binary_search_by(|(other, _)| (*other).cmp(name)).ok().map(|index| self.files[index].1)
    }
}

/// Returns the results as text and as JSON.
pub type RunBenchmarks = fn(&BenchmarkRequest<'_>) -> Result<(String, Value), String>;

pub struct BenchmarkRequest<'a> {
    /// `None` selects all benchmarks.
    pub name: Option<&'a str>,
    pub quick: bool,
    /// Measures a sweep, which needs files and threads. `None` in a build without sweeps.
    pub measure_sweep: Option<&'a dyn Fn() -> Result<Value, String>>,
}
