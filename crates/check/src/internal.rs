//! Shared with the other crates of quorate. Not offered to users: any release may change it.

use crate::history::{History, Model};

/// Describes the first violation of a FIFO, causal or total order. `name` says how to call a message.
pub fn find_disorder(run: &crate::order::Run<'_>, order: crate::order::Property, name: fn(u64) -> String) -> Option<String> {
    crate::order::find_disorder(run, order, name)
}

/// Like [`crate::order::judge`].
pub fn judge_deliveries(
    run: &crate::order::Run<'_>,
    properties: &[crate::order::Property],
    name: fn(u64) -> String,
) -> crate::Verdict {
    crate::order::judge_with_names(run, properties, name)
}

/// Generates serializable transactions on lists or on registers. A key is replaced after `writes_max` writes.
pub fn serial_transactions(model: Model, writes_max: usize, transactions: usize, seed: u64) -> History {
    crate::loads::serial_transactions(model, writes_max, transactions, seed)
}
