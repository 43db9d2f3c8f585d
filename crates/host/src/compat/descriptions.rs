//! [`Lacking`] and [`crate::Next`] are exhaustive, and hold only descriptions. These functions recover the data behind them.

use crate::Lacking;
use std::process::ExitStatus;

impl Lacking {
    /// The name of the error that the program got.
    pub fn error(&self) -> &'static str {
        match self.call.split_once(' ') {
            None | Some(("number", _)) => "ENOSYS",
            Some(("setsockopt" | "getsockopt", _)) => "ENOPROTOOPT",
            Some(("socket", rest)) if rest.starts_with("with AF_") => "EAFNOSUPPORT",
            Some(("socket", _)) => "EPROTONOSUPPORT",
            Some(("bind" | "connect", _)) => "EACCES",
            Some(_) => "EOPNOTSUPP",
        }
    }
}

/// Whether the words of [`crate::Next::ServerEnded`] are those for the status 0.
pub fn is_success(ending: &str) -> bool {
    ending == crate::ending::describe(ExitStatus::default())
}
