//! Shows without quorate that a map of crdts keeps a removed value, although the operations arrive in causal order.

use crdts::{CmRDT, MVReg, Map, map::Op};

type Register = MVReg<&'static str, char>;
type Replica = Map<&'static str, Register, char>;

fn write(replica: &mut Replica, actor: char, key: &'static str, value: &'static str) -> Op<&'static str, Register, char> {
    let context = replica.get(&key).derive_add_ctx(actor);
    let operation = replica.update(key, context, |register, context| register.write(value, context));
    replica.apply(operation.clone());
    operation
}

fn main() {
    let (mut a, mut b) = (Replica::new(), Replica::new());
    b.apply(write(&mut a, 'a', "other", "seen"));

    let from_a = write(&mut a, 'a', "key", "kept");
    a.apply(write(&mut b, 'b', "key", "removed"));
    let removal = b.rm("key", b.get(&"key").derive_rm_ctx());
    b.apply(removal.clone());
    a.apply(removal);
    b.apply(from_a);

    let [a, b] = [a, b].map(|replica| replica.get(&"key").val.unwrap_or_default().read().val);
    assert!(a == b, "a has {a:?}, but b has {b:?}");
}
