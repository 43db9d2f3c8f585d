//! How a protocol differs from one that is simulated within the command. Commands ask this, and never which protocol it is.

use crate::options::Values;

/// The default describes a protocol of actors in Rust. Whether a protocol can be explored is the answer of its `explore`.
#[derive(Clone, Copy, Default, Debug)]
#[non_exhaustive]
pub struct Capabilities {
    /// A run costs thousands of times as much, so searches try few.
    pub is_slow: bool,
    /// The options [`COMMAND`](crate::hosted::COMMAND) and [`FOLDER`](crate::hosted::FOLDER) name a program to start. That needs
    /// permission. The program has logs, and can change between two runs.
    pub starts_programs: bool,
    /// Whether a seed gives another run each time, with these options.
    pub is_unrepeatable: Option<fn(&Values) -> bool>,
    /// Only a run knows the kinds of message, the assertions and some metrics, so scenarios may use any such name.
    pub has_open_names: bool,
    /// The states of nodes are seen only through reads, and their forced writes are not declared. Checks judge only the reads
    /// that came late enough.
    pub is_opaque: bool,
    /// The options say what is tested, so neither draws nor shrinking change them. They declare operations and checks, and the
    /// workload may spell out requests.
    pub options_define_test: bool,
}

impl Capabilities {
    /// Those of the protocol whose nodes are real programs.
    pub const OF_PROGRAMS: Capabilities = Capabilities {
        is_slow: true,
        starts_programs: true,
        is_unrepeatable: Some(|options| options.flag(crate::hosted::REAL_TIME)),
        has_open_names: true,
        is_opaque: true,
        options_define_test: true,
    };
}
