//! The simulator of the published playground: `quorate-playground` with the built-in protocols, and the data files that the page
//! sends along. This build leaves out the exhaustive search and the tests of algebraic laws.

#[cfg(target_family = "wasm")]
mod allocator;
#[cfg(target_family = "wasm")]
mod exports;

use quorate_playground::request::Request;
use quorate_playground::scenario::{Host, Refusal};
use quorate_protocols::registry;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{self, Files, Override, PathBase};
use serde_json::Value;

/// Answers a request by passing messages to `emit`.
///
/// # Panics
/// If the request lacks the shape that `web/pane.js` gives it. Anything that a user can type yields `problems` instead.
pub fn answer(request: &[u8], emit: &mut dyn FnMut(Value)) {
    quorate_playground::answer::answer(&Browser, &Request::parse(request).expect("the request has no scenario text"), emit);
}

struct Browser;

impl Host for Browser {
    fn parse(&self, request: &Request, overrides: &[Override]) -> Result<Plan, Refusal> {
        let (source, mut files) = (request.source(), Files::default());
        let plan = text::required_files(&source, overrides).and_then(|required| {
            for file in required {
                let path = match file.base {
                    PathBase::Scenario => resolve(&source.name, &file.path),
                    // On the command line, such a path is relative to the working directory, usually the repository.
                    PathBase::Working => file.path.trim_start_matches("scenarios/").to_string(),
                };
                let content = request.file(&path).map(|content| content.as_bytes().to_vec());
                files.add(file, path, content.ok_or_else(|| "the playground has only the built-in data files".to_string()));
            }
            quorate_scenario::scenario::parse_with(&registry::builtin(), &source, overrides, &files)
        });
        plan.map_err(|errors| Refusal::Invalid(errors, Box::new(files)))
    }
}

/// Resolves `path` against the folder of `scenario`.
fn resolve(scenario: &str, path: &str) -> String {
    let mut parts: Vec<&str> = scenario.split('/').collect();
    parts.pop();
    for part in path.split('/') {
        match part {
            ".." => drop(parts.pop()),
            "." => {}
            name => parts.push(name),
        }
    }
    parts.join("/")
}
