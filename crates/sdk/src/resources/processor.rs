//! The processor time of this command, and of the programs that it has run.

use crate::terminal::CliError;
use std::path::Path;

/// `USER_HZ` on x86-64, the only platform with simulated time for programs.
const TICKS_PER_SECOND: f64 = 100.0;

/// The ticks in user mode and in the kernel: those of this process, and then those of the programs that have ended.
#[derive(Clone, Copy)]
pub(crate) struct ProcessorTime([u64; 4]);

impl ProcessorTime {
    pub(crate) fn now() -> Result<ProcessorTime, CliError> {
        if !cfg!(target_os = "linux") {
            return Err(CliError::Input("servers need Linux on x86-64".to_string()));
        }
        let path = Path::new("/proc/self/stat");
        let text = std::fs::read_to_string(path).map_err(|error| CliError::io("read", path, &error))?;
        // proc(5): field 2 is a name in parentheses, and fields 14 to 17 are utime, stime, cutime and cstime.
        let mut fields = text.rsplit(')').next().unwrap_or_default().split_whitespace().skip(11);
        Ok(ProcessorTime([(); 4].map(|()| fields.next().and_then(|field| field.parse().ok()).unwrap_or(0))))
    }

    /// The time that was used since this reading.
    pub(crate) fn elapsed(self) -> Result<ProcessorTime, CliError> {
        ProcessorTime::now().map(|now| ProcessorTime(std::array::from_fn(|index| now.0[index].saturating_sub(self.0[index]))))
    }

    pub(crate) fn seconds(self) -> f64 {
        self.0.iter().sum::<u64>() as f64 / TICKS_PER_SECOND
    }

    /// The part in the programs' own code. Their time in the kernel is left out, because it includes the cost of stopping them.
    pub(crate) fn seconds_in_programs(self) -> f64 {
        self.0[2] as f64 / TICKS_PER_SECOND
    }
}
