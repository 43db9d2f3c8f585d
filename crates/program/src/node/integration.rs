//! Follows the integration tests that run on a machine.

use super::devices::{describe_lacking, tell_once};
use super::{Handler, Stop};
use crate::events::{NO_FLOOD, NodeFact, YIELDS};
use crate::logging::{Logging, log};
use crate::options::invalid;
use quorate_engine::time::format_duration;
use quorate_host::{TestEnd, TestSlice};

impl Handler<'_, '_> {
    pub(super) fn follow_test(&mut self, slice: &TestSlice) -> Result<(), Stop> {
        let (shared, node, test) = (self.shared, self.ctx.node(), &mut self.state.tests[slice.id]);
        let (name, progress) = (test.name, &mut test.progress);
        if progress.started.is_none() {
            self.ctx.fact(NodeFact::Noted(format!("starts the test {name}")));
        }
        slice.lacking.iter().for_each(tell_once);
        progress.lacking.extend(slice.lacking.iter().filter(|lacking| !lacking.is_optional).map(describe_lacking));
        for line in progress.add(slice, self.now, &shared.test_folder(slice.id).map_err(Stop::Error)?.to_string_lossy()) {
            log(Logging::Errors, shared.seed, self.now, shared.name(node), &line);
            if shared.is_traced {
                self.ctx.fact(NodeFact::Logged(line));
            }
        }
        if let Some(flood) = progress.output.flood(shared.options.lines_per_second_max) {
            return Err(Stop::Violation(NO_FLOOD, format!("runs the test {name}, which {flood}{}", progress.quote())));
        }
        let result = match &slice.end {
            None => return Ok(()),
            Some(TestEnd::Passed) => "passes",
            Some(TestEnd::Failed(_) | TestEnd::TimedOut) => "fails",
            Some(TestEnd::Stuck) => {
                let limit = format_duration(shared.options.compute_limit.as_nanos() as u64);
                let words =
                    format!("computed for {limit} without reading, writing or waiting; let it sleep, or raise compute-limit");
                return Err(Stop::Violation(YIELDS, format!("runs the test {name}, which {words}{}", progress.quote())));
            }
            Some(TestEnd::Unsupported(words)) => {
                return Err(Stop::Error(invalid(test.client.option, format!("the test {words}")).into()));
            }
        };
        self.ctx.fact(NodeFact::Noted(format!("{result} the test {name}")));
        Ok(())
    }
}
