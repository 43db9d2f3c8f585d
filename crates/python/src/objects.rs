//! The built-in objects as one type of request and one of response, and their forms in Python (`operations.py`).

use crate::message::Content;
use crate::own::Own;
use crate::value::{Shape, Value};
use quorate_check::history::{self, Answer, Call, Model, ValueTable};
use quorate_engine::workload::ClientOperation;
use quorate_engine::{OpId, Sink, Wire};
use quorate_harness::machine::{self, Access};
use quorate_harness::objects::{Broadcast, Counter, Jobs, KeyValue, Lists, Locks, Object, Register, Set};
use quorate_harness::objects::{broadcast, job, register, set};
use quorate_harness::problems::kind::ProblemKind;
use quorate_harness::problems::{self, AtomicCommit, Consensus, TotalOrder};
use serde::Deserialize;
use std::fmt::{self, Debug, Formatter};

/// Declares the enums, whose variants delegate to the object of the same name.
macro_rules! objects {
    ($($object:ident),*) => {
        /// The value of a class's attribute `offers`.
        #[derive(Deserialize, Clone, Copy, PartialEq, Eq)]
        #[serde(rename_all = "kebab-case")]
        pub(crate) enum Offer {
            Nothing,
            $($object),*
        }

        #[derive(Clone, PartialEq, Eq, Hash)]
        pub(crate) enum Request {
            $($object(<$object as Object>::Request)),*
        }

        #[derive(Clone, PartialEq, Eq, Hash)]
        pub(crate) enum Response {
            $($object(<$object as Object>::Response)),*
        }

        impl Offer {
            pub(crate) fn model_and_guarantees(self) -> (Model, &'static [&'static str]) {
                match self {
                    Offer::Nothing => (Model::NoHistory, &[]),
                    $(Offer::$object => ($object::MODEL, $object::GUARANTEES)),*
                }
            }

            pub(crate) fn request(self, number: u64, operation: &ClientOperation) -> Result<Request, String> {
                match self {
                    Offer::Nothing => Err(NO_CLIENTS.to_string()),
                    $(Offer::$object => $object::request(number, operation).map(Request::$object)),*
                }
                // The advice names the option of the built-in protocols.
                .map_err(|reason| reason.replace("object = ", "the class's offers = "))
            }
        }

        /// The [`Declaration`](quorate_harness::declaration::Declaration) takes requests and the model from the class instead.
        impl Object for Offer {
            type Request = Request;
            type Response = Response;

            const MODEL: Model = Model::NoHistory;
            const GUARANTEES: &'static [&'static str] = &[];

            fn request(number: u64, operation: &ClientOperation) -> Result<Request, String> {
                Offer::Nothing.request(number, operation)
            }

            fn is_in_history(request: &Request) -> bool {
                match request {
                    $(Request::$object(request) => $object::is_in_history(request)),*
                }
            }

            fn to_history_call(request: &Request, names: &mut ValueTable) -> (history::Value, Call) {
                match request {
                    $(Request::$object(request) => $object::to_history_call(request, names)),*
                }
            }

            fn to_history_answer(response: &Response, names: &mut ValueTable) -> Option<Answer> {
                match response {
                    $(Response::$object(response) => $object::to_history_answer(response, names)),*
                }
            }
        }

        objects!(@transparent Request: $($object),*);
        objects!(@transparent Response: $($object),*);
    };
    (@transparent $name:ident: $($object:ident),*) => {
        impl Wire for $name {
            fn encode(&self, sink: &mut impl Sink) {
                match self {
                    $($name::$object(inner) => inner.encode(sink)),*
                }
            }
        }

        impl Debug for $name {
            fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
                match self {
                    $($name::$object(inner) => inner.fmt(f)),*
                }
            }
        }
    };
}

objects!(Register, KeyValue, Lists, Counter, Set, Broadcast, Locks, Jobs, Own, Consensus, AtomicCommit, TotalOrder);

const NO_CLIENTS: &str = "the class has no clients; give it an object, such as offers = \"register\", or remove the operations";

impl Offer {
    pub(crate) fn has_history(self) -> bool {
        !matches!(self, Offer::Nothing | Offer::Jobs | Offer::Own) && self.problem().is_none()
    }

    pub(crate) fn problem(self) -> Option<ProblemKind> {
        match self {
            Offer::Consensus => Some(ProblemKind::Consensus),
            Offer::AtomicCommit => Some(ProblemKind::AtomicCommit),
            Offer::TotalOrder => Some(ProblemKind::TotalOrder),
            _ => None,
        }
    }

    /// The names by which expressions know the requests.
    pub(crate) fn request_types(self) -> &'static [&'static str] {
        match self {
            Offer::Nothing | Offer::Own => &[],
            Offer::Register => &["read", "write"],
            Offer::KeyValue => &["read", "write", "compare_and_set", "transaction"],
            Offer::Lists => &["read", "write", "transaction"],
            Offer::Counter => &["read", "add"],
            Offer::Set => &["insert", "remove", "contains"],
            Offer::Broadcast => &["read", "broadcast"],
            Offer::Locks => &["acquire", "release"],
            Offer::Jobs => &["job"],
            Offer::Consensus => &["propose"],
            Offer::AtomicCommit => &["commit_request"],
            Offer::TotalOrder => &["broadcast"],
        }
    }

    /// Converts the answer to a request of the class `request`. The worker has checked its type.
    pub(crate) fn response(self, request: &str, answer: &Value) -> Option<Response> {
        use machine::Response as Machine;
        let optional = |value: &Value| value.as_number();
        let numbers = |list: &Value| list.as_items()?.iter().map(Value::as_number).collect::<Option<Vec<u64>>>();
        let is_true = *answer == Value::Bool(true);
        Some(match (self, request) {
            (Offer::Register, "Read") => Response::Register(register::Response::Value(optional(answer))),
            (Offer::Register, _) => Response::Register(register::Response::Done),
            (Offer::KeyValue, "Read") => Response::KeyValue(Machine::Value(optional(answer))),
            (Offer::KeyValue, "CompareAndSet") => {
                Response::KeyValue(if is_true { Machine::Swapped } else { Machine::Held(None) })
            }
            (Offer::KeyValue, "Transaction") => {
                Response::KeyValue(Machine::Values(answer.as_items()?.iter().map(optional).collect()))
            }
            (Offer::KeyValue, _) => Response::KeyValue(Machine::Done),
            (Offer::Lists, "Read") => Response::Lists(Machine::List(numbers(answer)?)),
            (Offer::Lists, "Transaction") => {
                Response::Lists(Machine::Lists(answer.as_items()?.iter().map(numbers).collect::<Option<_>>()?))
            }
            (Offer::Lists, _) => Response::Lists(Machine::Done),
            (Offer::Counter, "Read") => {
                Response::Counter(Machine::Count(if let Value::Int(sum) = answer { *sum } else { return None }))
            }
            (Offer::Counter, _) => Response::Counter(Machine::Done),
            (Offer::Set, "Contains") => Response::Set(set::Response::Contains(is_true)),
            (Offer::Set, _) => Response::Set(set::Response::Done),
            (Offer::Broadcast, "Read") => Response::Broadcast(broadcast::Response::Delivered(numbers(answer)?)),
            (Offer::Broadcast, _) => Response::Broadcast(broadcast::Response::Accepted),
            (Offer::Locks, "Acquire") => Response::Locks(optional(answer).map_or(Machine::Busy, Machine::Granted)),
            (Offer::Locks, _) => Response::Locks(if is_true { Machine::Done } else { Machine::NotHeld }),
            (Offer::Jobs, _) => Response::Jobs(job::Response::Done),
            (Offer::Own, _) => Response::Own(Content::new(answer.clone())),
            (Offer::Consensus, _) => Response::Consensus(problems::Response::Chosen(answer.as_number()?)),
            (Offer::AtomicCommit, _) => Response::AtomicCommit(problems::Response::Done),
            (Offer::TotalOrder, _) => Response::TotalOrder(problems::Response::Done),
            (Offer::Nothing, _) => return None,
        })
    }
}

impl Request {
    fn of_machine(&self) -> Option<&machine::Request> {
        match self {
            Request::KeyValue(request) | Request::Lists(request) | Request::Counter(request) | Request::Locks(request) => {
                Some(request)
            }
            _ => None,
        }
    }

    pub(crate) fn of_problem(&self) -> Option<problems::Request> {
        let (Request::Consensus(request) | Request::AtomicCommit(request) | Request::TotalOrder(request)) = self else {
            return None;
        };
        Some(*request)
    }

    pub(crate) fn is_update(&self) -> bool {
        match self {
            Request::Register(request) => matches!(request, register::Request::Write(..)),
            Request::Set(request) => !matches!(request, set::Request::Contains(_)),
            Request::Broadcast(request) => matches!(request, broadcast::Request::Broadcast(_)),
            Request::Own(request) => !request.is_read,
            _ => self.of_problem().is_some() || self.of_machine().is_some_and(machine::Request::may_change_state),
        }
    }

    /// Whether this answer promises that the replicas hold the request.
    pub(crate) fn has_changed_state(&self, response: &Response) -> bool {
        match (self, response) {
            (Request::Consensus(proposal), Response::Consensus(answer)) => *answer == problems::Response::Chosen(proposal.value),
            _ => self.is_update() && response.is_success(),
        }
    }

    /// See [`quorate_engine::Actor::observed_value`].
    pub(crate) fn observed_value(&self, response: &Response) -> Option<(u32, u64)> {
        let (Response::KeyValue(response) | Response::Locks(response)) = response else { return None };
        self.of_machine()?.observed_value(response)
    }

    pub(crate) fn to_python(&self, operation: OpId) -> Value {
        use machine::Request as Machine;
        let (small, large) = (|number: &u32| Value::Int((*number).into()), |number: &u64| Value::number(*number));
        let record = |tag: &str, fields: &[Value]| Value::Record(Shape::of(tag), [&[small(&operation.0)], fields].concat());
        let read = |key: &u32| record("quorate.operations.Read id key", &[small(key)]);
        let write = |key: &u32, value: &u64| record("quorate.operations.Write id key value", &[small(key), large(value)]);
        let access = |access: &Access| match access {
            Access::Read(key) => read(key),
            Access::Write(key, value) => write(key, value),
        };
        match (self, self.of_machine()) {
            (Request::Register(register::Request::Read(key)), _) | (_, Some(Machine::Read(key))) => read(key),
            (Request::Register(register::Request::Write(key, value)), _) | (_, Some(Machine::Write(key, value))) => {
                write(key, value)
            }
            (Request::Set(set::Request::Add(element)), _) => record("quorate.operations.Insert id element", &[small(element)]),
            (Request::Set(set::Request::Remove(element)), _) => record("quorate.operations.Remove id element", &[small(element)]),
            (Request::Set(set::Request::Contains(element)), _) => {
                record("quorate.operations.Contains id element", &[small(element)])
            }
            (Request::Broadcast(broadcast::Request::Read), _) => read(&0),
            (
                Request::Broadcast(broadcast::Request::Broadcast(message))
                | Request::TotalOrder(problems::Request { value: message, .. }),
                _,
            ) => record("quorate.operations.Broadcast id message", &[large(message)]),
            (Request::Consensus(proposal), _) => {
                record("quorate.operations.Propose id key value", &[small(&proposal.key), large(&proposal.value)])
            }
            (Request::AtomicCommit(request), _) => {
                record("quorate.operations.CommitRequest id transaction", &[large(&request.value)])
            }
            (Request::Own(request), _) => request.to_python(operation),
            (Request::Jobs(job), _) => record("quorate.operations.Job id key size", &[small(&job.key), large(&job.size)]),
            (_, Some(Machine::Cas { key, expected, value })) => {
                let expected = expected.as_ref().map_or(Value::None, large);
                record("quorate.operations.CompareAndSet id key expected value", &[small(key), expected, large(value)])
            }
            (_, Some(Machine::Transaction(steps))) => {
                record("quorate.operations.Transaction id steps", &[Value::tuple(steps.iter().map(access))])
            }
            (_, Some(Machine::Add(key, amount))) => {
                record("quorate.operations.Add id key amount", &[small(key), Value::Int(*amount)])
            }
            (_, Some(Machine::Acquire { key, owner })) => {
                record("quorate.operations.Acquire id key owner", &[small(key), small(owner)])
            }
            (_, Some(Machine::Release { key, owner, token })) => {
                record("quorate.operations.Release id key owner token", &[small(key), small(owner), large(token)])
            }
            (_, Some(Machine::Change(_)) | None) => unreachable!("no object makes {self:?}"),
        }
    }
}

impl Response {
    pub(crate) fn of_problem(&self) -> Option<problems::Response> {
        let (Response::Consensus(answer) | Response::AtomicCommit(answer) | Response::TotalOrder(answer)) = self else {
            return None;
        };
        Some(*answer)
    }

    /// Whether an update with this response has taken effect.
    pub(crate) fn is_success(&self) -> bool {
        use machine::Response::{Busy, Held, NotHeld};
        !matches!(self, Response::KeyValue(Held(_)) | Response::Locks(Busy | NotHeld))
    }
}
