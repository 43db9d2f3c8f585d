//! The multi-value register (DeCandia et al. 2007; Shapiro et al. 2011, specification 10; as a causal store, Almeida, Shoker and
//! Baquero 2018, §7.2). A write supersedes the writes that it has observed. Concurrent writes remain as siblings until a later
//! write has observed them.
//!
//! A [`Request::Write`] supersedes only the values that its client has read. A [`Request::Add`] is a write without a prior read,
//! and supersedes all values that the receiving replica has.

use super::super::causal::{CausalSemantics, CausalStore, Change};
use super::super::{CrdtConfig, Dot, Mistake, PrepareResult, Request, Value};
use quorate_engine::collections::CompactSort;

/// One multi-value register per key.
pub type MvRegisters = CausalStore<MvSemantics>;

/// Marker type for [`MvRegisters`]. Each dot (operation id) is a write not yet superseded; its payload is the written value.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct MvSemantics;

impl CausalSemantics for MvSemantics {
    type Payload = u64;

    fn prepare(store: &MvRegisters, config: &CrdtConfig, request: &Request, dot: Dot) -> PrepareResult<Change<u64>> {
        match request {
            Request::Add { key, value, .. } => Ok(store.prepare_replace(*key, Some(*value))),
            Request::Write { key, value, replaced } => {
                // This deliberate bug models a version vector with one counter per server, which cannot express "this server's
                // second write, but not its first" (Preguiça et al. 2010, §2). A write then supersedes all earlier writes through
                // the same server, including writes that its client has not read.
                let uses_per_server_versions = config.mistake == Some(Mistake::PerServerVersions);
                let superseded = store.payloads_of(*key).filter(|(sibling_dot, sibling_value)| {
                    replaced.contains(sibling_value) || (uses_per_server_versions && sibling_dot.origin == dot.origin)
                });
                Ok(Change { key: *key, removed: superseded.map(|(sibling_dot, _)| sibling_dot).collect(), added: Some(*value) })
            }
            _ => Err("a register supports only writes"),
        }
    }

    fn key_value<'a>(payloads: impl Iterator<Item = &'a u64>) -> Value {
        let mut values: Vec<u64> = payloads.copied().collect();
        values.compact_sort();
        Value::Siblings(values)
    }
}
