//! Records: what a supervised program writes to a special file, such as its assertions.

/// The supervisor takes all that is written to this path. No such file exists.
pub const FILE: &str = "/dev/quorate-records";
/// The same holds for every path with this end.
pub const FALLBACK_FILE: &str = "quorate-records/sdk.jsonl";
/// The Antithesis SDKs look for this library before they read their environment.
pub const SDK_LIBRARY: &str = "/usr/lib/libvoidstar.so";

/// The records of one slice.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Records {
    /// The id of the process and the bytes of each write to [`FILE`], in order.
    pub writes: Vec<(i32, Vec<u8>)>,
    /// The paths that programs have looked up, as far as they show that a program may write records: [`SDK_LIBRARY`], scripts,
    /// the code of Java, and the programs that they start.
    pub sources: Vec<String>,
}

#[allow(dead_code, reason = "some systems have no supervisor")]
impl Records {
    pub(crate) fn append(&mut self, other: Records) {
        self.writes.extend(other.writes);
        self.sources.extend(other.sources);
    }
}

#[allow(dead_code, reason = "some systems have no supervisor")]
pub(crate) fn is_source(path: &str) -> bool {
    const SCRIPTS: [&str; 9] = [".py", ".js", ".mjs", ".cjs", ".ts", ".rb", ".sh", ".jar", ".class"];
    path == SDK_LIBRARY || path.starts_with('/') && SCRIPTS.iter().any(|extension| path.ends_with(extension))
}
