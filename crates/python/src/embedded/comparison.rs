//! An ordinary worker repeats the start of a class's first run. That reveals nondeterminism, and a library that behaves unlike its
//! interpreter. The requests are collected first, so that a run which fails early leaves that worker unused.

use super::stream::effects_in;
use crate::class::{Class, LoadError};
use crate::session::COMPARED_REQUESTS;
use crate::worker::{Access, Worker};

const PENDING_BYTES_MAX: usize = 1 << 20;

pub(super) struct Comparison {
    class: &'static Class,
    worker: Option<Worker>,
    /// Requests with their replies.
    pending: Vec<(Vec<u8>, Vec<u8>)>,
    pending_bytes: usize,
    remaining_count: u64,
}

impl Comparison {
    pub(super) fn new(class: &'static Class, nodes: u32) -> Comparison {
        let remaining_count = COMPARED_REQUESTS + u64::from(nodes);
        Comparison { class, worker: None, pending: Vec::new(), pending_bytes: 0, remaining_count }
    }

    pub(super) fn add(&mut self, request: &[u8], reply: &[u8]) -> Result<(), String> {
        if self.remaining_count == 0 {
            return Ok(());
        }
        self.remaining_count -= 1;
        self.pending.push((request.to_vec(), reply.to_vec()));
        self.pending_bytes += request.len() + reply.len();
        if self.remaining_count == 0 {
            let worker = self.repeat_pending()?;
            self.class.release(worker);
        } else if self.pending_bytes > PENDING_BYTES_MAX {
            self.worker = Some(self.repeat_pending()?);
        }
        Ok(())
    }

    pub(super) fn finish(mut self) -> Result<(), String> {
        if self.remaining_count > 0 {
            let worker = self.repeat_pending()?;
            self.class.release(worker);
        }
        Ok(())
    }

    fn repeat_pending(&mut self) -> Result<Worker, String> {
        let worker = self.worker.take().map_or_else(|| self.class.take_worker(Access::Rehearse), Ok);
        let mut worker = worker.map_err(|(LoadError::Class(problem) | LoadError::Machine(problem))| problem)?;
        self.pending_bytes = 0;
        for (request, reply) in self.pending.drain(..) {
            // Equal sets may be encoded in different orders.
            let is_same = |other: &[u8]| other == reply || effects_in(other, self.class) == effects_in(&reply, self.class);
            if !worker.exchange(&request).is_ok_and(is_same) {
                return Err("a handler acts differently in an ordinary worker".to_string());
            }
        }
        Ok(worker)
    }
}
