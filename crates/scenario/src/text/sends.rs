//! Parses the `sends` key of `[[workload.clients]]`, which lists operations that the clients send at fixed times.

use super::error::ParseResult;
use super::schema::workload::TRANSACTION_LENGTH;
use super::spanned_value::SpannedValue;
use quorate_engine::collections::CompactSort;
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::time::Nanos;
use quorate_engine::workload::{AdminCommand, ListedOperation, OperationMix};
use quorate_harness::job::ClientOperation;

/// The keys that name an operation. Each entry must have exactly one of them.
const OPERATION_KEYS: [&str; 9] = ["read", "update", "remove", "cas", "transaction", "lock", "join", "leave", "lead"];

/// Parses the listed operations and sorts them by time.
pub(super) fn parse_sends(
    value: &SpannedValue<'_>,
    client_count: u32,
    node_count: u32,
    run_duration: Nanos,
) -> ParseResult<Vec<ListedOperation>> {
    let items = value.items();
    let mut operations: Vec<ListedOperation> = items
        .iter()
        .map(|item| parse_listed_operation(item, client_count, node_count, run_duration))
        .collect::<ParseResult<_>>()?;
    operations.compact_sort_by_key(|operation| operation.at);
    Ok(operations)
}

fn parse_listed_operation(
    value: &SpannedValue<'_>,
    client_count: u32,
    node_count: u32,
    run_duration: Nanos,
) -> ParseResult<ListedOperation> {
    let given_operations: Vec<_> = OPERATION_KEYS.iter().filter_map(|name| Some((*name, value.get(name)?))).collect();
    let [(name, operand)] = &given_operations[..] else {
        return Err(value.problem(format!("needs exactly one operation; write one of {}", OPERATION_KEYS.join(", "))));
    };
    let key = || operand.integer(0..=u32::MAX);
    let node = || operand.integer(0..=node_count - 1).map(NodeId);
    let operation = match *name {
        "read" | "update" if operand.is_table() => {
            ClientOperation::Body { index: super::own_requests::parse_body(operand)?, is_read: *name == "read" }
        }
        "read" => ClientOperation::Read { key: key()? },
        "update" => ClientOperation::Update { key: key()?, amount: 1 },
        "remove" => ClientOperation::Remove { key: key()?, amount: 1 },
        "cas" => ClientOperation::CompareAndSet { key: key()?, expected: None },
        "lock" => ClientOperation::Acquire { key: key()?, owner: 0 },
        "transaction" => ClientOperation::Transaction(parse_accesses(operand)?),
        "join" => ClientOperation::Administer(AdminCommand::AddMembers(NodeSet::one(node()?))),
        "leave" => ClientOperation::Administer(AdminCommand::RemoveMembers(NodeSet::one(node()?))),
        _ => ClientOperation::Administer(AdminCommand::TransferLeadership(node()?)),
    };
    Ok(ListedOperation {
        at: value.require("at")?.time_before(run_duration)?,
        client: value.optional("client", |client| client.integer(0..=client_count - 1))?.unwrap_or(0),
        to: NodeId(value.require("to")?.integer(0..=node_count - 1)?),
        operation,
    })
}

fn parse_accesses(value: &SpannedValue<'_>) -> ParseResult<Vec<ClientOperation>> {
    let items = value.items();
    if items.is_empty() {
        return Err(value.problem("the transaction is empty; write its accesses, such as [{ read = 0 }, { update = 1 }]"));
    }
    let parse_access = |item: &SpannedValue<'_>| {
        let (name, key) = item.require_single_entry("an access")?;
        let key = key.integer(0..=u32::MAX)?;
        Ok(if name == "read" { ClientOperation::Read { key } } else { ClientOperation::Update { key, amount: 1 } })
    };
    items.iter().map(parse_access).collect()
}

/// Returns a mix with weight 1 for each kind of operation in the list. The mix is used to check that the protocol supports these
/// kinds.
pub fn mix_of_operations(operations: &[ListedOperation]) -> OperationMix {
    let mut mix = OperationMix { transaction_length: TRANSACTION_LENGTH.default(), ..OperationMix::EMPTY };
    let mut lengths = Vec::new();
    for listed in operations {
        let weight = match &listed.operation {
            operation if operation.is_read() => &mut mix.reads,
            ClientOperation::Remove { .. } => &mut mix.removes,
            ClientOperation::CompareAndSet { .. } => &mut mix.cas,
            ClientOperation::Acquire { .. } => &mut mix.locks,
            ClientOperation::Transaction(parts) => {
                lengths.push(parts.len() as u32);
                &mut mix.transactions
            }
            ClientOperation::Administer(AdminCommand::AddMembers(_)) => &mut mix.joins,
            ClientOperation::Administer(AdminCommand::RemoveMembers(_)) => &mut mix.leaves,
            ClientOperation::Administer(_) => &mut mix.transfers,
            _ => &mut mix.updates,
        };
        *weight = 1;
    }
    if let (Some(shortest), Some(longest)) = (lengths.iter().min(), lengths.iter().max()) {
        mix.transaction_length = (*shortest, *longest);
    }
    mix
}
