//! The object of protocols whose clients only ask for timestamps.

use quorate::objects::unsupported_message;
use quorate::prelude::*;
use std::marker::PhantomData;

/// The request: each read and each update of a workload asks for one timestamp.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Timestamp;

/// Answers with a `T`. The protocols' own checks judge the answers, so the history is empty.
pub(crate) struct Timestamps<T>(PhantomData<T>);

impl<T: 'static> objects::ObjectWithoutHistory for Timestamps<T> {
    type Request = Timestamp;
    type Response = T;

    fn request(_: u64, operation: &ClientOperation) -> Result<Timestamp, String> {
        match operation {
            ClientOperation::Read { .. } | ClientOperation::Update { .. } => Ok(Timestamp),
            _ => Err(unsupported_message(operation)),
        }
    }
}
