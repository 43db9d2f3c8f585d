//! The objects that protocols offer to clients. An object defines its requests and their representation in a history. A protocol
//! that implements an object can use all workloads and history checks for that object.

pub mod broadcast;
pub mod job;
mod kinds;
pub mod register;
pub mod set;

pub use crate::blocks::machine;
pub use broadcast::Broadcast;
pub use job::Jobs;
pub use kinds::{Counter, KeyValue, Lists, Locks};
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
use quorate_engine::workload::ClientOperation;
pub use register::Register;
pub use set::Set;

/// An object that clients use, such as a register or a lock.
pub trait Object: 'static {
    type Request;
    type Response;

    /// The sequential model against which histories are checked.
    const MODEL: Model;
    /// The history checks that a protocol must pass by default.
    const GUARANTEES: &'static [&'static str] = &["linearizable"];
    /// Whether an update adds its key to a set. A scenario with `schema = 2` then gives each update a fresh key by default.
    const KEYS_ARE_ELEMENTS: bool = false;

    /// Converts a scenario's operation into a request. `number` is unique within a run, so unique values can be derived from it.
    ///
    /// # Errors
    /// If the object does not support the operation. The message lists the supported operations.
    fn request(number: u64, operation: &ClientOperation) -> Result<Self::Request, String>;

    /// Whether histories include the request.
    fn is_in_history(_request: &Self::Request) -> bool {
        true
    }

    /// Translates a request into its key (null if the object has no keys) and its call. `names` interns keys and values.
    fn to_history_call(request: &Self::Request, names: &mut ValueTable) -> (Value, Call);

    /// Translates a response into an answer, or into `None` if the operation had no effect.
    fn to_history_answer(response: &Self::Response, names: &mut ValueTable) -> Option<Answer>;
}

/// An object whose answers follow no sequential model, so that only the protocol's own checks can judge them. Implementing this
/// trait implements [`Object`], with an empty history and no guarantees.
pub trait ObjectWithoutHistory: 'static {
    type Request;
    type Response;

    /// See [`Object::request`].
    ///
    /// # Errors
    /// If the object does not support the operation. The message lists the supported operations.
    fn request(number: u64, operation: &ClientOperation) -> Result<Self::Request, String>;
}

#[diagnostic::do_not_recommend]
impl<O: ObjectWithoutHistory> Object for O {
    type Request = <O as ObjectWithoutHistory>::Request;
    type Response = <O as ObjectWithoutHistory>::Response;

    const MODEL: Model = Model::NoHistory;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(number: u64, operation: &ClientOperation) -> Result<Self::Request, String> {
        <O as ObjectWithoutHistory>::request(number, operation)
    }

    fn is_in_history(_: &Self::Request) -> bool {
        false
    }

    fn to_history_call(_: &Self::Request, _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Read)
    }

    fn to_history_answer(_: &Self::Response, _: &mut ValueTable) -> Option<Answer> {
        None
    }
}

/// The empty object, for protocols without clients.
impl Object for () {
    type Request = ();
    type Response = ();

    const MODEL: Model = Model::NoHistory;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, _: &ClientOperation) -> Result<(), String> {
        Err("the protocol has no clients; remove the operations".to_string())
    }

    fn is_in_history(_: &()) -> bool {
        false
    }

    fn to_history_call(_: &(), _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Read)
    }

    fn to_history_answer(_: &(), _: &mut ValueTable) -> Option<Answer> {
        None
    }
}

/// The error for an operation that the protocol does not support.
pub fn unsupported_message(operation: &ClientOperation) -> String {
    format!("the protocol does not support {}; use reads and updates", operation.name())
}
