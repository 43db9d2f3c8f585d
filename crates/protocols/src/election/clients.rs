//! Client requests in the election protocols: an update stands for work that only the leader may do, and a read asks a node who
//! the leader is.

use quorate::prelude::*;
use quorate::run::unsupported_message;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// Only a leader answers. A follower redirects the client.
    Work,
    /// Every node that knows a leader answers.
    WhoLeads,
}

/// The leader, according to the node that answers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Leader(pub NodeId);

/// Elections replicate no data, so no operation is recorded in the history. Clients only measure the availability of a leader.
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

    fn concerns(_: &Request) -> bool {
        false
    }

    fn call(_: &Request, _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Read)
    }

    fn answer(_: &Leader, _: &mut ValueTable) -> Option<Answer> {
        None
    }
}
