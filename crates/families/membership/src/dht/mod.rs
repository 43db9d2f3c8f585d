//! The parts that Chord and Kademlia share: identifiers, the lookups of clients, and the check of their answers.

mod ids;
pub(crate) mod report;

pub(crate) use ids::{Contact, IdSpace, Key};
use quorate::objects::unsupported_message;
use quorate::prelude::*;
use std::fmt;
use std::marker::PhantomData;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Find {
    pub(crate) key: u32,
}

/// The node that is responsible for a key.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Owner(pub(crate) NodeId);

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Each read and each update of a workload looks up its key. The history only serves to show the answers.
pub(crate) struct Lookups<R>(PhantomData<R>);

impl<R: fmt::Display + 'static> Object for Lookups<R> {
    type Request = Find;
    type Response = R;

    const MODEL: Model = Model::Register;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Find, String> {
        match *operation {
            ClientOperation::Read { key } | ClientOperation::Update { key, .. } => Ok(Find { key }),
            _ => Err(unsupported_message(operation)),
        }
    }

    fn to_history_call(request: &Find, names: &mut ValueTable) -> (Value, Call) {
        (names.int(request.key.into()), Call::Read)
    }

    fn to_history_answer(response: &R, names: &mut ValueTable) -> Option<Answer> {
        Some(Answer::Value(names.text(&response.to_string())))
    }
}

#[derive(Clone, Copy, Debug, Metric)]
pub(crate) enum Measure {
    /// Hops of a client's lookup: to the key's predecessor in Chord, and to the closest node in Kademlia.
    #[metric("lookup.hops")]
    Hops,
    /// Requests of a client's lookup to other nodes, without retransmissions.
    #[metric("lookup.requests")]
    Requests,
}
