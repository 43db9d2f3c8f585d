//! [`Object`] implementations for the replicated state machine ([`crate::machine`]), used by protocols that order commands.

use super::Object;
use crate::blocks::machine;
use crate::blocks::machine::{Request, Response};
use crate::judging::judge::history_parts;
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
use quorate_engine::workload::ClientOperation;

macro_rules! object {
    ($(#[$comment:meta])* $name:ident, $kind:ident, $model:ident, $guarantees:expr) => {
        $(#[$comment])*
        pub struct $name;

        impl Object for $name {
            type Request = Request;
            type Response = Response;

            const MODEL: Model = Model::$model;
            const GUARANTEES: &'static [&'static str] = $guarantees;

            fn request(number: u64, operation: &ClientOperation) -> Result<Request, String> {
                machine::Object::$kind.request(number, operation)
            }

            fn is_in_history(request: &Request) -> bool {
                !matches!(request, Request::Change(_))
            }

            fn to_history_call(request: &Request, names: &mut ValueTable) -> (Value, Call) {
                (history_parts(machine::Object::$kind).0)(request, names)
            }

            fn to_history_answer(response: &Response, names: &mut ValueTable) -> Option<Answer> {
                (history_parts(machine::Object::$kind).1)(response, names)
            }
        }
    };
}

object!(
    /// One register per key, with compare-and-set and transactions.
    KeyValue,
    Kv,
    MultiRegister,
    &["linearizable"]
);
object!(
    /// One append-only list per key, with transactions of reads and appends.
    Lists,
    ListAppend,
    ListAppend,
    &["linearizable", "strict-serializable"]
);
object!(
    /// One counter per key.
    Counter,
    Counter,
    Counter,
    &["linearizable"]
);
object!(
    /// One lock per key, with fencing tokens.
    Locks,
    Lock,
    Mutex,
    &["linearizable", "mutual-exclusion"]
);
