//! Loads a scenario file and the files that it references, enforcing size limits.

use super::programs::{self, Permission};
use super::python::{Bases, with_chosen_class};
use crate::built_in::{library, museum};
use crate::files::protect_input;
use crate::files::sources::{self, INPUTS_FOLDER};
use crate::resources::memory;
use crate::terminal::{CliError, PathText, SourceTexts, classify_failure, program, warn_once};
use flate2::read::MultiGzDecoder;
use quorate_harness::hosted;
use quorate_harness::registry::Registry;
use quorate_run::run::{RunFailure, check_with_protocol};
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::varied_texts;
use quorate_scenario::text::short_keys::stands_for;
use quorate_scenario::text::{
    self, Files, INCLUDED_BYTES_MAX, Override, PathBase, RequiredFile, SOURCE_BYTES_MAX, Source, TRACE_BYTES_MAX,
};
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// What a command needs to load scenarios.
#[derive(Clone)]
pub(crate) struct Loader {
    pub(crate) registry: Registry,
    pub(crate) permission: Permission,
    /// Otherwise the import of a class must leave the logs of earlier runs as they are.
    pub(crate) runs_seeds: bool,
    /// A folder with copies of the classes of a result folder. They run there, so that their handlers write nothing into the result.
    pub(crate) stored_code: Option<PathBuf>,
}

impl SourceTexts {
    /// Reads a scenario or table. `-` is standard input.
    pub(crate) fn read(path: &Path) -> Result<SourceTexts, CliError> {
        Ok(SourceTexts { name: path.to_text(), bytes: read(path)?, files: Files::default() })
    }

    /// Treats the file like an included one: decompresses it, and converts its encoding and line ends.
    pub(crate) fn decode_data_file(self) -> Result<SourceTexts, CliError> {
        let bytes = match self.bytes {
            bytes if bytes.len() > SOURCE_BYTES_MAX => {
                Err(format!("the file is larger than the limit of {} MiB", SOURCE_BYTES_MAX >> 20))
            }
            bytes if bytes.starts_with(&GZIP_MAGIC) => decompress(&bytes, INCLUDED_BYTES_MAX),
            bytes => Ok(bytes),
        };
        let text = bytes.and_then(|bytes| quorate_check::decode::decode(&bytes).into_valid());
        let bytes = text.map_err(|reason| CliError::Input(format!("cannot read {}: {reason}", self.name)))?;
        Ok(SourceTexts { bytes, ..self })
    }

    /// Wraps a text that this program generated.
    pub(crate) fn generated(name: &str, text: String) -> SourceTexts {
        SourceTexts { name: name.to_string(), bytes: text.into_bytes(), files: Files::default() }
    }

    /// Supplies the files that the scenario references, instead of reading them.
    pub(crate) fn with_files(self, files: Files) -> SourceTexts {
        SourceTexts { files, ..self }
    }

    /// The decoded content of a referenced file, or `None` if it could not be read.
    pub(crate) fn included(&self, file: &RequiredFile) -> Option<&[u8]> {
        self.files.content(file)
    }

    /// Attaches the source location of the offending key to a protocol's validation error. Returns `None` if no single key is at
    /// fault.
    pub(super) fn locate(self, overrides: &[Override], failure: &RunFailure) -> Option<CliError> {
        let errors = text::locate_error(&self.source(), overrides, &failure.path, &failure.message)?;
        Some(CliError::InvalidFile(errors, Box::new(self)))
    }
}

/// Parses the `--set` flags.
pub(crate) fn overrides(sets: &[String]) -> Result<Vec<Override>, CliError> {
    let parse_override = |set: &String| {
        Override::parse(set)
            .ok_or_else(|| CliError::Input(format!("--set {set}: write --set KEY=VALUE, such as --set network.loss=0.05")))
    };
    sets.iter().map(parse_override).collect()
}

/// Turns the text of a scenario into a plan.
#[derive(Clone, Copy)]
pub(crate) struct Parser<'a> {
    pub(crate) loader: &'a Loader,
    /// Paths in the scenario are relative to the folder of this one.
    pub(crate) path: &'a Path,
    pub(crate) overrides: &'a [Override],
    /// Returns the folder to which a path in an override is relative.
    pub(crate) override_folder: &'a dyn Fn(&str) -> &'a Path,
}

impl<'a> Parser<'a> {
    /// Paths in the overrides are relative to the working directory.
    pub(crate) fn new(loader: &'a Loader, path: &'a Path, overrides: &'a [Override]) -> Parser<'a> {
        Parser { loader, path, overrides, override_folder: &|_| Path::new("") }
    }

    /// Reads the files that a scenario references, then parses the scenario.
    pub(crate) fn parse_with_files(self, texts: SourceTexts) -> Result<Plan, CliError> {
        self.parse(self.read_files(texts)?)
    }

    pub(super) fn read_files(self, mut texts: SourceTexts) -> Result<SourceTexts, CliError> {
        let overrides = self.overrides;
        let required_files = match text::required_files(&texts.source(), overrides) {
            Ok(required_files) => required_files,
            Err(errors) => return Err(CliError::InvalidFile(errors, Box::new(texts))),
        };
        let traces = if required_files.is_empty() { Vec::new() } else { text::required_traces(&texts.source(), overrides) };
        for file in required_files {
            let bytes_max = if traces.contains(&file) { TRACE_BYTES_MAX } else { INCLUDED_BYTES_MAX };
            let path = self.locate(&texts.source(), &file);
            read_included_file(&mut texts.files, file, &path, bytes_max);
        }
        Ok(texts)
    }

    /// The path of a data file.
    pub(super) fn locate(self, source: &Source<'_>, file: &RequiredFile) -> PathBuf {
        let folder = match file.base {
            PathBase::Scenario => self.path.parent().unwrap_or(Path::new("")),
            PathBase::Working => self.folder_of_override(source, &file.path),
        };
        library::join(folder, &file.path)
    }

    /// The values of `[experiment] vary` are overrides too. In the copy that a result folder has, they lead to its other copies.
    pub(super) fn folder_of_override(self, source: &Source<'_>, value: &str) -> &'a Path {
        let folder = self.path.parent().unwrap_or(Path::new(""));
        let is_copy =
            || ["sweep.json", "report.json"].iter().any(|list| sources::is_copy(self.path, list, |above| above == folder));
        let is_varied = || varied_texts(source).iter().any(|(texts, _)| texts.iter().any(|text| text == value));
        if value.starts_with(INPUTS_FOLDER) && is_copy() && is_varied() { folder } else { (self.override_folder)(value) }
    }

    /// Like [`Self::parse_with_files`], but reads no file: `texts` has them. The folders serve only to find a program.
    pub(crate) fn parse(self, texts: SourceTexts) -> Result<Plan, CliError> {
        let Parser { loader, path, overrides, override_folder } = self;
        let of_override = |value: &str| self.folder_of_override(&texts.source(), value);
        let (registry, class_base) =
            with_chosen_class(loader, &texts, overrides, Bases { of_override: &of_override, ..Bases::beside(path) })?;
        let class_base = class_base.map(Path::to_path_buf);
        let (mut plan, warnings) =
            match quorate_scenario::scenario::parse_with_warnings(&registry, &texts.source(), overrides, &texts.files) {
                Ok(parsed) => parsed,
                Err(errors) => return Err(CliError::InvalidFile(errors, Box::new(texts))),
            };
        warn_once(&warnings);
        class_base.iter().for_each(|base| programs::move_folder(&mut plan, base, loader.permission));
        if plan.protocol.starts_programs {
            let key_of = |option: &str| format!("protocol.{}.{option}", plan.protocol.name);
            let (command_key, folder_key) = (key_of(hosted::COMMAND), key_of(hosted::FOLDER));
            // An entry of the museum needs its own files, also with another command.
            // So does a recording, whose folder is relative to itself.
            let has_folder = |set: &Override| override_folder(&set.value).join(plan.options.text(hosted::FOLDER)).is_dir();
            let moves = |set: &&Override| match set.key.trim() {
                key if stands_for(key, &command_key) => !library::is_built_in(path) && has_folder(set),
                key => stands_for(key, &folder_key),
            };
            let base = match overrides.iter().rfind(moves) {
                Some(set) => override_folder(&set.value),
                None => path.parent().unwrap_or(Path::new("")),
            };
            programs::prepare(&mut plan, base, loader.permission, |message| {
                let failure = RunFailure { path: command_key, message, is_panic: false };
                texts.locate(overrides, &failure).unwrap_or(CliError::Input(failure.message))
            })?;
        }
        memory::check_nodes(&registry, &plan)?;
        Ok(plan)
    }

    /// Like [`Self::parse_with_files`], but also lets the protocol check its options.
    pub(crate) fn parse_and_check(self, texts: SourceTexts) -> Result<Plan, CliError> {
        let plan = self.parse_with_files(texts.clone())?;
        let Err(failure) = check_with_protocol(&plan) else { return Ok(plan) };
        let unlocated = classify_failure(&failure, format!("{}: {failure}", texts.name));
        Err(texts.locate(self.overrides, &failure).unwrap_or(unlocated))
    }
}

/// Reads the files that a scenario within a report refers to, which only long traces are. Their paths start at `folder`.
pub(crate) fn files_of_report_in(source: &Source<'_>, folder: &Path) -> Files {
    let mut files = Files::of_resolved_scenario();
    for file in text::required_traces(source, &[]) {
        let path = library::join(folder, &file.path);
        read_included_file(&mut files, file, &path, TRACE_BYTES_MAX);
    }
    files
}

pub(crate) fn read(path: &Path) -> Result<Vec<u8>, CliError> {
    protect_input(path)?;
    if path == Path::new("-") {
        let mut bytes = Vec::new();
        let read = io::stdin().lock().take(SOURCE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes);
        return read.map(|_| bytes).map_err(|error| CliError::System(format!("cannot read standard input: {error}")));
    }
    read_up_to(path, SOURCE_BYTES_MAX).map_err(|error| {
        let suggestion = suggest_name(&error, path, library::scenarios().chain(museum::names().map(library::entry_path)));
        let reason = match error.kind() == ErrorKind::NotFound && path.extension().is_none() {
            true => describe_unknown_name(&path.to_string_lossy(), &suggestion),
            false => format!("{error}{suggestion}"),
        };
        CliError::System(format!("cannot read {}: {reason}", path.to_text()))
    })
}

/// Explains a name that looks like that of a built-in scenario, and is none.
fn describe_unknown_name(name: &str, suggestion: &str) -> String {
    let (unknown, program) = ("there is no such file or built-in scenario", program());
    let mut protocols = crate::built_in::bundle::get().families.iter().flat_map(|family| family.protocols);
    if library::tables().any(|table| table.file_stem().is_some_and(|stem| stem == name)) {
        format!("{unknown}, but a table; use {program} table {name}")
    } else if name == museum::NAME {
        format!("{unknown}, but a museum; {program} list {name} names its entries")
    } else if protocols.any(|protocol| protocol.name == name) {
        format!("{unknown}, but a protocol; {program} describe {name} lists its scenarios")
    } else if suggestion.is_empty() {
        format!("{unknown}; {program} list scenarios names them")
    } else {
        format!("{unknown}{suggestion}")
    }
}

/// Reads a referenced file, which is at `path`, into `files`. Read errors are stored too, so that the parser can report them at the
/// reference.
pub(super) fn read_included_file(files: &mut Files, file: RequiredFile, path: &Path, bytes_max: usize) {
    let protected = protect_input(path).map_err(|error| io::Error::other(error.reason()));
    let bytes = match protected.and_then(|()| read_data(path, bytes_max)) {
        Ok(bytes) if bytes.len() > bytes_max => {
            Err(format!("the file is larger than {} MiB, the limit for included files", bytes_max >> 20))
        }
        Ok(bytes) if bytes.starts_with(&GZIP_MAGIC) => decompress(&bytes, bytes_max),
        Ok(bytes) => Ok(bytes),
        Err(error) => Err(format!("{error}{}", suggest_name(&error, path, std::iter::empty()))),
    };
    files.add(file, path.to_text(), bytes);
}

/// Like [`read_up_to`], but remembers what a pipe has given. Each point reads its files, and so does the copy for a result folder.
pub(super) fn read_data(path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
    static PIPES: Mutex<Vec<(PathBuf, Vec<u8>)>> = Mutex::new(Vec::new());
    if !path.exists() || path.is_file() {
        return read_up_to(path, bytes_max);
    }
    let mut pipes = PIPES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, bytes)) = pipes.iter().find(|(pipe, _)| pipe == path) {
        return Ok(bytes.clone());
    }
    let bytes = read_up_to(path, bytes_max)?;
    pipes.push((path.to_path_buf(), bytes.clone()));
    Ok(bytes)
}

/// The first bytes of a gzip file.
pub(crate) const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Decompresses a gzip file, up to the size limit.
fn decompress(bytes: &[u8], bytes_max: usize) -> Result<Vec<u8>, String> {
    let mut contents = Vec::new();
    let read = MultiGzDecoder::new(bytes).take(bytes_max as u64 + 1).read_to_end(&mut contents);
    match read {
        Ok(_) if contents.len() > bytes_max => {
            Err(format!("the decompressed file is larger than {} MiB, the limit for included files", bytes_max >> 20))
        }
        Ok(_) => Ok(contents),
        Err(error) => Err(format!("the file looks like gzip, but cannot be decompressed: {error}")),
    }
}

/// Reads at most one byte more than allowed, which is enough to detect a file that is too long.
pub(crate) fn read_up_to(path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
    if let Some(built_in) = library::read(path) {
        return built_in.map(<[u8]>::to_vec).map_err(io::Error::other);
    }
    // Windows refuses to open a folder with "access is denied".
    if path.is_dir() {
        return Err(io::Error::other("it is a directory; name a file instead"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(bytes_max as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// If the file does not exist, suggests a similarly named file in the same folder or a built-in scenario.
fn suggest_name(error: &io::Error, path: &Path, built_in: impl Iterator<Item = PathBuf>) -> String {
    if error.kind() != ErrorKind::NotFound {
        return String::new();
    }
    let folder = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let file_name = path.file_name().unwrap_or_default().to_string_lossy();
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let files = entries.map(|entry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        (strsim::jaro_winkler(&file_name, &name), folder.join(name).to_text())
    });
    let scenarios = built_in.map(|path| library::display_name(&path));
    let scenarios = scenarios.map(|name| (strsim::jaro_winkler(&path.to_string_lossy(), &name), name));
    // The examples of the help name built-in scenarios, which have no extension.
    let note = if path.extension().is_none() { crate::built_in::features::missing_library_note() } else { String::new() };
    did_you_mean(files.chain(scenarios), 0.8) + &note
}

/// Suggests the name with the highest score, if one exceeds `score_min`.
pub(crate) fn did_you_mean(candidates: impl Iterator<Item = (f64, String)>, score_min: f64) -> String {
    let similar = candidates.filter(|(score, _)| *score > score_min);
    let best = similar.max_by(|a, b| a.0.total_cmp(&b.0).then(b.1.cmp(&a.1)));
    best.map_or(String::new(), |(_, name)| format!("; did you mean {name}?"))
}
