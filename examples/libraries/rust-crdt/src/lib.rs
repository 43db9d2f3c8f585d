//! Each node edits a map of registers from the crate crdts, and sends its operations in order to all others.

use crdts::{CmRDT, MVReg, Map};
use quorate::library::{Io, Library};
use quorate::prelude::{BTreeSet, NodeId, Protocol};
use std::fmt::Debug;

pub const PROTOCOL: Protocol = Protocol::of_library::<Replica>();

pub struct Replica(Map<u32, MVReg<u64, u32>, u32>);

impl Library for Replica {
    const NAME: &'static str = "rust-crdt";
    type Timer = ();

    fn start(_: &mut Io<'_, '_, Self>) -> Self {
        Replica(Map::new())
    }

    fn update(&mut self, io: &mut Io<'_, '_, Self>, key: u32, value: u64) -> bool {
        let (own, read) = (io.node(), self.0.get(&key));
        let operation = if read.val.is_some() && io.random().is_multiple_of(3) {
            self.0.rm(key, read.derive_rm_ctx())
        } else {
            self.0.update(key, read.derive_add_ctx(own.0), |register, context| register.write(value, context))
        };
        let bytes = postcard::to_vec(&operation).unwrap();
        (0..io.nodes()).map(NodeId).filter(|node| *node != own).for_each(|node| io.send_reliably(node, &bytes));
        self.0.apply(operation);
        true
    }

    fn receive(&mut self, _: &mut Io<'_, '_, Self>, _: NodeId, bytes: &[u8]) {
        self.0.apply(postcard::from_bytes(bytes).unwrap());
    }

    fn timer(&mut self, _: &mut Io<'_, '_, Self>, (): ()) {}

    fn state(&self) -> impl Debug {
        Vec::from_iter(self.0.iter().map(|entry| (*entry.val.0, BTreeSet::from_iter(entry.val.1.read().val))))
    }
}

#[test]
fn the_replicas_converge() {
    quorate::scenario("scenario.toml").with(&PROTOCOL).assert_holds();
}
