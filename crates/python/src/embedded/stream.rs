//! The frames of an embedded worker, and the command's end of one run.

use super::comparison::Comparison;
use super::{Assignment, pool};
use crate::class::Class;
use crate::effects::{self, Effect};
use crate::worker::{Silence, Worker};
use quorate_engine::random::Hasher64;
use std::hash::Hasher;

/// Begins a frame with an [`Assignment`] in JSON. An ordinary request begins with the code of a tuple.
pub(super) const ASSIGNMENT: u8 = 0;
/// Begins a frame with the hash of a request, and its reply.
pub(super) const REPLY: u8 = 1;
/// The simulation has ended, and the worker waits for requests about the final states.
pub(super) const FINISHED: u8 = 2;
/// Begins a frame with the reason why the run needs an ordinary worker.
pub(super) const FAILED: u8 = 3;
/// Begins the first frame of a run, with the greeting of the copy that serves it.
pub(super) const GREETING: u8 = 4;

const DIFFERS: &str = "the run depends on more than the text of its scenario";

pub(super) fn append_frame(out: &mut Vec<u8>, parts: &[&[u8]]) {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    out.extend_from_slice(&(length as u32).to_le_bytes());
    parts.iter().for_each(|part| out.extend_from_slice(part));
}

pub(super) fn hash_of(request: &[u8]) -> [u8; 8] {
    let mut hasher = Hasher64::new();
    hasher.write(request);
    hasher.finish64().to_le_bytes()
}

pub(super) fn effects_in(reply: &[u8], class: &Class) -> Result<Vec<Effect>, String> {
    effects::read(reply, class.description.offers).ok_or_else(|| "a handler passes a value that is no data".to_string())
}

pub(super) struct Stream {
    class: &'static Class,
    worker: Worker,
    /// The frame of the assignment, until the first request.
    unsent: Vec<u8>,
    is_finished: bool,
    streamed_count: u64,
    streamed_bytes: u64,
    comparison: Option<Comparison>,
}

impl Stream {
    pub(super) fn new(class: &'static Class, worker: Worker, assignment: &Assignment, nodes: u32) -> Stream {
        let mut unsent = Vec::new();
        append_frame(&mut unsent, &[&[ASSIGNMENT], &serde_json::to_vec(assignment).expect("an assignment is plain data")]);
        let comparison = assignment.is_compared.then(|| Comparison::new(class, nodes));
        Stream { class, worker, unsent, is_finished: false, streamed_count: 0, streamed_bytes: 0, comparison }
    }

    pub(super) fn exchange(&mut self, request: &[u8]) -> Result<Vec<Effect>, String> {
        let unsent = std::mem::take(&mut self.unsent);
        let frame = self.worker.exchange(if self.is_finished { request } else { &unsent }).map_err(|silence| match silence {
            Silence::TimedOut => "a handler is slow, or does not return".to_string(),
            Silence::Ended(status) => format!("Python ends with {status}"),
        })?;
        let reply = match frame {
            [REPLY, rest @ ..] => rest.strip_prefix(&hash_of(request)).ok_or(DIFFERS)?,
            [GREETING, greeting @ ..] => {
                let greeting = crate::marshal::read(greeting);
                self.worker.greet_copy(greeting);
                return self.exchange(request);
            }
            [FINISHED] => {
                self.is_finished = true;
                return self.exchange(request);
            }
            [FAILED, reason @ ..] => return Err(String::from_utf8_lossy(reason).into_owned()),
            _ => return Err("Python gives unexpected output".to_string()),
        };
        if !self.is_finished {
            self.streamed_count += 1;
            self.streamed_bytes += (request.len() + reply.len()) as u64;
        }
        if let Some(comparison) = &mut self.comparison {
            comparison.add(request, reply)?;
        }
        effects_in(reply, self.class)
    }

    /// Keeps the worker for the next run.
    pub(super) fn finish(self) -> Result<(), String> {
        if !self.is_finished {
            return Err(DIFFERS.to_string());
        }
        self.comparison.map_or(Ok(()), Comparison::finish)?;
        pool::release(self.class, self.worker, self.streamed_count, self.streamed_bytes);
        Ok(())
    }
}
