//! Tests that each read of a history is traced to the write that it saw.

use super::*;
use crate::testing::parse_sessions;

/// Asserts the source of each event: `0:w` is a write, `1<0` is a read of event 0, and `3<[0, 2]` is a read of a list that events
/// 0 and 2 wrote. `text` is in the notation of [`parse_sessions`].
fn check(model: Model, text: &str, expected: &str) {
    let history = parse_sessions(model, text);
    let trace = AccessTrace::new(&history);
    let describe = |event: usize| match &trace.events[event].kind {
        EventKind::Write(_) => format!("{event}:w"),
        EventKind::Read(Source::Initial) => format!("{event}:initial"),
        EventKind::Read(Source::Write(writer)) => format!("{event}<{writer}"),
        EventKind::Read(Source::List(writers)) => format!("{event}<{writers:?}"),
        EventKind::Read(Source::NeverWritten(_)) => format!("{event}:never-written"),
        EventKind::Read(Source::Duplicate(_)) => format!("{event}:duplicate"),
        EventKind::Read(Source::Ambiguous) => format!("{event}:ambiguous"),
    };
    let descriptions: Vec<String> = (0..trace.events.len()).map(describe).collect();
    assert_eq!(descriptions.join(" "), expected, "{text}");
}

#[test]
fn reads_are_traced_to_their_writers() {
    let registers = Model::MultiRegister;
    check(registers, "wx1 rx1 / rx rx1 ry", "0:w 1<0 2:initial 3<0 4:initial");
    check(registers, "wx1! / rx1 ry2", "0:never-written 1:never-written");
    check(registers, "wx1 / wx1 / rx1", "0:w 1:w 2:ambiguous");
    check(registers, "wx0 / rx", "0:w 1:ambiguous");
    check(registers, "(wx1,ry2) / wy2", "0:w 1<2 2:w");
    // A compare-and-set is a read and a write. A failed one is ignored. With an unknown outcome its read counts only if the new
    // value was read.
    check(registers, "cx01 fx12 / rx1", "0:initial 1:w 2<1");
    check(registers, "wx1 / cx12? / rx1", "0:w 1:ambiguous 2:w 3<0");
    check(registers, "wx1 / cx12? / cx23? / rx3", "0:w 1<0 2:w 3<2 4:w 5<4");
    check(registers, "wx1 / cx12? / cx23?", "0:w 1:ambiguous 2:w 3:ambiguous 4:w");
    check(Model::ListAppend, "(wx1,rx1) / (wx2) / (rx12,ry)", "0:w 1<[0] 2:w 3<[0, 2] 4<[]");
    check(Model::ListAppend, "(wx1) / (rx11) (rx3)", "0:w 1:duplicate 2:never-written");
}
