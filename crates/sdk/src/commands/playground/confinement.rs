//! Loads the scenario of a request. The page may edit it freely, but gets only the files, classes and programs that the command line
//! names. Each test comes before the file would be opened, so a refusal does not even tell whether it exists.

use crate::built_in::library::{self, display_name};
use crate::flags::PlaygroundFlags;
use crate::loading::python::{Bases, import};
use crate::loading::{Loader, Parser, Permission, scenario_file};
use crate::terminal::{CliError, SourceTexts, program};
use quorate_harness::hosted::FOLDER;
use quorate_harness::options::OptionValue;
use quorate_playground::request::Request;
use quorate_playground::scenario::{Host, Refusal};
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::BUILT_IN_PREFIX;
use quorate_scenario::text::python::{PythonTable, python_tables};
use quorate_scenario::text::{Override, PathBase, required_files};
use std::path::{Path, PathBuf};

pub(super) struct Confinement<'a> {
    loader: &'a Loader,
    /// Paths in the scenario are relative to the folder of this one.
    path: PathBuf,
    /// The file and the overrides of the command line, if the request derives from them. Otherwise an empty text.
    named: (SourceTexts, Vec<Override>),
    watch: &'a dyn Fn(&Path),
}

impl<'a> Confinement<'a> {
    pub(super) fn new(
        loader: &'a Loader,
        flags: &PlaygroundFlags,
        request: &Request,
        watch: &'a dyn Fn(&Path),
    ) -> Result<Confinement<'a>, CliError> {
        let is_asked = |path: &PathBuf| request.scenario() == Some(&display_name(path));
        let (path, named) = match flags.file.clone().filter(is_asked) {
            Some(file) => {
                let texts = match SourceTexts::read(&file) {
                    // The page has an edited text itself. An empty file names nothing, so it admits the least.
                    Err(_) if request.unedited_name().is_none() => SourceTexts::generated("", String::new()),
                    texts => texts?,
                };
                (file, (texts, scenario_file::overrides(&flags.set)?))
            }
            None => {
                let path =
                    library::scenarios().find(is_asked).unwrap_or_else(|| format!("{BUILT_IN_PREFIX}./scenario.toml").into());
                (path, (SourceTexts::generated("", String::new()), Vec::new()))
            }
        };
        Ok(Confinement { loader, path, named, watch })
    }

    fn load(&self, texts: SourceTexts, overrides: &[Override]) -> Result<Plan, CliError> {
        self.admit_files(&texts, overrides)?;
        self.admit_class(&texts, overrides)?;
        let parse = |loader: &Loader, texts: &SourceTexts, overrides: &[Override]| {
            Parser::new(loader, &self.path, overrides).parse_with_files(texts.clone())
        };
        let (named_texts, named_overrides) = &self.named;
        if (&texts.bytes, overrides) != (&named_texts.bytes, named_overrides) {
            // This loader does not look for programs.
            let inert = &Loader { permission: Permission::Unneeded, ..self.loader.clone() };
            let plan = parse(inert, &texts, overrides)?;
            let protocol = plan.protocol.0;
            if protocol.starts_programs {
                return Err(refusal("a scenario that starts programs"));
            }
            // An option of the user's own protocol may be a path or a command.
            if protocol.has_outside_code || crate::built_in::bundle::registry().find(plan.protocol.name).is_none() {
                let mut choice = Vec::from_iter(named_overrides.iter().filter(|set| set.key.trim() != "protocol").cloned());
                choice.push(Override { key: "protocol".to_string(), value: plan.protocol.name.to_string() });
                let named = parse(inert, named_texts, &choice).ok();
                if named.as_ref().map(free_texts).unwrap_or_default() != free_texts(&plan) {
                    return Err(refusal("an option of your protocol that takes text"));
                }
            }
            if !protocol.has_outside_code {
                return Ok(plan);
            }
        }
        let mut plan = parse(self.loader, &texts, overrides)?;
        if plan.protocol.has_outside_code {
            // A downloaded copy must find the code from any folder.
            let folder = library::portable_path(Path::new(&plan.options.text(FOLDER)));
            plan.options.set_value(FOLDER, OptionValue::Text(folder));
        }
        Ok(plan)
    }

    fn admit_files(&self, texts: &SourceTexts, overrides: &[Override]) -> Result<(), CliError> {
        let named = required_files(&self.named.0.source(), &self.named.1).unwrap_or_default();
        // After a mistake in the syntax, the parser reads no file either.
        for file in required_files(&texts.source(), overrides).unwrap_or_default() {
            let folder = self.path.parent().filter(|_| file.base == PathBase::Scenario).unwrap_or(Path::new(""));
            let path = library::join(folder, &file.path);
            if named.contains(&file) {
                (self.watch)(&path);
            } else if !library::is_built_in(&path) {
                return Err(refusal(&format!("the data file {}", file.path)));
            }
        }
        Ok(())
    }

    fn admit_class(&self, texts: &SourceTexts, overrides: &[Override]) -> Result<(), CliError> {
        let tables =
            |texts: &SourceTexts, overrides| python_tables(&self.loader.registry, &texts.source(), overrides).unwrap_or_default();
        let Some(chosen) = tables(texts, overrides).into_iter().find(|table| table.is_chosen) else { return Ok(()) };
        let is_same = |named: &PythonTable| {
            (&named.class, &named.invariants, &named.folder, named.base)
                == (&chosen.class, &chosen.invariants, &chosen.folder, chosen.base)
        };
        if !tables(&self.named.0, &self.named.1).iter().any(is_same) {
            return Err(refusal(&format!("the class {}", chosen.class)));
        }
        // A file that cannot be imported is the one that the user will save next.
        let folder = Bases::beside(&self.path).of(&chosen).join(&chosen.folder);
        chosen.class.rsplit_once(':').iter().for_each(|(file, _)| (self.watch)(&folder.join(file)));
        import(self.loader, Some(&chosen.name), &folder, &chosen.class, chosen.invariants.as_deref())?
            .files
            .iter()
            .for_each(|file| (self.watch)(file));
        Ok(())
    }
}

/// The options that are neither numbers nor choices, with all that a seed may draw for them.
fn free_texts(plan: &Plan) -> Vec<serde_json::Value> {
    let is_free = |value: &OptionValue| !value.is_scalar() && !matches!(value, OptionValue::Distribution(_));
    let scenario = plan.to_json();
    let mut values = Vec::new();
    for (name, _) in plan.options.iter().filter(|(_, value)| is_free(value)) {
        let options = &scenario["protocol"][plan.protocol.name];
        values.push(options.get(name).unwrap_or_else(|| name.split('.').fold(options, |table, key| &table[key])).clone());
        values.push(scenario["draw"].clone());
    }
    values
}

fn refusal(subject: &str) -> CliError {
    CliError::Input(format!(
        "the page cannot choose or change {subject}; write that into the file that you give to {} playground",
        program()
    ))
}

impl Host for Confinement<'_> {
    fn parse(&self, request: &Request, overrides: &[Override]) -> Result<Plan, Refusal> {
        let source = request.source();
        let texts = SourceTexts { name: source.name, bytes: source.bytes.to_vec(), files: Default::default() };
        self.load(texts, overrides).map_err(|error| match error {
            CliError::InvalidFile(errors, texts) => Refusal::Invalid(errors, Box::new(texts.files)),
            error => Refusal::Other(error.reason()),
        })
    }

    fn program(&self) -> String {
        program()
    }
}
