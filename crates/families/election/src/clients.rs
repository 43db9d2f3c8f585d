//! Client requests in the election protocols: an update stands for work that only the leader may do, and a read asks a node who
//! the leader is.

use quorate::objects::unsupported_message;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// A task that only the leader may do. A follower redirects the client to the leader.
    Work,
    /// Asks who the leader is. Any node that knows the leader answers.
    WhoLeads,
}

/// The response to either request: the current leader, according to the responding node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Leader(pub NodeId);

/// Elections replicate no data, so there is no history to check. Clients only measure whether a leader is available.
impl objects::ObjectWithoutHistory for Leader {
    type Request = Request;
    type Response = Leader;

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match operation {
            ClientOperation::Update { .. } => Ok(Request::Work),
            ClientOperation::Read { .. } => Ok(Request::WhoLeads),
            _ => Err(unsupported_message(operation)),
        }
    }
}
