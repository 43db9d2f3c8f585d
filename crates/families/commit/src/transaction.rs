//! Transactions over accounts, registers or lists whose keys are spread over several nodes (the participants).

use quorate::prelude::*;
use std::cmp::Ordering;
use std::fmt;

/// Identifies one attempt to execute a client operation. Ids are ordered by age: a lower operation number is older.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct TxId {
    pub operation: OpId,
    /// The node that started the transaction.
    pub origin: NodeId,
    /// Unique per `origin`: the node's restart count in the upper 32 bits and a counter in the lower 32. See [`IdGenerator`].
    pub attempt: u64,
}

/// By the fields in their order, in one comparison.
impl Ord for TxId {
    #[inline]
    fn cmp(&self, other: &TxId) -> Ordering {
        let key = |tx: &TxId| u128::from(tx.operation.0) << 96 | u128::from(tx.origin.0) << 64 | u128::from(tx.attempt);
        key(self).cmp(&key(other))
    }
}

impl PartialOrd for TxId {
    #[inline]
    fn partial_cmp(&self, other: &TxId) -> Option<Ordering> {
        Some(self.cmp(other))
    }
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
    Register(#[wire(value)] Option<u64>),
    List(#[wire(value)] Vec<u64>),
    /// An account's balance, never below 0.
    Balance(i64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Action {
    /// Returns the value, including earlier changes by the same transaction.
    Read,
    /// Sets a register, or appends to a list.
    Write(#[wire(value)] u64),
    /// Adds to a balance. A negative amount is a withdrawal.
    Add(i64),
}

/// A read or write of one key within a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Access {
    pub key: u32,
    pub action: Action,
}

impl Access {
    pub fn is_write(self) -> bool {
        self.action != Action::Read
    }
}

/// A client's request. Either all accesses take effect, or none does.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Transaction(pub Vec<Access>);

impl Transaction {
    /// Groups the accesses by the node that stores their key.
    pub fn by_participant(&self, participant_count: u32) -> BTreeMap<NodeId, Vec<Access>> {
        let mut accesses: BTreeMap<NodeId, Vec<Access>> = BTreeMap::new();
        for access in &self.0 {
            accesses.entry(participant_of(access.key, participant_count)).or_default().push(*access);
        }
        accesses
    }

    /// Merges the participants' read results into the order of the transaction's reads. Returns `None` if a result is missing.
    pub fn merge_reads(&self, participant_count: u32, reads_by_node: &Reads) -> Option<Vec<Value>> {
        let mut next_read_index: ChunkMap<NodeId, usize> = ChunkMap::new();
        let reads = self.0.iter().filter(|access| access.action == Action::Read).map(|access| {
            let participant = participant_of(access.key, participant_count);
            let read_index = next_read_index.entry(participant).or_default();
            *read_index += 1;
            reads_by_node.get(&participant)?.get(*read_index - 1).cloned()
        });
        reads.collect()
    }
}

/// Returns the node that stores `key`. Keys are spread round robin over the participants.
pub fn participant_of(key: u32, participant_count: u32) -> NodeId {
    NodeId(key % participant_count)
}

/// Why a participant votes no, or a coordinator aborts.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum AbortReason {
    /// A conflict with another transaction, or a timeout. A retry may succeed.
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
    pub const RETRYABLE_ABORT: Decision = Decision::abort(AbortReason::Conflict);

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

/// What one participant must execute for a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub struct Work {
    pub accesses: Vec<Access>,
    /// With optimistic concurrency, the results that the reads must still return. Empty if there is nothing to validate.
    pub expected_reads: Vec<Value>,
    /// All participants, in ascending order.
    pub participants: Vec<NodeId>,
}

impl Work {
    pub fn new(accesses: Vec<Access>, participants: Vec<NodeId>) -> Work {
        Work { accesses, expected_reads: Vec::new(), participants }
    }
}

/// Each participant's read results, in the order of its reads.
pub type Reads = BTreeMap<NodeId, Vec<Value>>;

/// The response to a committed transaction: the values read. An aborted transaction gets a refusal instead.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Committed(pub Vec<Value>);

/// The type of value stored under each key.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Choice)]
pub enum ObjectType {
    /// Bank accounts; a transaction moves money from its first account to the others, and an update of key k pays key k + 1.
    Bank,
    /// Read/write registers.
    Kv,
    /// Append-only lists; an update appends a value, and a read returns the whole list.
    ListAppend,
}

/// The step between successive values that one transaction writes to a key. The step exceeds every operation number, so all
/// written values are unique.
const VALUE_STRIDE: u64 = 10_000_000_000;

impl ObjectType {
    /// The initial value of a key. Accounts start with `balance`.
    pub(super) fn initial_value(self, balance: i64) -> Value {
        match self {
            ObjectType::Kv => Value::Register(None),
            ObjectType::ListAppend => Value::List(Vec::new()),
            ObjectType::Bank => Value::Balance(balance),
        }
    }

    /// Builds the transaction for the scenario's operation with this `number`. Writes store `number + 1`, so that all written
    /// values are unique. In a bank, the first updated account pays the others, and a lone update of key k pays key k + 1.
    pub(super) fn request(self, number: u64, operation: &ClientOperation) -> Result<Transaction, String> {
        let steps = match operation {
            ClientOperation::Transaction(steps) => steps.as_slice(),
            ClientOperation::Update { key, amount } if self == ObjectType::Bank => &[
                ClientOperation::Update { key: *key, amount: 0 },
                ClientOperation::Update { key: key.wrapping_add(1), amount: *amount },
            ][..],
            ClientOperation::Update { .. } | ClientOperation::Read { .. } => std::slice::from_ref(operation),
            _ => return Err(format!("the protocol does not support {}; use reads, updates and transactions", operation.name())),
        };
        let mut accesses: Vec<Access> = Vec::with_capacity(steps.len());
        for step in steps {
            let (key, action) = match *step {
                ClientOperation::Read { key } => (key, Action::Read),
                ClientOperation::Update { key, amount } if self == ObjectType::Bank => (key, Action::Add(amount)),
                ClientOperation::Update { key, .. } => {
                    let earlier_writes = accesses.iter().filter(|access| access.key == key && access.is_write()).count();
                    (key, Action::Write(number + 1 + earlier_writes as u64 * VALUE_STRIDE))
                }
                _ => return Err(format!("a transaction may contain only reads and updates, not {}", step.name())),
            };
            accesses.push(Access { key, action });
        }
        if self == ObjectType::Bank {
            debit_first_account(&mut accesses);
        }
        Ok(Transaction(accesses))
    }
}

/// Debits the first updated account by the sum credited to the other accounts, so that the total balance is unchanged.
fn debit_first_account(accesses: &mut [Access]) {
    let amount_of = |access: &Access| if let Action::Add(amount) = access.action { amount } else { 0 };
    let mut updates: Vec<&mut Access> = accesses.iter_mut().filter(|access| access.is_write()).collect();
    if let Some((first, others)) = updates.split_first_mut() {
        let total: i64 = others.iter().map(|access| amount_of(access)).sum();
        first.action = Action::Add(-total);
    }
}
