//! Checks client writes against the final log. The log must contain every acknowledged write exactly once, contain no write that
//! was never requested, and respect the real-time order of the writes. This is much cheaper than a linearizability check and
//! names the lost writes. It trusts the log, however, so it does not replace that check.

use crate::verdict::Verdict;
use crate::wording::list_first;
use quorate_collections::ChunkMap;

/// A write, as its client saw it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Write {
    /// Identifies the write in the log.
    pub number: u32,
    /// Identifies the write in violation messages.
    pub name: String,
    /// When the client sent the write, in ns.
    pub invoke: u64,
    /// When the client received the acknowledgement, in ns. `None` if the outcome is unknown.
    pub acknowledged: Option<u64>,
}

/// Checks the final log, given as the [`Write::number`] of each entry.
pub fn judge(writes: &[Write], log: &[u32]) -> Verdict {
    let by_number: ChunkMap<u32, &Write> = writes.iter().map(|write| (write.number, write)).collect();
    // Maps each write to its 1-based position in the log.
    let mut positions: ChunkMap<u32, usize> = ChunkMap::new();
    // The most recently requested write among the entries so far. Comparing with this write alone finds every real-time
    // inversion.
    let mut latest_requested: Option<&Write> = None;
    for (number, entry) in log.iter().zip(1..) {
        let Some(write) = by_number.get(number) else {
            return Verdict::Violation(format!(
                "entry {entry} of the log is write {number}, which was never requested or was refused"
            ));
        };
        if let Some(first_entry) = positions.insert(*number, entry) {
            let name = &write.name;
            return Verdict::Violation(format!("{name} took effect twice: entries {first_entry} and {entry}"));
        }
        if let (Some(acknowledged_at), Some(latest)) = (write.acknowledged, latest_requested)
            && acknowledged_at < latest.invoke
        {
            return Verdict::Violation(format!(
                "{} was acknowledged before {} was requested, but follows it in the log",
                write.name, latest.name
            ));
        }
        if latest_requested.is_none_or(|latest| write.invoke > latest.invoke) {
            latest_requested = Some(write);
        }
    }
    match &lost_writes(writes, log)[..] {
        [] => Verdict::Ok,
        lost => Verdict::Violation(format!("acknowledged but lost: {}", list_first(lost, |write| write.name.clone()))),
    }
}

/// The acknowledged writes that are missing from the log.
pub fn lost_writes<'a>(writes: &'a [Write], log: &[u32]) -> Vec<&'a Write> {
    let mut sorted_log = log.to_vec();
    sorted_log.sort_unstable();
    writes.iter().filter(|write| write.acknowledged.is_some() && sorted_log.binary_search(&write.number).is_err()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_verdict;

    fn check(log: &[u32], expected: &str) {
        // Writes 1 and 2 are sequential, 3 is concurrent to both, 4 was never acknowledged.
        let write = |number: u32, invoke, acknowledged| Write { number, name: format!("w{number}"), invoke, acknowledged };
        let writes = [write(1, 10, Some(20)), write(2, 30, Some(40)), write(3, 5, Some(50)), write(4, 35, None)];
        assert_verdict(&judge(&writes, log), expected);
    }

    #[test]
    fn complete_logs_pass() {
        check(&[1, 2, 3], "ok");
        check(&[3, 1, 2], "ok");
        check(&[1, 3, 4, 2], "ok");
        check(&[1, 2, 3, 4], "ok");
    }

    #[test]
    fn violations_are_found() {
        check(&[1, 3], "violation: acknowledged but lost: w2");
        check(&[], "violation: acknowledged but lost: w1, w2, w3");
        check(&[2, 1, 3], "violation: w1 was acknowledged before w2 was requested, but follows it");
        check(&[4, 1, 3, 2], "violation: w1 was acknowledged before w4");
        check(&[1, 2, 3, 1], "violation: w1 took effect twice: entries 1 and 4");
        check(&[1, 7, 2, 3], "violation: entry 2 of the log is write 7, which was never requested");
    }
}
