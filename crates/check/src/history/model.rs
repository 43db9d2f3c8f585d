//! Lists the *models*: the types of object that a history can describe, with their names, operations and default checks.

/// The type of object on which a history's operations act. [`MODELS`] describes each.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[allow(missing_docs, reason = "MODELS has a summary of each")]
pub enum Model {
    Register,
    CasRegister,
    MultiRegister,
    Kv,
    Mutex,
    Queue,
    Stack,
    Set,
    Counter,
    ListAppend,
    RwRegister,
    UniqueIds,
    Broadcast,
    OwnedMutex,
    ReentrantMutex,
    FencedMutex,
    Semaphore,
    Bank,
    Log,
    Echo,
    /// Of an object whose answers follow no model. Its histories are empty, and no file or check names it.
    NoHistory,
}

/// The description of a model.
pub struct ModelInfo {
    /// The model that this entry describes.
    pub model: Model,
    /// The name used in history files and on the command line.
    pub name: &'static str,
    /// A one-line description for the help.
    pub summary: &'static str,
    /// The operations, as named in files.
    pub operations: &'static [&'static str],
    /// Whether every operation must have a `key`.
    pub needs_key: bool,
    /// The check to run if the user names none.
    pub check: &'static str,
}

/// All models that a file can name, in the order of [`Model`].
pub const MODELS: &[ModelInfo] = &[
    info(Model::Register, "register", "a register: read, write", &["read", "write"]),
    info(Model::CasRegister, "cas-register", "a register with compare-and-set", &["read", "write", "cas"]),
    info(
        Model::MultiRegister,
        "multi-register",
        "keyed registers with atomic read/write transactions",
        &["read", "write", "cas", "txn"],
    ),
    ModelInfo {
        needs_key: true,
        ..info(Model::Kv, "kv", "a key-value store of strings: get, put, append", &["get", "put", "append"])
    },
    info(Model::Mutex, "mutex", "a lock: acquire, release", LOCK_OPERATIONS),
    info(Model::Queue, "queue", "a first-in, first-out queue; dequeue returns null when empty", &["enqueue", "dequeue"]),
    info(Model::Stack, "stack", "a last-in, first-out stack; pop returns null when empty", &["push", "pop"]),
    info(Model::Set, "set", "a set of values", &["add", "remove", "contains", "read"]),
    info(Model::Counter, "counter", "a counter: add a whole number, read", &["add", "read"]),
    info(Model::ListAppend, "list-append", "transactions that append to lists and read them", &["txn"])
        .with_check("strict-serializable"),
    info(Model::RwRegister, "rw-register", "transactions that read and write registers", &["txn"])
        .with_check("strict-serializable"),
    info(Model::UniqueIds, "unique-ids", "a generator of unique ids", &["generate"]).with_check("unique"),
    info(Model::Broadcast, "broadcast", "messages that every node should receive", &["broadcast", "read"])
        .with_check("nothing-lost"),
    info(Model::OwnedMutex, "owned-mutex", "a lock that only its holder can release: acquire, release", LOCK_OPERATIONS),
    info(Model::ReentrantMutex, "reentrant-mutex", "a lock that its holder can reacquire, with a hold count", LOCK_OPERATIONS),
    info(Model::FencedMutex, "fenced-mutex", "a lock with increasing fencing tokens: acquire, release", LOCK_OPERATIONS),
    info(Model::Semaphore, "semaphore", "a counting semaphore: acquire, release", LOCK_OPERATIONS),
    info(Model::Bank, "bank", "accounts with balances: transfer, read", &["transfer", "read"]).with_check("bank"),
    info(Model::Log, "log", "keyed append-only logs, as in Kafka", &["send", "poll", "assign", "subscribe"]).with_check("log"),
    info(Model::Echo, "echo", "a service that returns each request unchanged", &["echo"]).with_check("echo"),
];

const NO_HISTORY: ModelInfo = info(Model::NoHistory, "none", "an object without a history", &[]);

const LOCK_OPERATIONS: &[&str] = &["acquire", "release"];

/// Describes a model whose operations need no key, and whose default check is linearizability.
const fn info(model: Model, name: &'static str, summary: &'static str, operations: &'static [&'static str]) -> ModelInfo {
    ModelInfo { model, name, summary, operations, needs_key: false, check: "linearizable" }
}

impl ModelInfo {
    const fn with_check(self, check: &'static str) -> ModelInfo {
        ModelInfo { check, ..self }
    }
}

impl Model {
    /// The description of this model.
    pub fn info(self) -> &'static ModelInfo {
        if self == Model::NoHistory { &NO_HISTORY } else { &MODELS[self as usize] }
    }

    /// The name used in history files and on the command line.
    pub fn name(self) -> &'static str {
        self.info().name
    }

    /// Looks up a model by name.
    pub fn named(name: &str) -> Option<Model> {
        MODELS.iter().find(|info| info.name == name).map(|info| info.model)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn models_are_listed_in_declaration_order() {
        for (model_info, index) in MODELS.iter().zip(0..) {
            assert_eq!(model_info.model as usize, index, "{}", model_info.name);
            assert_eq!(Model::named(model_info.name), Some(model_info.model));
        }
    }
}
