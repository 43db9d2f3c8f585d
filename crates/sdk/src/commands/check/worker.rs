//! Both ends of a worker: this program with the same command line, which grades one submission in one scenario. A process of its
//! own can be ended at any time, and takes its memory and its interpreters with it.

use super::{check_subjects, score_of};
use crate::experiment::subjects::load_subjects;
use crate::flags::CheckFlags;
use crate::loading::Loader;
use crate::running::verdicts::score::Grade;
use crate::terminal::{CliError, Status, print_raw};
use quorate_engine::time::{MILLISECOND, Nanos, format_duration};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::io;
use std::path::{Path, absolute};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;
use std::{env, process, thread};

const JOB_VARIABLE: &str = "QUORATE_GRADING_JOB";
/// Names a file that may import nothing from its folder. `_loading.py` reads it.
const LONE_FILE_VARIABLE: &str = "QUORATE_LONE_FILE";

/// The time limit counts these, and not the time itself, so that suspending the command costs nobody points.
const TICK: Nanos = 20 * MILLISECOND;

#[derive(Serialize, Deserialize)]
pub(super) struct Job {
    pub(super) file: String,
    pub(super) possible: u32,
    /// The overrides that select the submission.
    pub(super) sets: Vec<String>,
}

impl Job {
    fn error(&self, reason: String) -> Grade {
        Grade::of_error(Path::new(&self.file), self.possible, reason)
    }
}

pub(super) fn job_of_this_process() -> Option<Job> {
    serde_json::from_str(&env::var(JOB_VARIABLE).ok()?).ok()
}

/// Prints the grade. Ends as soon as standard input is closed, because nobody then enforces the time limit.
pub(super) fn answer(loader: &Loader, flags: &CheckFlags, job: &Job) -> Result<Status, CliError> {
    // Give up the terminal, on which a forgotten `breakpoint()` would open the debugger.
    #[cfg(unix)]
    let _ = rustix::process::setsid();
    thread::spawn(|| {
        drop(io::copy(&mut io::stdin(), &mut io::sink()));
        process::exit(4);
    });
    let grade = check(loader, flags, job).unwrap_or_else(|error| job.error(error.reason()));
    print_raw(&json!(grade).to_string())?;
    Ok(Status::Held)
}

fn check(loader: &Loader, flags: &CheckFlags, job: &Job) -> Result<Grade, CliError> {
    let flags = CheckFlags {
        paths: vec![job.file.clone().into()],
        set: [&flags.set[..], &job.sets[..]].concat(),
        seeds: flags.seeds,
        all: flags.all,
        threads: Some(1),
        ..CheckFlags::default()
    };
    let subjects = load_subjects(loader, &flags)?;
    let checked = check_subjects(loader, &flags, &subjects)?;
    let grade = score_of(&subjects, &checked).and_then(|mut score| score.grades.pop());
    grade.ok_or_else(|| CliError::Input(format!("{} no longer has points; run the command again", job.file)))
}

/// Runs the job in a worker. The neighbours of a `lone_file` belong to other students. An error is the fault of the machine, and not
/// of the submission.
pub(super) fn grade(job: &Job, lone_file: Option<&Path>, time_limit: Nanos) -> io::Result<Grade> {
    let mut command = Command::new(env::current_exe()?);
    command.args(env::args_os().skip(1)).env(JOB_VARIABLE, json!(job).to_string());
    command.env(LONE_FILE_VARIABLE, lone_file.map(absolute).transpose()?.unwrap_or_default());
    // A class prints to standard error. Unlike a temporary file, a pipe works on a full disk.
    let mut worker = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let output = worker.stdout.take().expect("standard output is piped");
    let reader = thread::Builder::new().spawn(|| io::read_to_string(output))?;
    let Some(status) = wait_or_kill(worker, time_limit)? else {
        let limit = format_duration(time_limit);
        return Ok(job.error(format!("not finished after {limit} of real time; if it is only slow, raise --time-limit")));
    };
    let grade = serde_json::from_str(&reader.join().expect("reading does not panic")?);
    Ok(grade.unwrap_or_else(|_| job.error(format!("the check ended with {status}, and without a result"))))
}

/// Returns `None` if the time ran out.
fn wait_or_kill(mut worker: Child, time_limit: Nanos) -> io::Result<Option<ExitStatus>> {
    for _ in 0..time_limit.div_ceil(TICK) {
        thread::sleep(Duration::from_nanos(TICK));
        if let Some(status) = worker.try_wait()? {
            return Ok(Some(status));
        }
    }
    worker.kill()?;
    worker.wait().map(|_| None)
}
