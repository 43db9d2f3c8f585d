//! Passes the records of a slice on. Unlike output, they count as soon as the slice has run, so that no crash can lose them.

use super::{Handler, Stop};
use crate::abort::machine_error;
use crate::envelope::excerpt;
use crate::events::{NodeFact, WELL_FORMED};
use crate::records::{Remark, real_file};
use quorate_engine::Time;

impl Handler<'_, '_> {
    pub(super) fn take_records(&mut self) -> Result<(), Stop> {
        let Some(mut records) = self.life.process.as_mut().map(|process| process.take_records()) else { return Ok(()) };
        let (shared, node, restarts) = (self.shared, self.ctx.node(), self.ctx.restarts());
        shared.records.add_sources(records.sources).map_err(Stop::Error)?;
        if shared.options.is_real_time {
            let folder = shared.folder(node).map_err(Stop::Error)?;
            let bytes = self.life.records.read_real_file(|| real_file(&folder, restarts));
            records.writes.push((0, bytes.map_err(|error| Stop::Error(machine_error(node, &error)))?));
        }
        let malformed = |problem: &str, record: &str| {
            Stop::Violation(WELL_FORMED, format!("wrote a record that {problem}.\nThe record:\n  {}", excerpt(record)))
        };
        for (process, bytes) in records.writes {
            let texts = self.life.records.add(process, &bytes);
            for text in texts.map_err(|line| malformed("is not valid JSON; write one object on each line", &line))? {
                match shared.records.add(shared, node, Time(self.now), &text).map_err(|problem| malformed(&problem, &text))? {
                    Some(Remark::Failure(words)) => self.ctx.fact(NodeFact::Noted(words)),
                    Some(Remark::Event(text)) if shared.is_traced => self.ctx.fact(NodeFact::Logged(text)),
                    _ => {}
                }
            }
        }
        Ok(())
    }
}
