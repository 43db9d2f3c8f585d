//! Declares the keys of `[workload]`. Each constant lists the keys of the subsection that it is named after.

use super::{Key, ValueShape, key, latency_key};

pub(super) const WORKLOAD: &[Key] = &[
    key("updates", "[workload.updates]", "Updates of the replicated state.").table_or_tables(UPDATES),
    key("removes", "[workload.removes]",
        "Removals of set elements or characters, or decrements of a counter.").table_or_tables(REMOVES),
    key("edits", "[workload.edits]", "Edits of a replicated text.").table_or_tables(EDITS),
    key("moves", "[workload.moves]", "Moves of nodes in a replicated tree.").table_or_tables(MOVES),
    key("reads", "[workload.reads]", "Reads of the replicated state.").table_or_tables(READS),
    key("clears", "[workload.clears]", "Operations that delete everything under a key.").table_or_tables(READS),
    key("transactions", "[[workload.transactions]]",
        "Atomic reads and updates of several registers.").table_or_tables(TRANSACTIONS),
    key("changes", "[workload.changes]",
        "Changes of membership or leadership, as an operator would make them.").table_or_tables(CHANGES),
    key("trace", "path",
        "Recorded editing session to replay: a JSON file (optionally gzipped) or inline JSON. Replica k makes the edits of agent k.")
    .with_shape(ValueShape::File),
    key("contacts", "SET",
        "Nodes that `clients` know: their default homes, and those among which `ask` and `retries` choose. Default: all."),
    key("clients", "[[workload.clients]]", "Clients that generate random operations.").tables(CLIENTS),
];

const UPDATES: &[Key] =
    &[AT, FROM, COUNT, EVERY, KEY, key("amount", "whole number", "Amount to add to a counter. Default: 1."), TIMEOUT];

const REMOVES: &[Key] =
    &[AT, FROM, COUNT, EVERY, KEY, key("amount", "whole number", "Amount to subtract from a counter. Default: 1."), TIMEOUT];

const EDITS: &[Key] = &[
    AT, FROM, COUNT, EVERY,
    key("place", "whole number", "Position of the edit: the number of characters before it. Default: random."),
    key("delete", "whole number", "Number of characters to delete after the position. Default: 0."),
    key("insert", "text", "Text to insert at the position. Default: \"\"."),
    TIMEOUT,
];

const MOVES: &[Key] = &[
    AT, FROM, COUNT, EVERY,
    key("key", "whole number", "Tree node to move, created if missing. The root, 0, cannot move.").required(),
    key("parent", "whole number", "New parent of the tree node. Default: random."),
    TIMEOUT,
];

/// `[workload.clears]` has the same keys as `[workload.reads]`.
const READS: &[Key] = &[AT, FROM, COUNT, EVERY, KEY, TIMEOUT];

const TRANSACTIONS: &[Key] = &[
    AT, FROM, COUNT, EVERY, KEY,
    key("reads", "whole number", "Number of registers to read, starting at `key`. Default: 0."),
    key("updates", "whole number", "Number of registers to update after the reads, starting at `key`. Default: 0."),
    key("amount", "whole number", "Amount to add to each updated register that holds a number. Default: 1."),
    TIMEOUT,
];

/// An entry needs exactly one of `add`, `learn`, `remove`, `members` and `lead`.
const CHANGES: &[Key] = &[
    AT, FROM, COUNT, EVERY,
    key("add", "SET", "Nodes to add as voting members."),
    key("learn", "SET", "Nodes to add as learners, which replicate but do not vote."),
    key("remove", "SET", "Members to remove."),
    key("members", "SET", "The complete new set of members."),
    key("lead", "node", "Node to make the leader."),
    TIMEOUT,
];

const AT: Key = key("at", "duration", "Time of the first operation.").required();
const FROM: Key = key("from", "SET", "Replicas to send the operation to. Each replica has its own client.").required();
const COUNT: Key = key("count", "whole number", "Number of operations for each replica. Default: 1.");
const EVERY: Key = key("every", "duration", "Time between two operations. Required if `count` is above 1.");
const KEY: Key = key("key", "whole number", "Key of the register or other object. Default: 0.");
const TIMEOUT: Key = key("timeout", "duration", "Time after which the client gives up; the outcome is unknown. Default: never.");

/// An entry needs exactly one of `rate`, `every`, `think` and `sends`.
const CLIENTS: &[Key] = &[
    key("name", "a-z, 0-9 and -",
        "Seeds these clients' random choices, so that editing other entries does not affect them. Default: the entry's position."),
    key("odds", "probability", "Fraction of the seeds in which these clients exist. Default: 1."),
    key("count", "whole number", "Number of clients. Default: 1."),
    key("homes", "SET",
        "Home replicas, assigned to the clients round robin. With [regions], a client is located at its home. Default: the contacts."),
    key("at", "duration", "Time at which the clients start. Default: \"0s\"."),
    key("until", "duration", "Time after which the clients start no new operations. Default: the end of the run."),
    key("operations", "whole number", "Maximum number of operations per client. Default: unlimited."),
    key("rate", "frequency",
        "Open loop: total rate of all clients. Operations arrive as a Poisson process, without waiting for responses."),
    latency_key("every", "Open loop: time between operations, across all clients. Clients do not wait for responses."),
    latency_key("think", "Closed loop: time that each client waits after an operation ends, before it sends the next."),
    key("sends", "[{ at = \"1s\", to = 0, update = 1 }]",
        "Operations to send at given times, whether or not earlier ones are complete. Excludes `mix`, `keys`, `ask`, `at`, `until` and `operations`.")
    .tables(SENDS),
    key("mix", "{ reads = 9, updates = 1 }",
        "Kinds of operations, by relative weight. Default: { reads = 1, updates = 1 }.").table(MIX),
    key("keys", "whole number or { count = 1000, zipf = 0.99 }",
        "Number of registers that the operations use. Default: 1.").value_or_table(KEYS),
    key("ask", "\"home\", \"any\", \"turn\" or \"sticky\"",
        "Which replica to contact: \"home\", \"any\" (random), \"turn\" (round robin) or \"sticky\" (the last to answer, or the redirect target). Default: \"home\"."),
    key("timeout", "duration",
        "Time after which a client gives up on an operation, including retries; the outcome is unknown. Default: never."),
    key("retries", "{ attempts = 3, patience = \"100ms\" }",
        "How clients retry failed attempts. Default: no retries.").table(RETRIES),
];

/// An entry needs exactly one operation key. The operation keys are `read` and all keys listed after it.
const SENDS: &[Key] = &[
    key("at", "duration", "Time of the operation.").required(),
    key("client", "whole number", "Index of the client that sends the operation, counted from 0. Default: 0."),
    key("to", "node", "Replica to contact first.").required(),
    key("read", "whole number", "Key to read."),
    key("update", "whole number", "Key to update."),
    key("remove", "whole number", "Key to remove, if the protocol supports it."),
    key("cas", "whole number", "Key to compare-and-set: written only if it holds the value that the client last saw."),
    key("transaction", "[{ read = 0 }, { update = 1 }]", "Reads and updates that take effect atomically.").tables(ACCESSES),
    key("lock", "whole number", "Lock to acquire, or to release if the client holds it."),
    key("join", "node", "Node to add as a member."),
    key("leave", "node", "Node to remove from the membership."),
    key("lead", "node", "Node to make the leader."),
];
const ACCESSES: &[Key] =
    &[key("read", "whole number", "Key to read."), key("update", "whole number", "Key to update.")];

const MIX: &[Key] = &[
    key("reads", "whole number", "Weight of reads. Default: 0."),
    key("updates", "whole number", "Weight of updates. Default: 0."),
    key("removes", "whole number", "Weight of removals, if the protocol supports them. Default: 0."),
    key("cas", "whole number", "Weight of compare-and-set: write if the register holds the value that the client last saw. Default: 0."),
    key("transactions", "whole number", "Weight of transactions. They mix reads and updates according to those weights. Default: 0."),
    key("locks", "whole number", "Weight of lock operations: a client acquires a lock and later releases it. Default: 0."),
    key("joins", "whole number", "Weight of commands that make a random node a member. Default: 0."),
    key("leaves", "whole number", "Weight of commands that remove a random node from the membership. Default: 0."),
    key("transfers", "whole number", "Weight of commands that make a random node the leader. Default: 0."),
    key("length", "[2, 4]", "Minimum and maximum number of operations in a transaction. Default: [2, 2]."),
];

const KEYS: &[Key] = &[
    key("count", "whole number", "Number of registers.").required(),
    key("zipf", "number", "Skew s above 0: the k-th register is used in proportion to 1/k^s. Default: uniform."),
];

const RETRIES: &[Key] = &[
    key("attempts", "whole number", "Maximum number of attempts, including the first: at least 2.").required(),
    key("patience", "duration", "Time after which an unanswered attempt counts as failed.").required(),
    key("backoff", "duration or { first = \"10ms\", most = \"1s\" }",
        "Time to wait before a retry. Default: \"0s\".").value_or_table(BACKOFF),
    key("elsewhere", "true or false", "Whether to retry at the next replica instead of the same one. Default: false."),
    key("refusals", "true or false", "Whether to retry refused operations as well. Default: false."),
    key("budget", "probability", "Maximum ratio of retries to first attempts, plus a reserve of ten retries. Default: unlimited."),
];

const BACKOFF: &[Key] = &[
    key("first", "duration", "Time to wait before the second attempt.").required(),
    key("factor", "number from 1", "Factor by which the wait grows with each attempt. Default: 2."),
    key("most", "duration", "Maximum wait. Default: unlimited."),
    key("jitter", "true or false", "Whether to wait a random time between 0 and the computed wait. Default: true."),
];
