//! Declares the keys of `[workload]`. Each constant lists the keys of the subsection that it is named after.

use super::codecs::{Codec, DURATION, FLAG, POSITIVE_DURATION, PROBABILITY, RANDOM_DURATION, bytes_json, codec};
use super::declared::{Declared, optional, required};
use super::{Key, ValueShape, key, outages::{DATE_ORDER, SEPARATOR, STRICT}, section::Section, types};
use crate::text::clients::{check_mix, parse_backoff, parse_backoff_factor, parse_transaction_length};
use crate::text::settings::parse_value_size;
use quorate_engine::setup::Settings;
use quorate_engine::time::Nanos;
use quorate_engine::workload::{Backoff, OperationMix, Population, ReplicaChoice, RetryPolicy};

pub(crate) const WORKLOAD: Section<(), Settings> = section![
    key("updates", types::table("[workload.updates]"), "Updates of the replicated state.").table_or_tables(UPDATES),
    key("removes", types::table("[workload.removes]"),
        "Removals of set elements or characters, or decrements of a counter.").table_or_tables(REMOVES),
    key("edits", types::table("[workload.edits]"), "Edits of a replicated text.").table_or_tables(EDITS),
    key("moves", types::table("[workload.moves]"), "Moves of nodes in a replicated tree.").table_or_tables(MOVES),
    key("reads", types::table("[workload.reads]"), "Reads of the replicated state.").table_or_tables(READS),
    key("clears", types::table("[workload.clears]"), "Operations that delete everything under a key.").table_or_tables(CLEARS),
    key("transactions", types::table("[[workload.transactions]]"),
        "Atomic reads and updates of several registers.").table_or_tables(TRANSACTIONS),
    key("changes", types::table("[workload.changes]"),
        "Changes of membership or leadership, as an operator would make them.").table_or_tables(CHANGES),
    key("trace", types::TRACE,
        "Recorded requests (CSV) for one client to replay, or a recorded editing session (JSON), in which replica k makes the edits of agent k.")
    .value_or_table(TRACE),
    defaulted!("value-size", codec(types::BYTES, parse_value_size, |size| bytes_json(&size.bytes())), "8B",
        "Size of each value that clients write, in every request, response, message, log record and snapshot.")
    .hiding_default() => settings.value_size,
    FRESH_ELEMENTS.key,
    key("first-fresh-key", types::INTEGER, "The first of the fresh keys. Default: the next above those of all other updates."),
    key("contacts", types::SET,
        "Nodes that `clients` know: their default homes, and those among which `ask` and `retries` choose. Default: all."),
    key("clients", types::table("[[workload.clients]]"), "Clients that generate random operations.").tables(CLIENTS.keys),
    ; writes_after: ("value-size", "")
];

pub(crate) const FRESH_ELEMENTS: Declared<bool> = defaulted!("fresh-elements", FLAG, true,
    "For a set: whether operations without `key` or `keys` add a fresh element each time, and read and remove those. Otherwise all use the element 0.");

const UPDATES: &[Key] = &[
    AT, FROM, COUNT, EVERY,
    key("key", types::WRITTEN_KEY,
        "Key of the register, or element of the set: one for all operations, one for each, or a new one each time. Default: see `fresh-elements`, or else 0."),
    key("amount", types::INTEGER, "Amount to add to a counter. Default: 1."),
    key("value", types::GIVEN_VALUES, "Value to write, append or broadcast: one for each operation, all different. Default: a fresh one."),
    BODY, TIMEOUT,
];

const ACCESSED_KEY: Key = key("key", types::ACCESSED_KEY,
    "Key or element: one for all operations, one for each, or a fresh one of `updates` (reads take the latest, removals the oldest). Default: see `fresh-elements`, or else 0.");

const BODY: Key = key("body", types::BODY, "For a program: the request itself, instead of one that its workload builds or draws.");

const REMOVES: &[Key] =
    &[AT, FROM, COUNT, EVERY, ACCESSED_KEY, key("amount", types::INTEGER, "Amount to subtract from a counter. Default: 1."), TIMEOUT];

const EDITS: &[Key] = &[
    AT, FROM, COUNT, EVERY,
    key("place", types::INTEGER, "Position of the edit: the number of characters before it. Default: random."),
    key("delete", types::INTEGER, "Number of characters to delete after the position. Default: 0."),
    key("insert", types::TEXT, "Text to insert at the position. Default: \"\"."),
    TIMEOUT,
];

const MOVES: &[Key] = &[
    AT, FROM, COUNT, EVERY,
    key("key", types::INTEGER, "Tree node to move, created if missing. The root, 0, cannot move.").required(),
    key("parent", types::INTEGER, "New parent of the tree node. Default: random."),
    TIMEOUT,
];

/// `[workload.clears]` has the same keys as `[workload.reads]`.
const READS: &[Key] = &[AT, FROM, COUNT, EVERY, ACCESSED_KEY, BODY, TIMEOUT];
const CLEARS: &[Key] = &[AT, FROM, COUNT, EVERY, ACCESSED_KEY, TIMEOUT];

const TRANSACTIONS: &[Key] = &[
    AT, FROM, COUNT, EVERY, KEY,
    key("reads", types::INTEGER, "Number of registers to read, starting at `key`. Default: 0."),
    key("updates", types::INTEGER, "Number of registers to update after the reads, starting at `key`. Default: 0."),
    key("amount", types::INTEGER, "Amount to add to each updated register that holds a number. Default: 1."),
    TIMEOUT,
];

/// An entry needs exactly one of `add`, `learn`, `remove`, `members` and `lead`.
const CHANGES: &[Key] = &[
    AT, FROM, COUNT, EVERY,
    key("add", types::SET, "Nodes to add as voting members."),
    key("learn", types::SET, "Nodes to add as learners, which replicate but do not vote."),
    key("remove", types::SET, "Members to remove."),
    key("members", types::SET, "The complete new set of members."),
    key("lead", types::NODE, "Node to make the leader."),
    TIMEOUT,
];

const AT: Key = key("at", types::DURATION, "Time of the first operation.").required();
const FROM: Key = key("from", types::SET, "Replicas to send the operation to. Each replica has its own client.").required();
const COUNT: Key = key("count", types::INTEGER, "Number of operations for each replica. Default: 1.");
const EVERY: Key = key("every", types::DURATION, "Time between two operations. Required if `count` is above 1.");
const KEY: Key = key("key", types::INTEGER, "Key of the register or other object. Default: 0.");
const TIMEOUT: Key = key("timeout", types::DURATION, "Time after which the client gives up; the outcome is unknown. Default: never.");

/// An entry needs exactly one of `rate`, `every`, `think` and `sends`, or a `trace` with times.
pub(crate) const CLIENTS: Section<Population> = section![
    key("name", types::NAME,
        "Seeds these clients' random choices, so that editing other entries does not affect them. Default: the entry's position."),
    key("odds", types::PROBABILITY, "Fraction of the seeds in which these clients exist. Default: 1."),
    key("count", types::INTEGER, "Number of clients. Default: 1."),
    key("homes", types::SET,
        "Home replicas, assigned to the clients round robin. With [regions], a client is located at its home. Default: the contacts."),
    key("at", types::DURATION, "Time at which the clients start. Default: \"0s\"."),
    key("until", types::DURATION, "Time after which the clients start no new operations. Default: the end of the run."),
    key("operations", types::INTEGER, "Maximum number of operations per client. Default: unlimited."),
    key("rate", types::FREQUENCY,
        "Open loop: total rate of all clients. Operations arrive as a Poisson process, without waiting for responses. The clients take them in turn; for a random replica, set ask = \"any\"."),
    RANDOM_DURATION.key("every", "Open loop: time between operations, across all clients. Clients do not wait for responses."),
    RANDOM_DURATION.key("think", "Closed loop: time that each client waits after an operation ends, before it sends the next."),
    key("one-at-a-time", types::FLAG,
        "With `rate` or `every`: whether each operation goes to a random idle client, and arrivals pause while there is none. Default: no."),
    key("sends", types::table("[{ at = \"1s\", to = 0, update = 1 }]"),
        "Operations to send at given times, whether or not earlier ones are complete. Excludes `mix`, `keys`, `ask`, `at`, `until` and `operations`.")
    .tables(SENDS),
    key("trace", types::TRACE,
        "Recorded requests to replay in their order: at their times, or at the pace of `rate`, `every` or `think`.").value_or_table(TRACE),
    MIX.key("mix", "Kinds of operations, by relative weight. Default: { reads = 1, updates = 1 }."),
    key("keys", types::KEY_SPACE,
        "Number of registers or elements that the operations use, or a new one for each update. Default: see `fresh-elements`, or else 1.").value_or_table(KEYS),
    ASK.key,
    optional("timeout", POSITIVE_DURATION,
        "Time after which a client gives up on an operation, including retries; the outcome is unknown. Default: never.") => .timeout,
    optional("retries", RETRIES, "How clients retry failed attempts. Default: no retries.") => .retries,
];
pub(crate) const ASK: Declared<ReplicaChoice> = defaulted!("ask", types::REPLICA_CHOICE, "home",
        "Which replica to contact: \"home\", \"any\" (random), \"turn\" (round robin) or \"sticky\" (the last to answer, or the redirect target).");

/// An entry needs exactly one operation key. The operation keys are `read` and all keys listed after it.
const SENDS: &[Key] = &[
    key("at", types::DURATION, "Time of the operation.").required(),
    key("client", types::INTEGER, "Index of the client that sends the operation, counted from 0. Default: 0."),
    key("to", types::NODE, "Replica to contact first.").required(),
    key("read", types::KEY_OR_BODY, "Key to read. For a program, also the request itself."),
    key("update", types::KEY_OR_BODY, "Key to update. For a program, also the request itself."),
    key("remove", types::INTEGER, "Key to remove, if the protocol supports it."),
    key("cas", types::INTEGER, "Key to compare-and-set: written only if it holds the value that the client last saw."),
    key("transaction", types::table("[{ read = 0 }, { update = 1 }]"), "Reads and updates that take effect atomically.").tables(ACCESSES),
    key("lock", types::INTEGER, "Lock to acquire, or to release if the client holds it."),
    key("join", types::NODE, "Node to add as a member."),
    key("leave", types::NODE, "Node to remove from the membership."),
    key("lead", types::NODE, "Node to make the leader."),
];
const ACCESSES: &[Key] =
    &[key("read", types::INTEGER, "Key to read."), key("update", types::INTEGER, "Key to update.")];

const WEIGHT: Codec<u32> = integer!(0..=1_000_000);
pub(crate) const MIX: Codec<OperationMix> = record!("{ reads = 9, updates = 1 }", OperationMix {
    reads: defaulted!("reads", WEIGHT, 0, "Weight of reads."),
    updates: defaulted!("updates", WEIGHT, 0, "Weight of updates."),
    removes: defaulted!("removes", WEIGHT, 0, "Weight of removals, if the protocol supports them."),
    cas: defaulted!("cas", WEIGHT, 0, "Weight of compare-and-set: write if the register holds the value that the client last saw."),
    transactions: defaulted!("transactions", WEIGHT, 0, "Weight of transactions. They mix reads and updates according to those weights."),
    locks: defaulted!("locks", WEIGHT, 0, "Weight of lock operations: a client acquires a lock and later releases it."),
    joins: defaulted!("joins", WEIGHT, 0, "Weight of commands that make a random node a member."),
    leaves: defaulted!("leaves", WEIGHT, 0, "Weight of commands that remove a random node from the membership."),
    transfers: defaulted!("transfers", WEIGHT, 0, "Weight of commands that make a random node the leader."),
    transaction_length: TRANSACTION_LENGTH,
}, check: check_mix);
pub(crate) const TRANSACTION_LENGTH: Declared<(u32, u32)> =
    defaulted!("length", codec(types::LENGTH_RANGE, parse_transaction_length, |&(min, max)| [min, max].into()), [2, 2],
        "Minimum and maximum number of operations in a transaction.");

const KEYS: &[Key] = &[
    key("count", types::INTEGER, "Number of registers.").required(),
    key("first", types::INTEGER, "Lowest key, so that these clients have a range of their own. Default: 0."),
    key("zipf", types::NUMBER, "Skew s above 0: the k-th register is used in proportion to 1/k^s. Default: uniform."),
];

const TRACE: &[Key] = &[
    key("file", types::TRACE_ROWS, "Table with a request in each row: CSV, TSV or a web server's log, optionally gzipped.").required().with_shape(ValueShape::File),
    key("time", types::OPTIONAL_COLUMN, "Column with the time or date of each request. Default: by the header."),
    key("gap", types::OPTIONAL_COLUMN, "Column with the time since the previous request, instead of `time`. Default: by the header."),
    key("operation", types::OPTIONAL_COLUMN, "Column with the operation, such as get or set. Default: by the header."),
    key("key", types::OPTIONAL_COLUMN, "Column with the key: a number or any text. Default: by the header."),
    key("size", types::OPTIONAL_COLUMN, "Column with the size of the value that a request writes. Default: by the header."),
    key("service-time", types::OPTIONAL_COLUMN,
        "Column with the service time at the host or service that receives the request. Default: by the header."),
    GUESS.key,
    DATE_ORDER,
    SEPARATOR,
    STRICT,
    key("time-unit", types::TEXT, "Unit of the times or gaps, such as \"ms\", \"100ns\", or \"d\" for a spreadsheet's dates. Default: by the header, or by the first time."),
    key("size-unit", types::TEXT, "Unit of the sizes, such as \"KiB\" or \"512B\". Default: by the header, or bytes."),
    key("service-unit", types::TEXT, "Unit of the service times, such as \"us\" or \"20ms\". Default: by the header."),
    key("reads", types::OPERATION_WORDS, "Further words for reads in the column of operations."),
    key("updates", types::OPERATION_WORDS, "Further words for updates."),
    key("removes", types::OPERATION_WORDS, "Further words for removals."),
    key("skip", types::OPERATION_WORDS, "Operations whose rows are left out."),
    key("first-key", types::INTEGER,
        "Number that is added to numeric keys, and from which other keys are numbered. Default: numbers stay, and texts go above all other keys."),
    key("speed", types::NUMBER, "Factor by which the requests arrive faster than recorded. Service times stay. Default: as recorded."),
    key("spread", types::FLAG, "Whether rows with the same time are spaced evenly over one tick of the recording's clock. Default: no."),
    key("origin", types::TRACE_ORIGIN,
        "Recorded time at which the replay starts. Earlier rows are left out. Default: zero, or the first time if that is a minute or more."),
    key("digest", types::TEXT, "Digest that the rows must have. quorate writes it where it refers to the file of a long trace."),
];
pub(crate) const GUESS: Declared<bool> = defaulted!("guess", FLAG, true,
    "Whether headers such as op_name and block_id choose columns, and numbers such as 45355.4166782407 are a spreadsheet's dates.");

const RETRIES: Codec<RetryPolicy> = record!("{ attempts = 3, patience = \"100ms\" }", RetryPolicy {
    attempts: required("attempts", integer!(2..=10_000), "Maximum number of attempts, including the first: at least 2."),
    attempt_timeout: required("patience", POSITIVE_DURATION, "Time after which an unanswered attempt counts as failed."),
    backoff: defaulted!("backoff", codec(types::BACKOFF, parse_backoff, |backoff| BACKOFF.write(backoff).into()).or_table(BACKOFF.keys), "0s",
        "Time to wait before a retry."),
    use_next_replica: defaulted!("elsewhere", FLAG, false, "Whether to retry at the next replica instead of the same one."),
    retry_refused: defaulted!("refusals", FLAG, true, "Whether to retry refused operations as well."),
    ; budget: optional("budget", PROBABILITY, "Maximum ratio of retries to first attempts, plus a reserve of ten retries. Default: unlimited."),
});

pub(crate) const BACKOFF: Section<Backoff> = section![
    required("first", DURATION, "Time to wait before the second attempt.") => .initial,
    defaulted!("factor", codec(types::FACTOR, parse_backoff_factor, |thousandths| (f64::from(*thousandths) / 1e3).into()), 2,
        "Factor by which the wait grows with each attempt.") => .factor,
    optional("most", Codec { write: |max| (*max < Nanos::MAX).then(|| (DURATION.write)(max)).into(), ..DURATION },
        "Maximum wait. Default: unlimited.") => .max,
    defaulted!("jitter", FLAG, true, "Whether to wait a random time between 0 and the computed wait.") => .jitter,
];
