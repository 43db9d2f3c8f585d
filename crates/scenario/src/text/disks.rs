//! Parses an entry of `[disks]`: the write latency and capacity of the nodes' disks.

use super::error::ParseResult;
use super::schema::scenario::DISKS;
use super::spanned_value::SpannedValue;
use quorate_engine::disk::FRAME_BYTES;
use quorate_engine::id::NodeSet;
use quorate_engine::setup::DiskGroup;

pub(crate) fn parse_disk_group(value: &SpannedValue<'_>, nodes: NodeSet) -> ParseResult<DiskGroup> {
    let mut disks = DiskGroup { nodes, sync: None, capacity_bytes: None };
    DISKS.read_into(value, &mut disks)?;
    if disks.sync.is_none() && disks.capacity_bytes.is_none() {
        return Err(value.problem("the entry has no effect; write sync = \"2ms\" or capacity = \"1MB\""));
    }
    Ok(disks)
}

/// Parses a disk capacity, which must be large enough for one record.
pub(super) fn parse_capacity(value: &SpannedValue<'_>) -> ParseResult<u64> {
    match value.bytes()? {
        bytes if bytes > FRAME_BYTES => Ok(bytes),
        _ => Err(value.problem(format!(
            "{} is too small for a record, whose framing alone takes {FRAME_BYTES} bytes; write a larger size, such as \"1MB\"",
            value.describe()
        ))),
    }
}
