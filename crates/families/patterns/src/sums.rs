//! A client interface that several protocols share: one grow-only counter (a *sum*) per key.

use quorate::history::intern_key;
use quorate::objects::unsupported_message;
use quorate::prelude::*;
use std::marker::PhantomData;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// Adds an amount to the sum under a key.
    Add { key: u32, amount: u32 },
    /// Reads the sum under a key.
    Read(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response<AddResult> {
    Added(AddResult),
    Sum(u64),
}

/// Grow-only counters. `AddResult` is the protocol-specific payload of the response to an addition.
pub struct Sums<AddResult>(PhantomData<AddResult>);

impl<AddResult: 'static> Object for Sums<AddResult> {
    type Request = Request;
    type Response = Response<AddResult>;

    const MODEL: Model = Model::Counter;
    // No guarantees: a read may miss additions made at other nodes, and may include unfinished additions.
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        Ok(match *operation {
            ClientOperation::Update { key, amount } => {
                let out_of_range =
                    |_| format!("the counters only grow, so an amount must be between 0 and {}, not {amount}", u32::MAX);
                Request::Add { key, amount: u32::try_from(amount).map_err(out_of_range)? }
            }
            ClientOperation::Read { key } => Request::Read(key),
            _ => return Err(unsupported_message(operation)),
        })
    }

    fn to_history_call(request: &Request, value_table: &mut ValueTable) -> (Value, Call) {
        match *request {
            Request::Add { key, amount } => (intern_key(key, value_table), Call::Increment(i64::from(amount))),
            Request::Read(key) => (intern_key(key, value_table), Call::Read),
        }
    }

    fn to_history_answer(response: &Response<AddResult>, _: &mut ValueTable) -> Option<Answer> {
        Some(match response {
            Response::Added(_) => Answer::Done,
            Response::Sum(sum) => Answer::Number(sum.cast_signed()),
        })
    }
}
