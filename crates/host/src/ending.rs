//! Says how a process ended.

use std::fmt;
use std::process::ExitStatus;

/// How a process ended. It is displayed in words that follow the name of the program.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// With this status.
    Exited(i32),
    /// By this signal.
    #[cfg(unix)]
    Killed(i32),
}

impl Ending {
    /// Whether the process exited with status 0.
    pub fn is_success(self) -> bool {
        self == Ending::Exited(0)
    }
}

impl From<ExitStatus> for Ending {
    fn from(status: ExitStatus) -> Ending {
        #[cfg(unix)]
        if let Some(signal) = std::os::unix::process::ExitStatusExt::signal(&status) {
            return Ending::Killed(signal);
        }
        Ending::Exited(status.code().expect("a process that no signal has ended has a status"))
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::Exited(status) => write!(formatter, "exited with status {status}"),
            #[cfg(unix)]
            Ending::Killed(signal) => write!(formatter, "was killed by {}", signal_name(*signal)),
        }
    }
}

#[cfg(unix)]
fn signal_name(signal: i32) -> String {
    macro_rules! names {
        ($($name:ident)*) => {
            match signal {
                $(libc::$name => stringify!($name).to_string(),)*
                _ => format!("signal {signal}"),
            }
        };
    }
    names!(SIGHUP SIGINT SIGQUIT SIGILL SIGTRAP SIGABRT SIGBUS SIGFPE SIGKILL SIGUSR1 SIGSEGV SIGUSR2 SIGPIPE SIGALRM SIGTERM
        SIGXCPU SIGXFSZ SIGVTALRM SIGPROF SIGSYS)
}
