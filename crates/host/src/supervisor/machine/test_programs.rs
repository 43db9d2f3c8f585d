//! The tests of a machine: programs that run once beside its server and its client, and whose end does not end the machine.

use std::io;
use std::rc::Rc;

use super::{Devices, Program};
use crate::supervisor::node::Node;
use crate::{Next, Slice, TestEnd, TestLaunch, TestSlice};

pub(super) struct Test {
    id: usize,
    timeout: Option<u64>,
    /// The monotonic time of its first slice.
    started: Option<u64>,
}

impl Program {
    /// Creates the process at once, so that a program that cannot be executed is an error of the machine's start.
    pub(super) fn of_test(test: &TestLaunch, devices: &Rc<Devices>) -> io::Result<Program> {
        devices.disk.borrow_mut().layout.admit(&test.launch);
        Ok(Program {
            launch: test.launch.clone(),
            is_server: false,
            test: Some(Test { id: test.id, timeout: test.timeout, started: None }),
            node: Some(Node::start_without_input(&test.launch, devices.clone())?),
            due: test.start,
        })
    }

    /// `own` is the slice of a test that began at `now`.
    pub(super) fn finish_test_slice(&mut self, now: u64, own: Slice) -> Option<TestSlice> {
        let (Some(test), Some(node)) = (&mut self.test, &mut self.node) else { return None };
        let started = *test.started.get_or_insert(now);
        let deadline = test.timeout.map_or(u64::MAX, |timeout| started.saturating_add(timeout));
        self.due = deadline.min(match own.next {
            Next::Busy => own.until,
            Next::Sleeps(until) => until,
            _ => u64::MAX,
        });
        let end = match own.next {
            Next::Busy | Next::Sleeps(_) | Next::Waits => (own.until >= deadline).then_some(TestEnd::TimedOut),
            Next::Ended(how) if how.is_success() => Some(TestEnd::Passed),
            Next::Ended(how) | Next::ServerEnded(how) => Some(TestEnd::Failed(how.to_string())),
            Next::Stuck => Some(TestEnd::Stuck),
            Next::Unsupported(words) => Some(TestEnd::Unsupported(words)),
        };
        if end.is_some() {
            node.close_sockets(|_| true);
            (self.node, self.due) = (None, u64::MAX);
        }
        Some(TestSlice { id: test.id, started, output: own.output, errors: own.errors, lacking: own.lacking, end })
    }
}
