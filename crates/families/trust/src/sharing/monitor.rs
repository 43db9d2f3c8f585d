//! Compares the generated keys with the recovered ones, and with the shares on the holders' disks.

use super::options::Settings;
use super::{Bytes, Dealing, Fact, Node, Record, Share};
use quorate::judge::require;
use quorate::prelude::*;

pub(super) const RECOVERED_RIGHT: CheckInfo =
    CheckInfo::new("recovered-right", "an owner recovers exactly the key that it has generated");
pub(super) const SHARES_DURABLE: CheckInfo =
    CheckInfo::new("shares-durable", "an owner confirms a key only when k holders have their shares on disk");

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct SharingMonitor {
    pub(super) keys: ChunkMap<Dealing, Bytes>,
    /// The shares that have reached a disk, by their x.
    pub(super) stored: ChunkMap<Dealing, ChunkMap<u8, Signed<Share>>>,
    pub(super) stolen: ChunkSet<Dealing>,
    pub(super) recovered_count: u64,
    pub(super) wrong_count: u64,
}

impl Monitor<Node> for SharingMonitor {
    const PROPERTIES: &'static [&'static str] = &[RECOVERED_RIGHT.name, SHARES_DURABLE.name];

    fn fact(&mut self, settings: &Settings, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Generated { dealing, key } => _ = self.keys.insert(*dealing, key.clone()),
            Fact::Guessed { dealing, key } => self.stolen.extend((self.keys.get(dealing) == Some(key)).then_some(dealing)),
            Fact::Discarded { .. } => {}
            Fact::Confirmed { dealing } => {
                let (count, threshold) = (self.stored.get(dealing).map_or(0, ChunkMap::len), settings.threshold);
                return require(count >= threshold as usize, SHARES_DURABLE, || {
                    format!(
                        "{node} confirmed the key {:?} with {count} shares on disk, but needs {threshold}",
                        self.keys[dealing]
                    )
                });
            }
            Fact::Recovered { dealing, key } => {
                let generated = &self.keys[dealing];
                *(if key == generated { &mut self.recovered_count } else { &mut self.wrong_count }) += 1;
                return require(key == generated, RECOVERED_RIGHT, || {
                    format!("{node} recovered the key {key:?}, but had generated {generated:?}")
                });
            }
        }
        Ok(())
    }

    fn durable(&mut self, _: NodeId, records: &[Record]) {
        for record in records {
            if let Record::Share(share) = record {
                self.stored.entry(share.dealing).or_default().insert(share.x, share.clone());
            }
        }
    }
}
