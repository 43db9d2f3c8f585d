//! Parses an entry of `[disks]`: the write latency and capacity of the nodes' disks.

use super::error::ParseResult;
use super::latency::parse_random_duration;
use super::spanned_value::SpannedValue;
use quorate_engine::disk::FRAME_BYTES;
use quorate_engine::id::NodeSet;
use quorate_engine::setup::DiskGroup;

pub(crate) fn parse_disk_group(value: &SpannedValue<'_>, nodes: NodeSet) -> ParseResult<DiskGroup> {
    let sync = value.optional("sync", parse_random_duration)?;
    let capacity_bytes = value.optional("capacity", parse_capacity)?;
    if sync.is_none() && capacity_bytes.is_none() {
        return Err(value.problem("the entry has no effect; write sync = \"2ms\" or capacity = \"1MB\""));
    }
    Ok(DiskGroup { nodes, sync, capacity_bytes })
}

/// Parses a disk capacity, which must be large enough for one record.
fn parse_capacity(value: &SpannedValue<'_>) -> ParseResult<u64> {
    match value.bytes()? {
        bytes if bytes > FRAME_BYTES => Ok(bytes),
        _ => Err(value.problem(format!(
            "{} is too small for a record, whose framing alone takes {FRAME_BYTES} bytes; write a larger size, such as \"1MB\"",
            value.describe()
        ))),
    }
}
