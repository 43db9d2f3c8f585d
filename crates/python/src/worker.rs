//! A Python process with the command's copy of the package, and the pipes to it. A frame is a length of four bytes and a value.
//!
//! After the import, the process forks a *copy* for each run, which takes over the pipes until it is dismissed (`_isolation.py`).

use crate::class::IMPORT_LIMIT;
use crate::embedded::Installation;
use crate::marshal;
use crate::process::{Handle, Input, Process};
use crate::value::Value;
use std::env;
use std::ffi::OsString;
use std::io::{self, BufReader, ErrorKind, Read};
use std::process::{ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

macro_rules! modules {
    ($($name:literal),*) => { [$(($name, include_str!(concat!(env!("QUORATE_PACKAGE"), "/", $name, ".py")))),*] };
}

const MODULES: &[(&str, &str)] = &modules!(
    "__init__",
    "_caches",
    "_checksums",
    "_clocks",
    "_command",
    "_copies",
    "_debugger",
    "_declaration",
    "_entropy",
    "_equality",
    "_exit",
    "_files",
    "_globals",
    "_guards",
    "_inputs",
    "_installation",
    "_isolation",
    "_loading",
    "_main",
    "_patches",
    "_pipes",
    "_properties",
    "_result",
    "_sharing",
    "_source",
    "_passing",
    "_state",
    "_tripwire",
    "_vacuity",
    "_values",
    "_worker",
    "actor",
    "context",
    "operations"
);

/// The script reads [`MODULES`] from the first frame.
pub(crate) const PYTHON_ARGUMENTS: [&str; 3] = ["-B", "-c", include_str!("bootstrap.py")];

static ROUND_TRIPS: AtomicU64 = AtomicU64::new(0);

/// How often this process has sent a worker a frame and waited for the reply.
pub fn round_trip_count() -> u64 {
    ROUND_TRIPS.load(Ordering::Relaxed)
}

pub(crate) struct Worker {
    /// Closed before the input, so that a worker which is still writing notices its end too.
    output: BufReader<ChildStdout>,
    input: Arc<Input>,
    process: Arc<Process>,
    frame: Vec<u8>,
    /// Whether a copy serves the run. If not, the worker is of no use after it.
    has_copy: bool,
    /// Whether the reply to a dismissal is still to be read.
    is_dismissing: bool,
}

/// What a run may do to the user's files and terminal. The codes are those of `_files.py`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Write,
    /// Another run has written the output.
    Repeat,
    /// Another run will.
    Rehearse,
}

impl Access {
    /// The request for a copy.
    pub(crate) fn frame(self) -> Vec<u8> {
        frame_of(&[&Value::Int(self as i64)])
    }
}

/// Why a worker gave no reply.
pub(crate) enum Silence {
    TimedOut,
    /// With the words for the exit status.
    Ended(String),
}

/// The interpreter: `$QUORATE_PYTHON`, or else the one on the PATH.
pub(crate) fn interpreter() -> OsString {
    static USUAL: LazyLock<&str> = LazyLock::new(|| if cfg!(windows) { windows_interpreter() } else { "python3" });
    env::var_os("QUORATE_PYTHON").filter(|name| !name.is_empty()).unwrap_or_else(|| OsString::from(*USUAL))
}

/// `python` may be a placeholder for the Microsoft Store, while only `py` finds the installed one.
fn windows_interpreter() -> &'static str {
    const VERSION_CHECK: &str = "import sys; sys.exit(sys.version_info < (3, 10))";
    let is_usable = |name: &&str| {
        let output = Command::new(name).args(["-c", VERSION_CHECK]).output();
        output.is_ok_and(|output| output.status.success())
    };
    ["python", "py", "python3"].into_iter().find(is_usable).unwrap_or("python")
}

impl Worker {
    pub(crate) fn start(is_silent: bool) -> io::Result<Worker> {
        let mut command = Command::new(interpreter());
        // PYTHONOPTIMIZE would remove the assertions of invariants.
        command.args(PYTHON_ARGUMENTS).env("PYTHONHASHSEED", "0").env("PYTHONUTF8", "1").env_remove("PYTHONOPTIMIZE");
        // The machine's time zone must not decide what `datetime.fromtimestamp` returns.
        command.env("TZ", "UTC0");
        command.stderr(if is_silent { Stdio::null() } else { Stdio::inherit() });
        if cfg!(windows) {
            // With `py` or a virtual environment, the worker's parent is only a launcher.
            command.env("QUORATE_PARENT", std::process::id().to_string());
        }
        Worker::spawn(command, IMPORT_LIMIT)
    }

    pub(crate) fn spawn(command: Command, exit_limit: Duration) -> io::Result<Worker> {
        let (process, input, output) = Process::spawn(command)?;
        let output = BufReader::with_capacity(1 << 16, output);
        let input = Arc::new(Input::new(input, &process, exit_limit));
        Ok(Worker { output, input, process, frame: Vec::new(), has_copy: false, is_dismissing: false })
    }

    /// Must be the first request. Returns `None` for a Python that cannot be embedded.
    pub(crate) fn install_package(&mut self, earlier: Option<&Installation>) -> Result<Option<Installation>, Silence> {
        let modules = Value::Dict(MODULES.iter().map(|(name, source)| (Value::text(name), Value::text(source))).collect());
        let compiled = Value::Bytes(earlier.map(|earlier| earlier.compiled.clone()).unwrap_or_default());
        Ok(Installation::read(self.exchange(&frame_of(&[&modules, &compiled]))?))
    }

    /// Has a new copy serve the further requests. An embedded worker does that by itself, for each seed.
    pub(crate) fn fork(&mut self, access: Access) -> Result<(), Silence> {
        if std::mem::take(&mut self.is_dismissing) {
            self.exchange(&[])?;
        }
        let greeting = marshal::read(self.exchange(&access.frame())?);
        self.greet_copy(greeting);
        Ok(())
    }

    /// `greeting` has the ids of the copy and of its parent, if there is a copy.
    pub(crate) fn greet_copy(&mut self, greeting: Option<Value>) {
        let id_at = |index: usize| u32::try_from(greeting.as_ref()?.as_items()?.get(index)?.as_number()?).ok();
        let ids = id_at(0).zip(id_at(1));
        self.has_copy = ids.is_some();
        self.process.set_copy(ids);
    }

    /// Ends the copy without waiting for that. Returns the worker, if it can make another.
    pub(crate) fn dismiss_copy(mut self) -> Option<Worker> {
        let (command, none) = (Value::Int(crate::session::Command::Leave as i64), Value::None);
        if !std::mem::take(&mut self.has_copy) {
            return None;
        }
        self.process.set_copy(None);
        self.is_dismissing = true;
        self.input.write_all(&frame_of(&[&command, &none, &none, &none, &none, &none, &none, &none])).ok()?;
        Some(self)
    }

    /// The process does not end by itself until both the worker and the result are dropped.
    pub(crate) fn keep_alive(&self) -> Arc<Input> {
        Arc::clone(&self.input)
    }

    pub(crate) fn handle(&self) -> Handle {
        Handle::of(&self.process)
    }

    /// Sets the time after which a request ends the worker.
    pub(crate) fn set_limit(&self, limit: Duration) {
        self.process.set_limit(limit);
    }

    /// Sends a frame, and returns the content of the reply. An empty request only reads the next frame.
    pub(crate) fn exchange(&mut self, request: &[u8]) -> Result<&[u8], Silence> {
        if !request.is_empty() {
            ROUND_TRIPS.fetch_add(1, Ordering::Relaxed);
        }
        self.process.count_step();
        let result = self.input.write_all(request).and_then(|()| self.read_frame());
        let silence = result.err().map(|error| self.explain(&error));
        self.process.count_step();
        silence.map_or(Ok(&self.frame), Err)
    }

    fn read_frame(&mut self) -> io::Result<()> {
        let mut length = [0; 4];
        self.output.read_exact(&mut length)?;
        // What a start-up script of the interpreter prints would be taken for a huge length.
        let length = Some(u32::from_le_bytes(length)).filter(|length| *length < 1 << 29).ok_or(ErrorKind::InvalidData)?;
        self.frame.resize(length as usize, 0);
        self.output.read_exact(&mut self.frame)
    }

    fn explain(&self, error: &io::Error) -> Silence {
        if error.kind() == ErrorKind::InvalidData {
            return Silence::Ended("unexpected output".to_string());
        }
        self.process.await_end().map_or(Silence::TimedOut, Silence::Ended)
    }
}

/// The frame with a tuple of these values.
pub(crate) fn frame_of(items: &[&Value]) -> Vec<u8> {
    frame_ending_with(items, &[])
}

/// Unless it is empty, `last` is one more item in the format of `marshal`.
pub(crate) fn frame_ending_with(items: &[&Value], last: &[u8]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(192 + last.len());
    frame.extend_from_slice(&[0; 4]);
    marshal::begin_tuple(items.len() + usize::from(!last.is_empty()), &mut frame);
    items.iter().for_each(|item| marshal::write(item, &mut frame));
    frame.extend_from_slice(last);
    let length = frame.len() as u32 - 4;
    frame[..4].copy_from_slice(&length.to_le_bytes());
    frame
}
