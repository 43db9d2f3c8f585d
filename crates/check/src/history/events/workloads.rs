//! Lists the supported workloads of Jepsen, Maelstrom and similar tools: what their operations mean, and which model (object
//! type) describes them. To add a workload, add a row to [`WORKLOADS`]. Also add a row to [`OPERATIONS`] for each operation whose
//! events encode the argument or answer differently from the native history format, `quorate/1`.

use crate::history::Model;

/// Describes how events encode an operation.
pub(super) struct Notation {
    /// The name in events.
    pub(super) name: &'static str,
    /// The name in `quorate/1`.
    pub(super) operation: &'static str,
    /// How the invocation's value encodes the argument.
    pub(super) argument: Encoding,
    /// How the value of a successful completion encodes the answer.
    pub(super) answer: Encoding,
}

/// How an event's value encodes an argument or answer of `quorate/1`.
#[derive(Clone, Copy)]
pub(super) enum Encoding {
    /// The value needs no translation.
    Value,
    /// The value is ignored; the argument or answer is always this JSON.
    Constant(&'static str),
    /// The value is a list, and each element is the answer of a separate operation.
    ListOfAnswers,
    /// The value is a fencing token or a map that contains one. Any other value means "no token".
    FencingToken,
    /// The value matches this pattern (see [`shape`](super::shape)).
    Pattern(&'static str),
}

const fn answer_only(name: &'static str) -> Notation {
    Notation { name, operation: name, argument: Encoding::Constant("null"), answer: Encoding::Value }
}

const fn argument_only(name: &'static str) -> Notation {
    Notation { name, operation: name, argument: Encoding::Value, answer: Encoding::Constant("null") }
}

const fn without_values(name: &'static str, operation: &'static str) -> Notation {
    Notation { name, operation, argument: Encoding::Constant("null"), answer: Encoding::Constant("null") }
}

/// The operations whose values need translation. For all others, such as `txn`, the values are the argument and the answer.
const OPERATIONS: &[Notation] = &[
    answer_only("read"),
    answer_only("get"),
    answer_only("dequeue"),
    answer_only("pop"),
    answer_only("generate"),
    argument_only("write"),
    argument_only("put"),
    argument_only("append"),
    argument_only("enqueue"),
    argument_only("push"),
    argument_only("add"),
    argument_only("remove"),
    argument_only("broadcast"),
    argument_only("assign"),
    argument_only("subscribe"),
    without_values("acquire", "acquire"),
    without_values("release", "release"),
    without_values("lock", "acquire"),
    without_values("unlock", "release"),
    Notation { name: "drain", answer: Encoding::ListOfAnswers, ..answer_only("dequeue") },
    // A compare-and-set whose comparison fails is logged as a failed operation, so a successful one always returned true.
    Notation { answer: Encoding::Constant("true"), ..argument_only("cas") },
    Notation { argument: Encoding::Pattern(r#"{"from":"$0","to":"$1","amount":"$2"}"#), ..argument_only("transfer") },
    Notation {
        argument: Encoding::Pattern(r#"[["send","$key","$argument"]]"#),
        answer: Encoding::Pattern(r#"[["send","$key",["$answer","$argument"]]]"#),
        ..argument_only("send")
    },
    Notation {
        argument: Encoding::Pattern(r#"[["poll"]]"#),
        answer: Encoding::Pattern(r#"[["poll","$answer"]]"#),
        ..argument_only("poll")
    },
    // Maelstrom records the whole message.
    Notation { answer: Encoding::Pattern(r#"{"echo":"$answer"}"#), ..argument_only("echo") },
];

/// Notations that override [`OPERATIONS`] for one model.
const MODEL_OPERATIONS: &[(Model, Notation)] = &[
    // Jepsen's causal-reverse test inserts rows.
    (Model::Set, Notation { name: "write", ..argument_only("add") }),
    (Model::FencedMutex, Notation { answer: Encoding::FencingToken, ..without_values("acquire", "acquire") }),
    (Model::FencedMutex, Notation { answer: Encoding::FencingToken, ..without_values("lock", "acquire") }),
];

fn notations(model: Model) -> impl Iterator<Item = &'static Notation> {
    MODEL_OPERATIONS.iter().filter(move |(other, _)| *other == model).map(|(_, notation)| notation).chain(OPERATIONS)
}

/// Looks up an operation by its name in events. Returns `None` if it needs no translation.
pub(super) fn find_notation(name: &str, model: Model) -> Option<&'static Notation> {
    notations(model).find(|notation| notation.name == name)
}

/// Looks up an operation by its name in `quorate/1`. Returns `None` if it needs no translation.
pub(super) fn find_notation_by_native_name(operation: &str, model: Model) -> Option<&'static Notation> {
    find_notation(operation, model).filter(|notation| notation.operation == operation)
}

/// Operations that are skipped, because they act on the client or on the test rather than on the object.
pub(super) const IGNORED_OPERATIONS: &[&str] = &["crash", "debug-topic-partitions"];

/// Whether some workload has an operation of this name.
pub(super) fn is_client_operation(name: &str) -> bool {
    name == FINAL_READ || WORKLOADS.iter().any(|workload| workload.operations.contains(&name))
}

/// The name that some Jepsen tests give to a `read` that is final.
pub(super) const FINAL_READ: &str = "final-read";

/// The operation name of a transaction. Some tools omit it.
pub(super) const TRANSACTION: &str = "txn";

/// The access types within transactions that help to identify the model.
pub(super) const ACCESSES: &[&str] = &["append"];

/// Whether a value is a list of accesses, such as `[["r","x",null]]`.
pub(super) fn is_transaction(value: &str) -> bool {
    let first_access = value.strip_prefix("[[\"").and_then(|rest| rest.split_once("\","));
    first_access.is_some_and(|(name, _)| ["r", "w", "read", "write"].contains(&name) || ACCESSES.contains(&name))
}

/// What the reads of a history return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ReadKind {
    /// A scalar, null, or a value of the same shape as the written values.
    Single,
    /// A list or a set.
    Collection,
    Map,
}

impl ReadKind {
    fn of(json: &str) -> ReadKind {
        match json.as_bytes().first() {
            Some(b'[') => ReadKind::Collection,
            Some(b'{') => ReadKind::Map,
            _ => ReadKind::Single,
        }
    }
}

/// A workload of another test tool, recognised by its operations.
struct Workload {
    /// The names of all its operations, plus the access types from [`ACCESSES`] that its transactions use.
    operations: &'static [&'static str],
    /// What its reads return. `None` if it has no reads outside transactions, or if their results do not affect the model.
    reads: Option<ReadKind>,
    model: Model,
    /// The check that this workload normally uses, if it differs from the model's default.
    check: Option<&'static str>,
}

const fn workload(operations: &'static [&'static str], reads: Option<ReadKind>, model: Model) -> Workload {
    Workload { operations, reads, model, check: None }
}

/// The first workload that includes all operations of a history determines the model.
const WORKLOADS: &[Workload] = &[
    workload(&["read", "write"], Some(ReadKind::Single), Model::Register),
    workload(&["read", "write", "cas"], Some(ReadKind::Single), Model::CasRegister),
    workload(&["get", "put", "append"], None, Model::Kv),
    workload(&["txn"], None, Model::RwRegister),
    workload(&["txn", "append"], None, Model::ListAppend),
    // These set and counter workloads require only eventual consistency.
    Workload { check: Some("nothing-lost"), ..workload(&["add", "read"], Some(ReadKind::Collection), Model::Set) },
    Workload { check: Some("final-reads"), ..workload(&["add", "read"], Some(ReadKind::Single), Model::Counter) },
    workload(&["add", "remove", "contains", "read"], Some(ReadKind::Collection), Model::Set),
    Workload { check: Some("causal-reverse"), ..workload(&["write", "read"], Some(ReadKind::Collection), Model::Set) },
    workload(&["broadcast", "read"], Some(ReadKind::Collection), Model::Broadcast),
    workload(&["generate"], None, Model::UniqueIds),
    workload(&["enqueue", "dequeue"], None, Model::Queue),
    Workload { check: Some("total-queue"), ..workload(&["enqueue", "dequeue", "drain"], None, Model::Queue) },
    workload(&["push", "pop"], None, Model::Stack),
    workload(&["acquire", "release", "lock", "unlock"], None, Model::Mutex),
    workload(&["transfer", "read"], None, Model::Bank),
    workload(&["send", "poll", "assign", "subscribe"], None, Model::Log),
    workload(&["echo"], None, Model::Echo),
];

/// Guesses the model of a history from its operations and access types. Also returns the workload's check if it differs from the
/// model's default. `read_answer` and `written_value` are the JSON of a sample read result and a sample write.
pub(super) fn guess(
    operations: &[&str],
    read_answer: Option<&str>,
    written_value: Option<&str>,
) -> Option<(Model, Option<&'static str>)> {
    let written_kind = written_value.map(ReadKind::of);
    let reads = read_answer.map(ReadKind::of).map(|kind| if written_kind == Some(kind) { ReadKind::Single } else { kind });
    let matches_history = |workload: &&Workload| {
        let reads_match = reads.is_none() || workload.reads.is_none() || workload.reads == reads;
        reads_match && operations.iter().all(|operation| workload.operations.contains(operation))
    };
    WORKLOADS.iter().find(matches_history).map(|workload| (workload.model, workload.check))
}
