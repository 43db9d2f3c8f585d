//! Runs a seed without a round trip between processes for each event.
//!
//! An *embedded worker* is a second process of this command, which has loaded Python as a `library`. Its `server` gets a scenario and
//! a seed, simulates them, and streams the replies of the handlers. The command simulates the same seed, and takes each reply from
//! the `stream` if its own request has the same hash. So the report always comes from the command's own job.
//!
//! An embedded worker handles only uneventful runs. After a print, a write to a file, a failure or a differing request, an ordinary worker repeats the seed.

mod comparison;
#[cfg(can_embed)]
mod library;
mod pool;
#[cfg(can_embed)]
mod server;
mod stream;

use crate::class::Class;
use crate::session::Channel;
pub(crate) use pool::{Installation, Pool};
pub use pool::{Usage, end_embedded_workers, usage_of};
use quorate_harness::job::{Job, JobError, Report};
use quorate_harness::registry::Protocol;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use stream::Stream;

/// The first argument of an embedded worker. The second is its [`Arguments`] in JSON.
const FLAG: &str = "--embedded-python-worker";

/// Whether this executable begins with [`serve_if_embedded`].
static CAN_SERVE: AtomicBool = AtomicBool::new(false);

#[derive(Serialize, Deserialize)]
struct Arguments {
    library: String,
    executable: String,
    protocol: String,
    source: crate::class::Source,
}

/// The seed that an embedded worker is to simulate.
#[derive(Serialize, Deserialize)]
struct Assignment {
    scenario: String,
    seed: u64,
    is_compared: bool,
}

/// Parses a scenario in JSON for a protocol, and passes the job of a seed to the last argument.
pub type JobBuilder = Box<dyn FnMut(&'static Protocol, &str, u64, &mut dyn FnMut(&Job<'_>))>;

/// If the command has started this process as an embedded worker, serves it and never returns.
pub fn serve_if_embedded(build_job: JobBuilder) {
    #[cfg(can_embed)]
    server::serve_if_asked(build_job);
    #[cfg(not(can_embed))]
    drop(build_job);
    CAN_SERVE.store(true, Ordering::Relaxed);
}

/// The launcher of all classes.
pub(crate) fn run_embedded(class: &'static Class, job: &Job<'_>, scenario: &dyn Fn() -> String) -> Result<Report, JobError> {
    attempt(class, job, scenario).map_or_else(|| crate::run::run(class, job), Ok)
}

fn attempt(class: &'static Class, job: &Job<'_>, scenario: &dyn Fn() -> String) -> Option<Report> {
    if !CAN_SERVE.load(Ordering::Relaxed) || job.setup.duration <= 1 || crate::debugger::debugs_failures() {
        return None;
    }
    let worker = pool::take(class)?;
    let is_compared = !class.is_compared.swap(true, Ordering::Relaxed);
    let assignment = Assignment { scenario: scenario(), seed: job.setup.seed, is_compared };
    let stream = Rc::new(RefCell::new(Stream::new(class, worker, &assignment, job.setup.nodes)));
    let reader = Rc::clone(&stream);
    let channel = Channel { is_compared, exchange: Box::new(move |request| reader.borrow_mut().exchange(request)) };
    let result = crate::run::run_through(class, channel, job, crate::run::simulate).and_then(|report| {
        let stream = Rc::into_inner(stream).expect("the session has ended");
        stream.into_inner().finish().map(|()| report)
    });
    match &result {
        Ok(_) => _ = class.claim_output(job.setup),
        Err(reason) => {
            pool::count_failure(class, format!("with seed {}, {reason}", job.setup.seed));
            class.is_compared.fetch_and(!is_compared, Ordering::Relaxed);
        }
    }
    result.ok()
}
