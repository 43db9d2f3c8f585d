//! Starts and keeps the embedded workers of a class, and decides whether another attempt is worth its cost.

use super::{Arguments, FLAG};
use crate::class::{CLASSES, Class, IMPORT_LIMIT, Import, LoadError, lock};
use crate::marshal;
use crate::process::{Handle, SHORT_EXIT_LIMIT};
use crate::value::Value;
use crate::worker::Worker;
use quorate_harness::registry::Protocol;
use serde::Deserialize;
use std::env;
use std::process::{Command, Stdio};
use std::sync::Mutex;

const SWITCH: &str = "QUORATE_EMBED_PYTHON";

/// A failed attempt loses its worker. Starting another takes about as long as this many round trips.
const ROUND_TRIPS_PER_START: u64 = 20_000;

/// An estimate of the bytes of requests and replies whose second decoding takes as long as a round trip.
const BYTES_PER_ROUND_TRIP: u64 = 8 << 10;

/// The embedded workers of all classes. `None` once the command has reached its memory limit.
static STARTED: Mutex<Option<Vec<Handle>>> = Mutex::new(Some(Vec::new()));

const LACKS_MEMORY: &str = "the command has reached its memory limit";

/// What a worker says of its Python before it imports the class (`_installation.py`).
#[derive(Deserialize)]
pub(crate) struct Installation {
    library: String,
    executable: String,
    environment: Vec<(String, String)>,
    /// The settings of the interpreter, and the limits and rights of its process.
    conditions: String,
    /// The bytecode of the package, which later workers need not compile again.
    #[serde(skip)]
    pub(crate) compiled: Vec<u8>,
}

impl Installation {
    pub(crate) fn read(reply: &[u8]) -> Option<Installation> {
        let reply = marshal::read(reply)?;
        let [Value::Text(json), Value::Bytes(compiled)] = reply.as_items()? else { return None };
        Some(Installation { compiled: compiled.clone(), ..serde_json::from_slice(json).ok()? })
    }
}

#[derive(Default)]
pub(crate) struct Pool {
    pub(crate) idle: Vec<Worker>,
    is_closed: bool,
    failure_count: u64,
    saved_round_trips: u64,
    streamed_bytes: u64,
    usage: Usage,
}

/// What the embedded workers of a class have done.
#[derive(Clone, Default)]
pub struct Usage {
    /// The runs that needed no ordinary worker.
    pub run_count: u64,
    /// Why the first of the others did.
    pub obstacle: Option<String>,
}

/// `None` if the protocol is no class.
pub fn usage_of(protocol: &Protocol) -> Option<Usage> {
    let has_same_code = |class: &&Class| class.protocol.name == protocol.name && class.protocol.source == protocol.source;
    let class = lock(&CLASSES).iter().copied().find(has_same_code)?;
    Some(lock(&class.embedded).usage.clone())
}

/// Frees the memory of the second simulations. Ordinary workers repeat their seeds. Returns whether that has ended any process.
pub fn end_embedded_workers() -> bool {
    let workers = lock(&STARTED).take().unwrap_or_default();
    workers.into_iter().map(Handle::end).filter(|has_ended| *has_ended).count() > 0
}

impl Pool {
    fn close(&mut self, reason: String) {
        self.is_closed = true;
        self.usage.obstacle.get_or_insert(reason);
    }
}

/// `None` if the run should have an ordinary worker.
pub(super) fn take(class: &Class) -> Option<Worker> {
    let mut pool = lock(&class.embedded);
    if pool.is_closed || pool.failure_count > 1 + pool.saved_round_trips / ROUND_TRIPS_PER_START {
        pool.idle.clear();
        return None;
    }
    let idle = pool.idle.pop();
    drop(pool);
    idle.or_else(|| start(class).map_err(|reason| lock(&class.embedded).close(reason)).ok())
}

pub(super) fn release(class: &Class, worker: Worker, saved_round_trips: u64, streamed_bytes: u64) {
    let mut pool = lock(&class.embedded);
    pool.idle.extend(worker.dismiss_copy());
    pool.saved_round_trips += saved_round_trips;
    pool.streamed_bytes += streamed_bytes;
    pool.usage.run_count += 1;
    if pool.streamed_bytes > pool.saved_round_trips * BYTES_PER_ROUND_TRIP {
        pool.close("messages or states are so large that round trips matter little".to_string());
    }
}

pub(super) fn count_failure(class: &Class, reason: String) {
    let mut pool = lock(&class.embedded);
    if lock(&STARTED).is_none() {
        pool.close(LACKS_MEMORY.to_string());
    }
    pool.failure_count += 1;
    pool.usage.obstacle.get_or_insert(reason);
}

fn start(class: &Class) -> Result<Worker, String> {
    if !cfg!(can_embed) {
        return Err("embedding needs Linux on x86-64 or ARM64".to_string());
    }
    if env::var_os(SWITCH).is_some_and(|value| value == "0") {
        return Err(format!("{SWITCH} is 0"));
    }
    let installation = class.installation.as_ref().ok_or("found no shared library (libpython) of this Python")?;
    let mut worker = spawn(class, installation).map_err(|error| format!("cannot start a process: {error}"))?;
    remember(&worker)?;
    worker.set_limit(IMPORT_LIMIT);
    let own = worker
        .install_package(Some(installation))
        .ok()
        .flatten()
        .ok_or_else(|| format!("cannot load {}", installation.library))?;
    // A script in place of the interpreter may confine the class, which must then not run outside.
    if own.conditions != installation.conditions {
        return Err("the interpreter has other flags, limits or rights than its library would have".to_string());
    }
    let worker = class
        .import_again(worker, Import::Compared)
        .map_err(|(LoadError::Class(problem) | LoadError::Machine(problem))| problem)?;
    worker.set_limit(class.provisional_limit());
    Ok(worker)
}

fn remember(worker: &Worker) -> Result<(), String> {
    let mut started = lock(&STARTED);
    let handles = started.as_mut().ok_or(LACKS_MEMORY)?;
    handles.retain(Handle::exists);
    handles.push(worker.handle());
    Ok(())
}

fn spawn(class: &Class, installation: &Installation) -> std::io::Result<Worker> {
    let arguments = Arguments {
        library: installation.library.clone(),
        executable: installation.executable.clone(),
        protocol: class.protocol.name.to_string(),
        source: class.source.clone(),
    };
    let mut command = Command::new(env::current_exe()?);
    command.arg(FLAG).arg(serde_json::to_string(&arguments)?);
    command.env_clear().envs(installation.environment.iter().cloned());
    command.stderr(Stdio::null());
    Worker::spawn(command, SHORT_EXIT_LIMIT)
}
