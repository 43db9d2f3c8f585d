//! The objects that a history can describe: their names, operations and default checks.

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
}

/// The description of a model.
pub struct ModelInfo {
    /// The model that this entry describes.
    pub model: Model,
    /// The name used in history files and on the command line.
    pub name: &'static str,
    /// One line for help texts.
    pub summary: &'static str,
    /// The operations, as named in files.
    pub operations: &'static [&'static str],
    /// Whether every operation must have a `key`.
    pub needs_key: bool,
    /// The check to run if the user names none.
    pub check: &'static str,
}

/// All models, in the order of [`Model`].
pub const MODELS: &[ModelInfo] = &[
    info(Model::Register, "register", "a register: read, write", &["read", "write"], "linearizable"),
    info(Model::CasRegister, "cas-register", "a register with compare-and-set", &["read", "write", "cas"], "linearizable"),
    info(
        Model::MultiRegister,
        "multi-register",
        "registers under keys; transactions of reads and writes are atomic",
        &["read", "write", "cas", "txn"],
        "linearizable",
    ),
    ModelInfo {
        needs_key: true,
        ..info(Model::Kv, "kv", "texts by key: get, put, append", &["get", "put", "append"], "linearizable")
    },
    info(Model::Mutex, "mutex", "a lock: acquire, release", &["acquire", "release"], "linearizable"),
    info(
        Model::Queue,
        "queue",
        "a first-in, first-out queue; dequeue returns null when empty",
        &["enqueue", "dequeue"],
        "linearizable",
    ),
    info(Model::Stack, "stack", "a last-in, first-out stack; pop returns null when empty", &["push", "pop"], "linearizable"),
    info(Model::Set, "set", "a set of values", &["add", "remove", "contains", "read"], "linearizable"),
    info(Model::Counter, "counter", "a counter: add a whole number, read", &["add", "read"], "linearizable"),
    info(Model::ListAppend, "list-append", "transactions that append to lists and read them", &["txn"], "strict-serializable"),
    info(Model::RwRegister, "rw-register", "transactions that read and write registers", &["txn"], "strict-serializable"),
    info(Model::UniqueIds, "unique-ids", "a generator of unique ids", &["generate"], "unique"),
    info(Model::Broadcast, "broadcast", "messages that every node should receive", &["broadcast", "read"], "nothing-lost"),
    info(
        Model::OwnedMutex,
        "owned-mutex",
        "a lock that only its holder can release: acquire, release",
        &["acquire", "release"],
        "linearizable",
    ),
    info(
        Model::ReentrantMutex,
        "reentrant-mutex",
        "a lock that its holder can acquire again, and must release as often",
        &["acquire", "release"],
        "linearizable",
    ),
    info(
        Model::FencedMutex,
        "fenced-mutex",
        "a lock that gives each holder a greater fencing token: acquire, release",
        &["acquire", "release"],
        "linearizable",
    ),
    info(
        Model::Semaphore,
        "semaphore",
        "a number of permits, each of which one client can hold: acquire, release",
        &["acquire", "release"],
        "linearizable",
    ),
    info(Model::Bank, "bank", "accounts with balances: transfer, read", &["transfer", "read"], "bank"),
    info(Model::Log, "log", "append-only logs by key, as in Kafka", &["send", "poll", "assign", "subscribe"], "log"),
    info(Model::Echo, "echo", "a service that returns each request", &["echo"], "echo"),
];

/// Describes a model whose operations need no key.
const fn info(
    model: Model,
    name: &'static str,
    summary: &'static str,
    operations: &'static [&'static str],
    check: &'static str,
) -> ModelInfo {
    ModelInfo { model, name, summary, operations, needs_key: false, check }
}

impl Model {
    /// The description of this model.
    pub fn info(self) -> &'static ModelInfo {
        &MODELS[self as usize]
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
