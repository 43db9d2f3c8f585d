//! Transactions over accounts, registers or lists whose keys are spread over several nodes (the participants).

use quorate::prelude::*;
use std::fmt;

/// Identifies one attempt to execute a client operation. Ids are ordered by age: a lower operation number is older.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct TxId {
    pub operation: OpId,
    /// The node that started the transaction.
    pub origin: NodeId,
    /// Unique per `origin`: its restart count in the upper 32 bits and a counter in the lower 32. See [`UniqueNumbers`].
    pub attempt: u64,
}

impl TxId {
    /// Whether this is a later attempt at the same operation by the same node, with no restart in between. If so, `earlier` was
    /// aborted, because a node retries only after an abort.
    pub fn is_retry_of(self, earlier: TxId) -> bool {
        let retry_scope = |tx: TxId| (tx.operation, tx.origin, tx.attempt >> 32);
        retry_scope(self) == retry_scope(earlier) && self.attempt > earlier.attempt
    }
}

impl fmt::Display for TxId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TxId { operation, origin, attempt } = self;
        write!(f, "operation {} (attempt {}.{} of {origin})", operation.0, attempt >> 32, attempt & u64::from(u32::MAX))
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Value {
    Register(Option<u64>),
    List(Vec<u64>),
    /// An account's balance, never below 0.
    Balance(i64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Action {
    /// Returns the value, including earlier changes by the same transaction.
    Read,
    /// Sets a register, or appends to a list.
    Write(u64),
    /// Adds to a balance. A negative amount is a withdrawal.
    Add(i64),
}

/// One access to one key within a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Part {
    pub key: u32,
    pub action: Action,
}

impl Part {
    pub fn is_write(self) -> bool {
        self.action != Action::Read
    }
}

/// A client's request. All parts take effect, or none.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Transaction(pub Vec<Part>);

impl Transaction {
    /// Groups the parts by the node that stores their key.
    pub fn by_participant(&self, participant_count: u32) -> BTreeMap<NodeId, Vec<Part>> {
        let mut parts: BTreeMap<NodeId, Vec<Part>> = BTreeMap::new();
        for part in &self.0 {
            parts.entry(participant_of(part.key, participant_count)).or_default().push(*part);
        }
        parts
    }

    /// Merges the participants' read results into the order of the transaction's reads. Returns `None` if a result is missing.
    pub fn merge_reads(&self, participant_count: u32, reads_by_node: &Reads) -> Option<Vec<Value>> {
        let mut next_read_index: BTreeMap<NodeId, usize> = BTreeMap::new();
        let reads = self.0.iter().filter(|part| part.action == Action::Read).map(|part| {
            let participant = participant_of(part.key, participant_count);
            let read_index = next_read_index.entry(participant).or_default();
            *read_index += 1;
            reads_by_node.get(&participant)?.get(*read_index - 1).cloned()
        });
        reads.collect()
    }
}

/// The node that stores a key, if `participant_count` nodes store keys.
pub fn participant_of(key: u32, participant_count: u32) -> NodeId {
    NodeId(key % participant_count)
}

/// Why a participant votes no, or a coordinator aborts.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum AbortReason {
    /// A conflict with another transaction. A retry may succeed.
    Conflict,
    /// An account would fall below 0.
    InsufficientFunds,
    /// Another transaction is executing the same operation, or has committed it.
    DuplicateOperation,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Decision {
    Commit,
    /// Holds the reason for the abort if the receiver needs it.
    Abort(Option<AbortReason>),
}

impl Decision {
    /// An abort after which the operation may be retried.
    pub const CONFLICT: Decision = Decision::abort(AbortReason::Conflict);

    pub const fn abort(abort_reason: AbortReason) -> Decision {
        Decision::Abort(Some(abort_reason))
    }

    pub fn is_commit(self) -> bool {
        self == Decision::Commit
    }

    pub fn abort_reason(self) -> Option<AbortReason> {
        if let Decision::Abort(abort_reason) = self { abort_reason } else { None }
    }

    pub fn without_reason(commit: bool) -> Decision {
        if commit { Decision::Commit } else { Decision::Abort(None) }
    }
}

impl Wire for Decision {
    /// One byte, which includes the reason for an abort.
    fn encode(&self, sink: &mut impl Sink) {
        sink.u8(match self {
            Decision::Abort(None) => 0,
            Decision::Commit => 1,
            Decision::Abort(Some(abort_reason)) => 2 + *abort_reason as u8,
        });
    }
}

/// A participant's share of a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub struct Work {
    pub parts: Vec<Part>,
    /// With optimistic concurrency, the results that the reads must still return. Empty if there is nothing to validate.
    pub expected_reads: Vec<Value>,
    /// All participants, in ascending order.
    pub participants: Vec<NodeId>,
}

impl Work {
    pub fn new(parts: Vec<Part>, participants: Vec<NodeId>) -> Work {
        Work { parts, expected_reads: Vec::new(), participants }
    }
}

/// Each participant's read results, in the order of its reads.
pub type Reads = BTreeMap<NodeId, Vec<Value>>;

/// The response to a committed transaction: the values read. Aborted transactions are refused.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Committed(pub Vec<Value>);

/// The type of value stored under each key.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Choice)]
pub enum Object {
    /// Bank accounts; a transaction moves money from its first account to the others, and a single update to the next account.
    Bank,
    /// Read/write registers.
    Kv,
    /// Append-only lists; an update appends a value, and a read returns the whole list.
    ListAppend,
}

/// The step between successive values that one transaction writes to a key. It exceeds every operation number, which keeps all
/// written values unique.
const VALUE_STRIDE: u64 = 10_000_000_000;

impl Object {
    /// The initial value of a key. Accounts start with `balance`.
    pub(super) fn initial_value(self, balance: i64) -> Value {
        match self {
            Object::Kv => Value::Register(None),
            Object::ListAppend => Value::List(Vec::new()),
            Object::Bank => Value::Balance(balance),
        }
    }

    /// Builds the transaction for a scenario's operation. Writes store `number + 1`, so that all written values are unique. In a
    /// bank, the first updated account pays what the others receive, and a single update transfers money to the next account.
    pub(super) fn request(self, number: u64, operation: &ClientOperation) -> Result<Transaction, String> {
        let steps = match operation {
            ClientOperation::Transaction(steps) => steps.as_slice(),
            ClientOperation::Update { key, amount } if self == Object::Bank => &[
                ClientOperation::Update { key: *key, amount: 0 },
                ClientOperation::Update { key: key.wrapping_add(1), amount: *amount },
            ][..],
            ClientOperation::Update { .. } | ClientOperation::Read { .. } => std::slice::from_ref(operation),
            _ => return Err(format!("the protocol does not support {}; use reads, updates and transactions", operation.name())),
        };
        let mut parts: Vec<Part> = Vec::with_capacity(steps.len());
        for step in steps {
            let (key, action) = match *step {
                ClientOperation::Read { key } => (key, Action::Read),
                ClientOperation::Update { key, amount } if self == Object::Bank => (key, Action::Add(amount)),
                ClientOperation::Update { key, .. } => {
                    let earlier_writes = parts.iter().filter(|part| part.key == key && part.is_write()).count();
                    (key, Action::Write(number + 1 + earlier_writes as u64 * VALUE_STRIDE))
                }
                _ => return Err(format!("a transaction may contain only reads and updates, not {}", step.name())),
            };
            parts.push(Part { key, action });
        }
        if self == Object::Bank {
            debit_first_account(&mut parts);
        }
        Ok(Transaction(parts))
    }
}

/// Debits the first updated account by the sum credited to the other accounts, so that the total balance is unchanged.
fn debit_first_account(parts: &mut [Part]) {
    let amount_of = |part: &Part| if let Action::Add(amount) = part.action { amount } else { 0 };
    let mut updates: Vec<&mut Part> = parts.iter_mut().filter(|part| part.is_write()).collect();
    if let Some((first, others)) = updates.split_first_mut() {
        let total: i64 = others.iter().map(|part| amount_of(part)).sum();
        first.action = Action::Add(-total);
    }
}
