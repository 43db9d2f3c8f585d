//! How a protocol differs from one that is simulated within the command. Commands ask this, and never which protocol it is.

use crate::options::Values;

/// The default describes a protocol of actors in Rust. Whether a protocol can be explored is the answer of its `explore`.
#[derive(Clone, Copy, Default, Debug)]
#[non_exhaustive]
pub struct Capabilities {
    /// A run costs thousands of times as much, so searches try few.
    pub is_slow: bool,
    /// The option [`FOLDER`](crate::hosted::FOLDER) holds the user's code. Running it needs permission, and it can change between
    /// two runs.
    pub has_outside_code: bool,
    /// That code is a program, which the option [`COMMAND`](crate::hosted::COMMAND) names. It has logs.
    pub starts_programs: bool,
    /// Whether a seed gives another run each time, with these options.
    pub is_unrepeatable: Option<fn(&Values) -> bool>,
    /// Only a run knows the kinds of message, the assertions and some metrics, so scenarios may use any such name.
    pub has_open_names: bool,
    /// The states of nodes are seen only through reads, and their forced writes are not declared. Checks judge only the reads
    /// that came late enough.
    pub is_opaque: bool,
    /// The options say what is tested, so neither draws nor shrinking change them. They declare checks and a workload.
    pub options_define_test: bool,
    /// The options declare operations, and the workload may spell out requests.
    pub has_own_operations: bool,
    /// Only the node that accepts an update is known to hold it, and only until it crashes.
    pub hides_updates: bool,
}

impl Capabilities {
    /// Those of the protocol whose nodes are real programs.
    pub const OF_PROGRAMS: Capabilities = Capabilities {
        is_slow: true,
        has_outside_code: true,
        starts_programs: true,
        is_unrepeatable: Some(|options| options.flag(crate::hosted::REAL_TIME)),
        has_open_names: true,
        is_opaque: true,
        options_define_test: true,
        has_own_operations: true,
        hides_updates: false,
    };

    /// Those of a protocol in Python.
    pub const OF_PYTHON: Capabilities = Capabilities {
        is_slow: false,
        has_outside_code: true,
        starts_programs: false,
        is_unrepeatable: None,
        has_open_names: false,
        is_opaque: false,
        options_define_test: false,
        has_own_operations: false,
        hides_updates: false,
    };

    /// Whether an option says where the code is, and not what it does.
    pub fn locates_code(&self, option: &str) -> bool {
        self.has_outside_code && [crate::hosted::PYTHON, crate::hosted::FOLDER, crate::internal::INVARIANTS].contains(&option)
    }
}
