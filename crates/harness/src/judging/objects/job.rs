//! The job object: requests that only need to be served. They read and change no state, so there is no history to check.

use super::Object;
use crate::judging::objects::unsupported_message;
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
use quorate_derive::Wire;
use quorate_engine::workload::ClientOperation;
use std::fmt;

/// One job. Its `OpId` identifies it, also when the client retries.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Wire)]
#[non_exhaustive]
pub struct Request {
    /// What the job is about, for example to route by. The workload's `key` or `keys` decide it.
    pub key: u32,
    /// The size of the job, in a unit of the protocol's choice: the `amount` of a planned update, and otherwise 1.
    pub size: u64,
}

impl Request {
    pub const fn new(key: u32, size: u64) -> Request {
        Request { key, size }
    }
}

/// Diagrams label a request with this text.
impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("job")?;
        if self.size != 1 {
            write!(f, " of size {}", self.size)?;
        }
        if self.key != 0 {
            write!(f, " at {}", self.key)?;
        }
        Ok(())
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
#[non_exhaustive]
pub enum Response {
    /// The job was served.
    Done,
}

/// Plain jobs, for balancers, queues and schedulers. Each read and each update of a workload is one job.
pub struct Jobs;

impl Object for Jobs {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::NoHistory;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Read { key } => Ok(Request::new(key, 1)),
            ClientOperation::Update { key, amount } => u64::try_from(amount)
                .map(|size| Request::new(key, size))
                .map_err(|_| format!("the amount is the size of a job, and cannot be {amount}; write 0 or more")),
            _ => Err(unsupported_message(operation)),
        }
    }

    fn is_in_history(_: &Request) -> bool {
        false
    }

    fn to_history_call(_: &Request, _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Read)
    }

    fn to_history_answer(_: &Response, _: &mut ValueTable) -> Option<Answer> {
        Some(Answer::Done)
    }
}
