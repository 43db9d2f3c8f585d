//! The [calls](crate::rpc) of one node, as an invariant sees them on the network.

use crate::rpc::{CallId, RpcOptions};
use crate::timing::at_least;
use quorate::prelude::*;

#[derive(Default)]
pub(crate) struct CallLog {
    newest: Option<CallId>,
    /// The number of attempts of each unanswered call, and the time of the last.
    open: ChunkMap<CallId, (u32, Time)>,
}

impl CallLog {
    /// Judges a request as it leaves. Returns the number of the attempt, from 1.
    pub(crate) fn check_request(&mut self, options: RpcOptions, call: CallId, now: Time) -> Result<u32, String> {
        let attempt = match self.open.get(&call) {
            _ if Some(call) > self.newest => 1,
            None => return Err("it has closed a call with that id, or a later one".to_string()),
            Some((count, _)) if *count >= options.attempts => return Err("that call has used up rpc-attempts".to_string()),
            Some((_, at)) if now.since(*at) < at_least(options.timeout) => {
                return Err(format!("rpc-timeout has not passed since its attempt at {at}"));
            }
            Some((count, _)) => count + 1,
        };
        self.newest = self.newest.max(Some(call));
        self.open.insert(call, (attempt, now));
        Ok(attempt)
    }

    /// Closes a call. Returns whether the node was certainly still waiting, or `None` if it was certainly not.
    pub(crate) fn note_answer(&mut self, options: RpcOptions, call: CallId, now: Time) -> Option<bool> {
        let (count, at) = self.open.remove(&call)?;
        Some(count < options.attempts || now.since(at) < at_least(options.timeout))
    }

    /// The log of a node that has abandoned its calls. It must not use their ids again.
    pub(crate) fn abandoned(&self) -> CallLog {
        CallLog { newest: self.newest, open: ChunkMap::new() }
    }
}
