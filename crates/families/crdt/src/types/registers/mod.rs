//! Registers, one per key. Last-writer-wins registers ([`LwwRegisters`]) keep one of several concurrent writes. Multi-value
//! registers ([`MvRegisters`]) keep them all.

mod last_writer;
mod multi_value;

pub use last_writer::{LwwRegisters, LwwSemantics, Operation as LwwOperation, Write};
pub use multi_value::{MvRegisters, MvSemantics};

#[cfg(test)]
mod tests {
    use super::super::laws::RequestKind;
    use super::super::laws::tests::{assert_crdt_laws, assert_mistake_breaks};
    use super::super::test_support::Step::{Exchange, OnReplica};
    use super::super::test_support::{TestReplica, config_with, replicas_after, two_replicas, write};
    use super::super::{Clock, CrdtConfig, Mistake, Request, Value, Winner};
    use super::*;

    #[test]
    fn all_registers_obey_the_crdt_laws() {
        for clock in [Clock::Wall, Clock::Lamport, Clock::Hybrid] {
            for winner in [Winner::Last, Winner::First] {
                assert_crdt_laws::<LwwRegisters>(&CrdtConfig { clock, winner, ..CrdtConfig::default() }, &[RequestKind::Add]);
            }
        }
        assert_crdt_laws::<MvRegisters>(&CrdtConfig::default(), &[RequestKind::Add]);
    }

    #[test]
    fn a_missing_tie_break_breaks_the_laws() {
        let broken_laws = ["operations commute", "merge is commutative", "merge is the union of operations"];
        assert_mistake_breaks::<LwwRegisters>(Mistake::NoTieBreak, &[RequestKind::Add], &broken_laws);
    }

    #[test]
    fn replicas_agree_on_a_tie() {
        let assert_values_after_merge = |config: &CrdtConfig, expected: [u64; 2]| {
            let [mut first, mut second] =
                replicas_after::<LwwRegisters>(config, [OnReplica(0, write(5, 10)), OnReplica(1, write(5, 11))]);
            let first_before_merge = first.clone();
            first.merge(&second);
            second.merge(&first_before_merge);
            assert_eq!([first, second].map(|replica| replica.read(5)), expected.map(|value| Value::Register(Some(value))));
        };
        assert_values_after_merge(&CrdtConfig::default(), [11, 11]);
        assert_values_after_merge(&CrdtConfig { winner: Winner::First, ..CrdtConfig::default() }, [10, 10]);
        assert_values_after_merge(&CrdtConfig { mistake: Some(Mistake::NoTieBreak), ..CrdtConfig::default() }, [10, 11]);
    }

    #[test]
    fn a_slow_wall_clock_makes_a_later_write_lose() {
        for (clock, expected) in [(Clock::Wall, 10), (Clock::Lamport, 11), (Clock::Hybrid, 11)] {
            let [mut fast, mut slow] = two_replicas::<LwwRegisters>(&CrdtConfig { clock, ..CrdtConfig::default() });
            fast.wall_clock = 5_000_000_000;
            fast.execute(write(5, 10));
            slow.merge(&fast);
            slow.execute(write(5, 11));
            assert_eq!(slow.read(5), Value::Register(Some(expected)), "{clock:?}");
        }
    }

    #[test]
    fn concurrent_writes_are_kept_until_a_write_has_seen_them() {
        let concurrent_writes = || vec![OnReplica(0, write(5, 10)), OnReplica(1, write(5, 11)), Exchange];
        let [replica, _] = replicas_after::<MvRegisters>(&CrdtConfig::default(), concurrent_writes());
        assert_eq!(replica.read(5), Value::Siblings(vec![10, 11]));
        let steps = concurrent_writes().into_iter().chain([OnReplica(0, write(5, 12)), Exchange]);
        let [_, replica] = replicas_after::<MvRegisters>(&CrdtConfig::default(), steps);
        assert_eq!([5, 6].map(|key| replica.read(key)), [Value::Siblings(vec![12]), Value::Siblings(vec![])]);
    }

    /// The example of Preguiça et al. 2010: two clients write through the same server without reading first.
    #[test]
    fn concurrent_writes_through_one_server_are_kept() {
        for (mistake, expected) in [(None, vec![10, 11]), (Some(Mistake::PerServerVersions), vec![11])] {
            let mut server = TestReplica::<MvRegisters>::new(0, &config_with(mistake));
            server.execute(Request::Write { key: 5, value: 10, replaced: vec![] });
            server.execute(Request::Write { key: 5, value: 11, replaced: vec![] });
            assert_eq!(server.read(5), Value::Siblings(expected.clone()));
            server.execute(Request::Write { key: 5, value: 12, replaced: expected });
            assert_eq!(server.read(5), Value::Siblings(vec![12]));
        }
    }
}
