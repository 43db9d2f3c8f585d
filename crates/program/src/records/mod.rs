//! The records that programs write in the format of the Antithesis SDKs: one JSON object on each line, with one key. They are
//! assertions, metrics and other events.
//!
//! An added variable of the environment moves a program's memory, and can change its run. So `environment` names the file of
//! records only to programs that show that they want it.

mod assertions;
mod catalogue;
mod environment;
mod metrics;
mod reader;

pub(crate) use environment::real_file;
pub(crate) use reader::Reader;

use crate::cluster::Shared;
use crate::envelope::Fields;
use crate::events::NodeFact;
use crate::logging::print_note_once;
use assertions::Assertions;
use metrics::Metrics;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{NodeId, Time};
use quorate_harness::job::Report;
use quorate_host::Launch;
use std::cell::RefCell;
use std::path::PathBuf;

/// The records of one run.
#[derive(Default)]
pub(crate) struct Records(RefCell<Collected>);

#[derive(Default)]
struct Collected {
    /// Whether programs are told where to write. `None` until the first starts.
    is_offered: Option<bool>,
    assertions: Assertions,
    metrics: Metrics,
    /// The scripts that programs have loaded, or looked for.
    scripts: ChunkSet<PathBuf>,
    /// The interpreter that runs the Python SDK, once that SDK has written a record.
    python: Option<catalogue::Python>,
    /// For each node, how its programs were first started.
    launches: ChunkMap<NodeId, Vec<Launch>>,
}

/// What a record adds to the story of a run.
pub(crate) enum Remark {
    /// The first failure of an assertion, in words that follow the node's name.
    Failure(String),
    /// An event that is not judged, as written.
    Event(String),
}

impl Records {
    /// Takes one record. The error follows the words "wrote a record that".
    pub(crate) fn add(&self, shared: &Shared, node: NodeId, at: Time, text: &str) -> Result<Option<Remark>, String> {
        let collected = &mut *self.0.borrow_mut();
        let record: Fields<'_> = serde_json::from_str(text).map_err(|_| "is no JSON object".to_string())?;
        let mut remark = None;
        for (key, value) in &record {
            match key.as_str() {
                assertions::KEY => {
                    remark = collected.assertions.add(value.get(), node, at, &shared.options.folder)?.map(Remark::Failure);
                }
                metrics::KEY => collected.metrics.add(value.get())?,
                "antithesis_sdk" if collected.python.is_none() && catalogue::is_python_sdk(value.get()) => {
                    collected.python = catalogue::Python::among(collected.launches.get(&node).map_or(&[], Vec::as_slice));
                }
                "antithesis_sdk" | "antithesis_guidance" => {}
                "antithesis_error" => {
                    report_sdk_error(value.get())?;
                    remark = remark.or_else(|| Some(Remark::Event(text.to_string())));
                }
                other if other == "assert_type" || other.starts_with(assertions::KEY) => {
                    return Err(format!("has the key {other:?}; write an assertion as {{\"{}\": {{…}}}}", assertions::KEY));
                }
                _ => remark = remark.or_else(|| Some(Remark::Event(text.to_string()))),
            }
        }
        Ok(remark)
    }

    /// Adds a check for each assertion, and the metrics. `facts` has the true time of each failure.
    pub(crate) fn add_to(&self, report: &mut Report, shared: &Shared, facts: &[(Time, NodeId, NodeFact)]) {
        let Collected { assertions, metrics, scripts, python, .. } = &mut *self.0.borrow_mut();
        let folder = &shared.options.folder;
        for entry in python.iter().flat_map(|python| python.catalogue(scripts)) {
            // An entry is no hit, so it has neither a node nor a time. One that cannot be read declares nothing.
            drop(assertions.add(&entry, NodeId(0), Time::ZERO, folder));
        }
        assertions.add_to(report, shared, facts);
        report.metrics.extend(metrics.values());
    }
}

/// An SDK writes this record in place of data that it could not write. Without a value of a metric, no bound on it can be judged.
fn report_sdk_error(json: &str) -> Result<(), String> {
    let error: serde_json::Value = serde_json::from_str(json).unwrap_or_default();
    let message = error["message"].as_str().unwrap_or(json);
    if error["context"] == metrics::KEY {
        return Err(format!("says that its SDK has dropped a value of a metric: {message}"));
    }
    let sentence = "a program's SDK has reported an error, and may have dropped data";
    print_note_once(sentence, &format!("note: {sentence}: {}\n", message.escape_debug()));
    Ok(())
}
