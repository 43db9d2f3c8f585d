//! Clients of a failure detector. Each read or update asks the contacted node how many members it lists.

use quorate::objects::unsupported_message;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct CountMembers;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Members(pub(crate) u32);

impl objects::ObjectWithoutHistory for Members {
    type Request = CountMembers;
    type Response = Members;

    fn request(_: u64, operation: &ClientOperation) -> Result<CountMembers, String> {
        match operation {
            ClientOperation::Read { .. } | ClientOperation::Update { .. } => Ok(CountMembers),
            _ => Err(unsupported_message(operation)),
        }
    }
}
