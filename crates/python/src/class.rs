//! The classes that this process has imported, each with its entry of the registry and its idle workers.

use crate::class_files::ClassFiles;
use crate::description::Description;
use crate::embedded::{Installation, Pool, run_embedded};
use crate::objects::Offer;
use crate::process::Input;
use crate::value::Value;
use crate::worker::{Access, Silence, Worker, frame_of, interpreter};
use crate::{marshal, run};
use quorate_engine::nemesis::FaultModel;
use quorate_engine::setup::Setup;
use quorate_harness::check_info::CheckInfo;
use quorate_harness::hosted::{PYTHON_CONDUCT, intern};
use quorate_harness::job::{Job, JobError};
use quorate_harness::metric_info::ObservedMetrics;
use quorate_harness::problems::kind::ProblemKind;
use quorate_harness::registry::Protocol;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

const REMEDY: &str = "install Python 3.10 or later, or set QUORATE_PYTHON to its path";

pub(crate) const IMPORT_LIMIT: Duration = Duration::from_secs(60);

/// A busy machine can delay any handler by a fraction of this.
const PROVISIONAL_LIMIT_MIN: Duration = Duration::from_secs(1);

pub(crate) static CLASSES: Mutex<Vec<&'static Class>> = Mutex::new(Vec::new());

/// The first worker of each class. Only its exit handlers may write files, so it must outlive all runs.
static FIRST_WORKERS: Mutex<Vec<Arc<Input>>> = Mutex::new(Vec::new());

/// Why a class cannot be used.
#[derive(Debug)]
pub enum LoadError {
    /// The file or the class is wrong. The text may have a traceback.
    Class(String),
    /// Python does not start.
    Machine(String),
}

pub(crate) struct Class {
    pub(crate) protocol: Protocol,
    pub(crate) description: &'static Description,
    pub(crate) guarantees: Vec<CheckInfo>,
    /// The names of the checks that see every step: the invariants, and then those of conduct.
    pub(crate) monitored: Vec<&'static str>,
    /// Those, and the checks of the steps of its problem.
    pub(crate) searched: Vec<&'static str>,
    pub(crate) observed: Vec<ObservedMetrics>,
    pub(crate) fault_model: FaultModel,
    /// Whether a run has compared two workers.
    pub(crate) is_compared: AtomicBool,
    /// Whether a run that validates a scenario has met the [`Class::provisional_limit`]. Further ones then call no handler.
    pub(crate) has_slow_trial: AtomicBool,
    pub(crate) source: Source,
    /// `None` if its Python cannot be embedded.
    pub(crate) installation: Option<Installation>,
    pub(crate) embedded: Mutex<Pool>,
    /// Unset for a class that was passed, and in an embedded worker.
    files_to_copy: OnceLock<ClassFiles>,
    /// The description as the first worker gave it, with a hash of the files.
    first_reply: String,
    idle_workers: Mutex<Vec<Worker>>,
    /// The seed and the [`scenario_id`] of each run that could write.
    originals: Mutex<BTreeSet<(u64, Option<u64>)>>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Source {
    folder: PathBuf,
    /// `FILE:CLASS`.
    class: String,
    /// The file with the scenario's invariants.
    invariants: Option<String>,
}

/// The purpose of a worker's import.
#[derive(Clone, Copy)]
pub(crate) enum Import {
    /// Only this one warns of slips in the class.
    First {
        may_write: bool,
    },
    Further,
    /// The first run is compared with that of another worker. The top of the file reads a later date here, so that the runs differ
    /// if they depend on it.
    Compared,
}

/// A class as a protocol.
pub struct Loaded {
    pub protocol: &'static Protocol,
    pub files: &'static [PathBuf],
    /// `None` if the class was passed, and has no file.
    pub files_to_copy: Option<&'static ClassFiles>,
    /// The class's own checks with the name of a built-in one, and whether that applies too. Empty after the first import.
    pub namesakes: Vec<(&'static str, bool)>,
}

/// Imports `class`, which is written as `FILE:CLASS`, as a protocol. This runs its files, so the caller must have the user's
/// permission. Without a name, the protocol is named after its class. The class gains the properties of the file `invariants`.
/// Unless it `may_write`, the import changes no file that exists.
///
/// # Errors
/// If Python does not start, the file raises an exception, or the class declares something invalid.
pub fn load(
    name: Option<&str>,
    folder: &Path,
    class: &str,
    invariants: Option<&str>,
    may_write: bool,
) -> Result<Loaded, LoadError> {
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    let folder =
        dunce::canonicalize(folder).map_err(|error| LoadError::Class(format!("cannot read {}: {error}", folder.display())))?;
    let source = Source { folder, class: class.to_string(), invariants: invariants.map(String::from) };
    let mut classes = lock(&CLASSES);
    if let Some(known) =
        classes.iter().find(|known| known.protocol.name == name.unwrap_or(&known.description.name) && known.source == source)
    {
        return Ok(known.loaded(Vec::new()));
    }
    let (mut worker, installation) = start_python(false, None)?;
    let reply = source.import(&mut worker, Import::First { may_write })?;
    let class = Class::new(name, source, description_in(&reply)?, installation).map_err(LoadError::Class)?;
    if let Some(files) = files_in(&reply) {
        class.files_to_copy.get_or_init(|| files);
    }
    lock(&FIRST_WORKERS).push(worker.keep_alive());
    class.keep(worker);
    classes.push(class);
    Ok(class.loaded(class.description.namesakes()))
}

/// Ends all workers, and waits for their exit handlers. No class may be running.
pub fn end_workers() {
    let mut idle = Vec::new();
    for class in lock(&CLASSES).iter() {
        idle.append(&mut lock(&class.idle_workers));
        idle.append(&mut lock(&class.embedded).idle);
    }
    thread::scope(|scope| {
        for worker in idle {
            // If the thread cannot start, this one drops the worker.
            _ = thread::Builder::new().spawn_scoped(scope, move || drop(worker));
        }
    });
    lock(&FIRST_WORKERS).clear();
}

fn start_python(is_silent: bool, earlier: Option<&Installation>) -> Result<(Worker, Option<Installation>), LoadError> {
    let mut worker = Worker::start(is_silent)
        .map_err(|error| LoadError::Machine(format!("cannot start {}: {error}; {REMEDY}", interpreter().display())))?;
    worker.set_limit(IMPORT_LIMIT);
    let installation = worker.install_package(earlier).map_err(import_error)?;
    Ok((worker, installation))
}

fn import_error(silence: Silence) -> LoadError {
    match silence {
        Silence::TimedOut => LoadError::Class(format!("importing the file takes more than {}s", IMPORT_LIMIT.as_secs())),
        Silence::Ended(status) => {
            let problem = format!("{} ended with {status} before it had imported the class", interpreter().display());
            LoadError::Machine(format!("{problem}; unless the file itself ends the process, {REMEDY}"))
        }
    }
}

/// Reads a worker's reply to an import.
pub(crate) fn description_in(reply: &[u8]) -> Result<String, LoadError> {
    match marshal::read(reply).as_ref().and_then(Value::as_items) {
        Some([Value::Bool(true), description, _]) => Ok(description.as_text().unwrap_or_default()),
        Some([_, problem]) => Err(LoadError::Class(problem.as_text().unwrap_or_default())),
        _ => Err(LoadError::Machine(format!("{} does not answer as Python would; {REMEDY}", interpreter().display()))),
    }
}

/// The files in the first worker's reply to an import.
fn files_in(reply: &[u8]) -> Option<ClassFiles> {
    serde_json::from_str(&marshal::read(reply)?.as_items()?.get(2)?.as_text()?).ok()
}

impl Source {
    /// Gives a new worker the class, and returns its reply.
    fn import(&self, worker: &mut Worker, import: Import) -> Result<Vec<u8>, LoadError> {
        let invariants = self.invariants.as_deref().map_or(Value::None, Value::text);
        let request = frame_of(&[
            &Value::text(&self.folder.to_string_lossy()),
            &Value::text(&self.class),
            &invariants,
            &Value::Bool(matches!(import, Import::First { .. })),
            &Value::Bool(matches!(import, Import::First { may_write: true })),
            &Value::Bool(matches!(import, Import::Compared)),
        ]);
        Ok(worker.exchange(&request).map_err(import_error)?.to_vec())
    }
}

impl Class {
    pub(crate) fn new(
        name: Option<&str>,
        source: Source,
        first_reply: String,
        installation: Option<Installation>,
    ) -> Result<&'static Class, String> {
        let description =
            serde_json::from_str(&first_reply).map_err(|error| format!("the class declares an invalid value: {error}"))?;
        let description: &'static Description = Box::leak(Box::new(description));
        let observed = description.observed_metrics();
        let problem = description.offers.problem();
        let of_problem = problem.map_or(&[][..], ProblemKind::metrics).to_vec();
        // The class holds its protocol, whose functions hold the class.
        let slot: &'static OnceLock<Class> = Box::leak(Box::default());
        let class = move || slot.get().expect("nothing runs a class before it is complete");
        let protocol = Protocol {
            name: intern(name.unwrap_or(&description.name)),
            summary: &description.summary,
            source: intern(&format!("code with the checksum {:08x}", description.checksum)),
            options: description.fields(source.invariants.is_some()).leak(),
            variants: description.variants().leak(),
            checks: description.checks()?.leak(),
            kinds: description.kinds().leak(),
            records: description.has_log,
            facts: description.fact_kinds()?.leak(),
            metrics: [of_problem, observed.concat(), description.stability_metrics().concat()].concat().leak(),
            state: crate::state::variables(description).leak(),
            is_quiescent: description.is_quiescent == Some(true),
            is_set: description.offers == Offer::Set,
            has_outside_code: true,
            has_own_operations: description.offers == Offer::Own,
            hides_updates: description.has_state && !description.tracks_updates,
            launcher: Some(Box::leak(Box::new(move |job: &Job<'_>, scenario: &dyn Fn() -> String| {
                run_embedded(class(), job, scenario)
            }))),
            run: Box::leak(Box::new(move |job: &Job<'_>| run::run(class(), job))),
            explore: Box::leak(Box::new(move |job: &Job<'_>, bounds: &_| run::explore(class(), job, bounds))),
            replay: &|_| Err(JobError::Unexplorable("only the worker can compare the states of nodes in Python")),
            trace: Box::leak(Box::new(move |job: &Job<'_>, selection| run::trace(class(), job, selection))),
            ..Protocol::EMPTY
        };
        let invariants = description.invariants.iter().map(|invariant| invariant.name.as_str());
        let monitored: Vec<&str> = invariants.chain(PYTHON_CONDUCT.map(|check| check.name)).collect();
        let of_steps = problem.into_iter().flat_map(ProblemKind::monitored).copied().filter(|name| !monitored.contains(name));
        let searched = monitored.iter().copied().chain(of_steps).collect();
        let class = Class {
            protocol,
            description,
            guarantees: description.guarantees()?,
            searched,
            monitored,
            observed,
            fault_model: description.fault_model()?,
            is_compared: AtomicBool::new(false),
            has_slow_trial: AtomicBool::new(false),
            source,
            installation,
            embedded: Mutex::default(),
            files_to_copy: OnceLock::new(),
            first_reply,
            idle_workers: Mutex::default(),
            originals: Mutex::default(),
        };
        Ok(slot.get_or_init(|| class))
    }

    fn loaded(&'static self, namesakes: Vec<(&'static str, bool)>) -> Loaded {
        Loaded { protocol: &self.protocol, files: &self.description.files, files_to_copy: self.files_to_copy.get(), namesakes }
    }

    pub(crate) fn handler_limit(&self) -> Duration {
        Duration::from_secs_f64(self.description.handler_limit)
    }

    /// The limit in a run that blames no handler: one that validates the scenario, or an embedded one. An ordinary run follows, and
    /// waits for the whole limit.
    pub(crate) fn provisional_limit(&self) -> Duration {
        (self.handler_limit() / 10).max(PROVISIONAL_LIMIT_MIN).min(self.handler_limit())
    }

    /// Only the first run of a scenario with a seed prints and writes files. A run that is not measured, such as the one that
    /// confirms a failure, is taken for a repetition of any other with its seed.
    pub(crate) fn claim_output(&self, setup: &Setup) -> Access {
        let (seed, scenario) = (setup.seed, setup.settings.scenario_id);
        let mut originals = lock(&self.originals);
        let mut of_seed = originals.range((seed, None)..=(seed, Some(u64::MAX)));
        if of_seed.any(|(_, other)| scenario.is_none() || other.is_none() || *other == scenario) {
            return Access::Repeat;
        }
        originals.insert((seed, scenario));
        Access::Write
    }

    /// A new copy of an idle worker, or else of a new one. There are as many workers as there have been runs at the same time.
    pub(crate) fn take_worker(&self, access: Access) -> Result<Worker, LoadError> {
        let idle = lock(&self.idle_workers).pop();
        idle.and_then(|worker| self.fork(worker, access).ok()).map_or_else(|| self.start_worker(Import::Further, access), Ok)
    }

    pub(crate) fn start_worker(&self, import: Import, access: Access) -> Result<Worker, LoadError> {
        let is_silent = matches!(import, Import::Compared);
        let worker = self.import_again(start_python(is_silent, self.installation.as_ref())?.0, import)?;
        self.fork(worker, access)
    }

    fn fork(&self, mut worker: Worker, access: Access) -> Result<Worker, LoadError> {
        worker.set_limit(IMPORT_LIMIT);
        worker.fork(access).map_err(import_error)?;
        worker.set_limit(self.handler_limit());
        Ok(worker)
    }

    pub(crate) fn import_again(&self, mut worker: Worker, import: Import) -> Result<Worker, LoadError> {
        if description_in(&self.source.import(&mut worker, import)?)? != self.first_reply {
            let problem = "the class has changed since this command first imported it; run the command again";
            return Err(LoadError::Class(problem.to_string()));
        }
        worker.set_limit(self.handler_limit());
        Ok(worker)
    }

    /// The worker's copy must be waiting for a request, or for the answer to a question.
    pub(crate) fn release(&self, worker: Worker) {
        if let Some(worker) = worker.dismiss_copy() {
            self.keep(worker);
        }
    }

    fn keep(&self, worker: Worker) {
        lock(&self.idle_workers).push(worker);
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
