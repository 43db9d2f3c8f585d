//! The option `snapshot-tail` of Raft and Multi-Paxos, which corresponds to etcd's `snapshot-catchup-entries`.

use quorate::options::Field;

pub(super) const SNAPSHOT_TAIL: Field = Field::integer(
    "snapshot-tail",
    0,
    1_000_000_000,
    1_000,
    "Number of log entries that a server keeps although its snapshot includes them. A follower that lags by no more than this gets entries instead of the snapshot.",
);
