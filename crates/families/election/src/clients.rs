//! Client requests in the election protocols: an update stands for work that only the leader may do, and a read asks a node who
//! the leader is.

use quorate::prelude::*;
use quorate::run::unsupported_message;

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
impl Object for Leader {
    type Request = Request;
    type Response = Leader;

    const MODEL: Model = Model::Register;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match operation {
            ClientOperation::Update { .. } => Ok(Request::Work),
            ClientOperation::Read { .. } => Ok(Request::WhoLeads),
            _ => Err(unsupported_message(operation)),
        }
    }

    /// Excludes every request from the history, so `call` and `answer` are only placeholders.
    fn is_in_history(_: &Request) -> bool {
        false
    }

    fn to_history_call(_: &Request, _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Read)
    }

    fn to_history_answer(_: &Leader, _: &mut ValueTable) -> Option<Answer> {
        None
    }
}
