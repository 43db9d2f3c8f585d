//! Collects the files that a scenario reads, and rewrites its text so that it reads their copies in a result folder.

use super::class_tree::ClassTree;
use super::programs::{files_of_program, folder_seen_from};
use super::python::{Bases, files_of_class};
use super::scenario_file::{overrides, read_data};
use super::{Loader, Parser};
use crate::built_in::library;
use crate::files::sources::{Copies, HashedFile, Sources, first_name, read_regular};
use crate::terminal::{CliError, PathText, SourceTexts};
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_harness::hosted::{COMMAND, FOLDER, INVARIANTS, PYTHON};
use quorate_program::locate;
use quorate_python::class_files::ClassFiles;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{PathEdit, References, references, varied_texts, with_edits};
use quorate_scenario::text::python::{PythonTable, python_tables};
use quorate_scenario::text::tree::Position;
use quorate_scenario::text::{PathBase, RequiredFile, TRACE_BYTES_MAX};
use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// A scenario as a command has loaded it.
pub(crate) struct Originals<'a> {
    pub(crate) loader: &'a Loader,
    pub(crate) file: &'a Path,
    pub(crate) texts: &'a SourceTexts,
    /// The plans of the points that run.
    pub(crate) plans: &'a [Plan],
    /// The `--set` arguments of those points, and then of the points that the file alone has. Its copy must run those too.
    pub(crate) points: Vec<Vec<String>>,
}

/// What one point refers to.
struct Point {
    references: References,
    class: Option<(PythonTable, &'static ClassFiles)>,
}

/// The copies so far, and the changes that lead the scenario to them.
#[derive(Default)]
struct Collection {
    data: Vec<(String, Vec<u8>)>,
    code: Vec<(String, Vec<u8>)>,
    /// The names that are taken directly within the folder of inputs, in lower case, since file systems may ignore case.
    names: ChunkSet<String>,
    edits: Vec<(Range<usize>, PathEdit)>,
    paths_in_flags: BTreeMap<String, String>,
    code_in_flags: BTreeMap<u64, Vec<String>>,
    /// The copy of each class that an override names from the working directory.
    classes_in_flags: BTreeMap<String, String>,
    moves: Moves,
}

/// What has to change in the resolved scenario of the first point, so that it finds its files from the result folder.
#[derive(Default)]
pub(crate) struct Moves {
    /// Options of the protocol, with their new values.
    pub(crate) options: Vec<(&'static str, String)>,
    /// The copy of each data file, by the path at which it was read.
    pub(crate) data: ChunkMap<String, String>,
}

impl Originals<'_> {
    /// Makes the copies for the result folder `out`. All but the scenario go below its subfolder `inputs`. The caller must name the
    /// copy of the scenario.
    pub(crate) fn copy(&self, out: &Path, inputs: &str) -> Result<(Copies, Moves), CliError> {
        assert!(self.plans.len() <= self.points.len(), "each plan has its point");
        let mut points = Vec::new();
        for (index, sets) in self.points.iter().enumerate() {
            match self.point(sets) {
                Ok(point) => points.push(point),
                Err(error) if index < self.plans.len() => return Err(error),
                // The file alone may be invalid.
                Err(_) => {}
            }
        }
        let mut collection = Collection::default();
        self.copy_classes(&points, inputs, &mut collection)?;
        self.copy_data(&points, inputs, &mut collection);
        self.move_varied_paths(&mut collection);
        for (index, (plan, point)) in self.plans.iter().zip(&points).enumerate() {
            if plan.protocol.has_outside_code && point.class.is_none() {
                let folder = folder_from(plan, out);
                collection.move_code(Some(index), plan.protocol.name, &point.references, vec![(FOLDER, folder)]);
            }
        }
        let (programs, installed) = self.hash_programs(out);
        let Collection { data, code, edits, paths_in_flags, code_in_flags, moves, .. } = collection;
        let text = with_edits(&self.texts.source(), edits);
        let hashed = |files: &[(String, Vec<u8>)]| files.iter().map(|(name, content)| HashedFile::of(name, content)).collect();
        let scenario = HashedFile::of(String::new(), text.as_bytes());
        let sources =
            Sources { scenario, data: hashed(&data), code: hashed(&code), programs, installed, paths_in_flags, code_in_flags };
        let contents = data.into_iter().chain(code).map(|(_, content)| content).collect();
        Ok((Copies { sources, text, contents }, moves))
    }

    fn point(&self, sets: &[String]) -> Result<Point, CliError> {
        let (source, overrides) = (self.texts.source(), overrides(sets)?);
        let invalid = |errors| CliError::InvalidFile(errors, Box::new(self.texts.clone()));
        let references = references(&source, &overrides).map_err(invalid)?;
        let mut class = None;
        if references.code.iter().any(|(key, _)| *key == PYTHON) {
            let tables = python_tables(&self.loader.registry, &source, &overrides).map_err(invalid)?;
            if let Some(table) = tables.into_iter().find(|table| table.is_chosen) {
                let of_override = |value: &str| Parser::new(self.loader, self.file, &[]).folder_of_override(&source, value);
                class = files_of_class(&table, Bases { of_override: &of_override, ..Bases::beside(self.file) })
                    .map(|files| (table, files));
            }
        }
        Ok(Point { references, class })
    }

    /// The classes of one folder share a tree, because they may share the key that names it.
    fn copy_classes(&self, points: &[Point], inputs: &str, collection: &mut Collection) -> Result<(), CliError> {
        let mut groups: Vec<Vec<(usize, &PythonTable, &ClassFiles)>> = Vec::new();
        for (index, point) in points.iter().enumerate() {
            let Some((table, files)) = &point.class else { continue };
            match groups.iter_mut().find(|group| group[0].2.folder == files.folder) {
                Some(group) => group.push((index, table, files)),
                None => groups.push(vec![(index, table, files)]),
            }
        }
        for group in groups {
            let tree = ClassTree::of(&Vec::from_iter(group.iter().map(|(_, table, files)| (*table, *files))));
            let root = Path::new(inputs).join(first_name("python", "", |name| collection.names.insert(name.to_string())));
            for (copy, original) in &tree.originals {
                let content = std::fs::read(original).map_err(|error| CliError::io("read", original, &error))?;
                collection.code.push((root.join(copy).to_text(), content));
            }
            let folder = root.join(&tree.folder).components().collect::<PathBuf>().to_text();
            for (index, table, files) in group {
                let mut options = vec![(FOLDER, folder.clone())];
                let suffix = if files.class_name.is_empty() { String::new() } else { format!(":{}", files.class_name) };
                let class = tree.path_to(&files.class_file).to_text() + &suffix;
                if points[index].references.code.iter().all(|(key, _)| *key != FOLDER) && table.base == PathBase::Working {
                    collection.classes_in_flags.insert(table.class.clone(), format!("{folder}/{class}"));
                }
                options.extend((class != table.class).then_some((PYTHON, class)));
                let invariants = files.invariants.as_ref().map(|file| tree.path_to(file).to_text());
                options.extend(invariants.filter(|path| Some(path) != table.invariants.as_ref()).map(|path| (INVARIANTS, path)));
                let running = Some(index).filter(|index| *index < self.plans.len());
                collection.move_code(running, &table.name, &points[index].references, options);
            }
        }
        Ok(())
    }

    /// A copy keeps the name of its file. The order and the names of the copies do not depend on where the files lie.
    fn copy_data(&self, points: &[Point], inputs: &str, collection: &mut Collection) {
        let mut places: ChunkMap<&RequiredFile, ChunkSet<(usize, usize)>> = ChunkMap::new();
        for (file, position) in points.iter().flat_map(|point| &point.references.data) {
            let spans = places.entry(file).or_default();
            if let Position::File(span) = position {
                spans.insert((span.start, span.end));
            }
        }
        let source = self.texts.source();
        let parser = Parser::new(self.loader, self.file, &[]);
        // The plans have been loaded, so a file that cannot be read belongs to none of them.
        let read = |file: &RequiredFile| {
            let path = parser.locate(&source, file);
            let content = read_data(&path, TRACE_BYTES_MAX).ok()?;
            Some((path.file_name()?.to_string_lossy().into_owned(), content, path))
        };
        let mut files: Vec<_> = places.iter().filter_map(|(file, spans)| Some((read(file)?, *file, spans))).collect();
        files.compact_sort_by(|((name, content, _), ..), ((other_name, other, _), ..)| (name, content).cmp(&(other_name, other)));
        let mut previous_name = None;
        for ((name, content, path), file, spans) in files {
            let is_known =
                previous_name.as_ref() == Some(&name) && collection.data.last().is_some_and(|(_, last)| *last == content);
            if !is_known {
                let inner = match collection.names.insert(name.to_lowercase()) {
                    true => name.clone(),
                    false => format!("{}/{name}", first_name("other", "", |folder| collection.names.insert(folder.to_string()))),
                };
                collection.data.push((format!("{inputs}/{inner}"), content));
                previous_name = Some(name);
            }
            let (copy, _) = collection.data.last().expect("the file has a copy");
            collection.edits.extend(spans.iter().map(|(start, end)| (*start..*end, PathEdit::Replace(copy.clone()))));
            collection.moves.data.insert(path.to_text(), copy.clone());
            if file.base == PathBase::Working {
                collection.paths_in_flags.insert(file.path.clone(), copy.clone());
            }
        }
    }

    /// The values of `[experiment] vary` reach the parser as overrides, which have no place in the text.
    fn move_varied_paths(&self, collection: &mut Collection) {
        let Collection { paths_in_flags, classes_in_flags, edits, .. } = collection;
        let copy_of = |item: &String| paths_in_flags.get(item).or(classes_in_flags.get(item)).unwrap_or(item).clone();
        for (items, span) in varied_texts(&self.texts.source()) {
            let moved = Vec::from_iter(items.iter().map(copy_of));
            edits.extend((moved != items).then(|| (span, PathEdit::Replace(moved.join(",")))));
        }
    }

    /// Returns the files of the programs, and the installed programs that start them.
    fn hash_programs(&self, out: &Path) -> (Vec<HashedFile>, Vec<HashedFile>) {
        let (mut own, mut installed) = (ChunkMap::new(), ChunkMap::new());
        for plan in self.plans.iter().filter(|plan| plan.protocol.starts_programs) {
            let folder = PathBuf::from(plan.options.text(FOLDER));
            // The version of quorate stands for the files of a built-in folder.
            let files = if library::is_built_in(&folder) { Vec::new() } else { files_of_program(plan, &folder) };
            let seen_from_out = PathBuf::from(folder_from(plan, out));
            for file in &files {
                own.insert(seen_from_out.join(file.strip_prefix(&folder).unwrap_or(file)).to_text(), file.clone());
            }
            let command = plan.options.words(COMMAND).into_iter().next().filter(|name| !files.contains(&folder.join(name)));
            installed.extend(command.and_then(|name| Some((name.clone(), locate(&name, &folder).ok()?))));
        }
        let hashed = |files: ChunkMap<String, PathBuf>| {
            files.into_iter().filter_map(|(name, path)| Some(HashedFile::of(name, &read_regular(&path)?))).collect()
        };
        (hashed(own), hashed(installed))
    }
}

/// The way from the result folder to the folder of code that is not copied.
fn folder_from(plan: &Plan, out: &Path) -> String {
    folder_seen_from(plan, &out.join("scenario")).unwrap_or_else(|| plan.options.text(FOLDER))
}

impl Collection {
    /// Gives these options of a protocol new values: in the text, and by overrides where flags would undo that. `point` is `None`
    /// if the point does not run.
    fn move_code(&mut self, point: Option<usize>, protocol: &str, references: &References, options: Vec<(&'static str, String)>) {
        let span_of = |wanted: &str| match references.code.iter().find(|(key, _)| *key == wanted) {
            Some((_, Position::File(span))) => Some(span.clone()),
            _ => None,
        };
        let mut is_in_text = references.code.iter().all(|(_, position)| matches!(position, Position::File(_)));
        let is_folder_written = references.code.iter().any(|(key, _)| *key == FOLDER);
        let neighbour = [PYTHON, COMMAND].into_iter().find_map(|key| Some((key, span_of(key)?)));
        is_in_text &= is_folder_written || neighbour.is_some();
        // Beside a flag, only the written folder of a class has the same meaning as in the file alone.
        let is_folder_moved = span_of(FOLDER).is_some() && references.code.iter().any(|(key, _)| *key == PYTHON);
        for (key, value) in options.iter().filter(|(key, _)| is_in_text || *key == FOLDER && is_folder_moved) {
            self.edits.push(match (span_of(key), neighbour.clone()) {
                (Some(span), _) => (span, PathEdit::Replace(value.clone())),
                (None, Some((key, span))) => (span, PathEdit::AddFolder { key, folder: value.clone() }),
                (None, None) => unreachable!("a missing folder has a neighbour"),
            });
        }
        if let Some(point) = point.filter(|_| !is_in_text) {
            let to_set = |(key, value): &(&str, String)| format!("protocol.{protocol}.{key}={}", Value::from(value.as_str()));
            self.code_in_flags.insert(point as u64, options.iter().map(to_set).collect());
        }
        if point == Some(0) {
            self.moves.options = options;
        }
    }
}
