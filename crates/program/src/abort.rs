//! Why a run has no result, other than a fault of the program, and when it begins again.

use crate::foresight::Fates;
use crate::options::invalid;
use quorate_engine::NodeId;
use quorate_engine::outcome::RunError;
use quorate_harness::hosted::COMMAND;
use quorate_harness::job::JobError;
use quorate_harness::options::OptionError;
use quorate_host::CountingLoops;

/// A run that repeats needs at most one attempt for each fault, and two for each loop that counts.
const ATTEMPTS_MAX: usize = 1_000;

#[derive(Clone)]
pub(crate) enum Abort {
    Job(JobError),
    /// The machine has failed, not the scenario.
    Machine(String),
    /// The run must begin again, and offer its programs a file of records.
    WantsRecords,
    /// The run must begin again, and show portable programs the real path of the scenario's folder.
    NeedsRealFolder,
    /// The run must begin again, and expect these faults.
    Unforeseen(Fates),
}

pub(crate) fn machine_error(node: NodeId, error: &std::io::Error) -> Abort {
    Abort::Machine(format!("cannot run the process of {node}: {error}"))
}

impl From<OptionError> for Abort {
    fn from(error: OptionError) -> Abort {
        Abort::Job(JobError::Options(error))
    }
}

impl From<RunError> for Abort {
    fn from(error: RunError) -> Abort {
        Abort::Job(JobError::Run(error))
    }
}

/// What the earlier attempts of a run have found.
#[derive(Default)]
pub(crate) struct Hindsight {
    pub(crate) wants_records: bool,
    pub(crate) needs_real_folder: bool,
    pub(crate) fates: Option<Fates>,
    pub(crate) loops: CountingLoops,
}

/// Runs `attempt` until it finds nothing new. Converts its error to a [`JobError`].
pub(crate) fn repeat_with_hindsight<T>(attempt: impl Fn(&Hindsight) -> Result<T, Abort>) -> Result<T, JobError> {
    let mut hindsight = Hindsight::default();
    for _ in 0..ATTEMPTS_MAX {
        let result = attempt(&hindsight);
        if hindsight.loops.take_news() {
            continue;
        }
        match result {
            Ok(value) => return Ok(value),
            Err(Abort::Job(error)) => return Err(error),
            Err(Abort::Machine(message)) => return Err(JobError::Machine(message)),
            Err(Abort::NeedsRealFolder) => hindsight = Hindsight { needs_real_folder: true, ..Hindsight::default() },
            Err(Abort::WantsRecords) => hindsight = Hindsight { wants_records: true, ..Hindsight::default() },
            Err(Abort::Unforeseen(fates)) => hindsight.fates = Some(fates),
        }
    }
    let problem = "the run does not repeat, so its faults cannot be foreseen; give them fixed times and nodes";
    Err(JobError::Options(invalid(COMMAND, problem)))
}
