//! Resolves table names. A name refers to a file in the nearest `scenarios/tables` folder, searching upwards from the working
//! directory, and otherwise to a built-in table. A path refers to the file itself.

use super::scenario_file::did_you_mean;
use crate::built_in::features::missing_library_note;
use crate::built_in::{library, museum};
use crate::terminal::{
    CliError, Format, ListRequest, ListRow, PathText, SourceTexts, Status, append_rows, append_wrapped, program,
};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_lab_core::table::{Basis, Comparison, Row, Table, parse};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// The table that a new user starts with.
const FIRST_TABLE: &str = "costs";

pub(crate) struct TableFile {
    pub(crate) path: PathBuf,
    pub(crate) table: Table,
}

/// Finds the nearest `scenarios/tables` folder, in the working directory or one of its ancestors.
fn find_folder() -> Option<PathBuf> {
    let working_folder = std::env::current_dir().ok()?;
    let found = working_folder.ancestors().map(|parent| parent.join("scenarios/tables")).find(|folder| folder.is_dir())?;
    // A relative path is shorter and the same on every machine.
    Some(found.strip_prefix(&working_folder).map(Path::to_path_buf).unwrap_or(found))
}

/// All tables by name. Tables in the folder take precedence over built-in ones.
pub(crate) fn files_by_name() -> Result<ChunkMap<String, PathBuf>, CliError> {
    let mut files: Vec<PathBuf> = library::tables().collect();
    if let Some(folder) = find_folder() {
        let entries = std::fs::read_dir(&folder).map_err(|error| CliError::io("read", &folder, &error))?;
        let paths = entries.flatten().map(|entry| entry.path());
        files.extend(paths.filter(|path| path.extension().is_some_and(|extension| extension == "toml")));
    }
    Ok(files.into_iter().filter_map(|path| Some((path.file_stem()?.to_str()?.to_string(), path))).collect())
}

/// Loads all tables, sorted by name. Fails if any of them is invalid.
pub(crate) fn load_all() -> Result<Vec<TableFile>, CliError> {
    files_by_name()?.into_values().map(TableFile::load).collect()
}

/// Resolves a name or path from the command line.
pub(crate) fn resolve(table: &Path) -> Result<PathBuf, CliError> {
    let name = table.to_string_lossy();
    let is_path = name.contains(['/', '\\', '.']) || name == "-" || table.exists();
    if is_path {
        return Ok(library::resolve(table.to_path_buf()));
    }
    let mut files = files_by_name()?;
    files.remove(&*name).ok_or_else(|| unknown_table(&name, files.keys()))
}

/// The entries of the museum of servers that a name selects. There are none if a file or a table has that name.
pub(crate) fn museum_entries(name: &str) -> Result<Vec<museum::Entry>, CliError> {
    let is_museum = name == museum::NAME || museum::without_folder(name).is_some() && !name.contains([':', '.']);
    if !is_museum || Path::new(name).is_file() || files_by_name()?.contains_key(name) {
        return Ok(Vec::new());
    }
    Some(museum::select(name)).filter(|entries| !entries.is_empty()).ok_or_else(|| {
        let known = museum::names().map(|known| format!("{}/{known}", museum::NAME));
        let suggestion = did_you_mean(known.map(|known| (strsim::jaro_winkler(name, &known), known)), 0.9);
        CliError::Input(format!("unknown entry {name:?}{suggestion}\n{} list {} names all entries", program(), museum::NAME))
    })
}

fn unknown_table<'n>(name: &str, known: impl Iterator<Item = &'n String>) -> CliError {
    let suggestion = did_you_mean(known.map(|known| (strsim::jaro_winkler(name, known), known.clone())), 0.7);
    CliError::Input(format!("unknown table {name:?}{suggestion}\n{} table lists all tables{}", program(), missing_library_note()))
}

pub(crate) fn load(path: &Path) -> Result<(Table, SourceTexts), CliError> {
    let texts = SourceTexts::read(path)?;
    match parse(&texts.source()) {
        Ok(table) => Ok((table, texts)),
        Err(errors) => Err(CliError::InvalidFile(errors, Box::new(texts))),
    }
}

impl TableFile {
    pub(crate) fn load(path: PathBuf) -> Result<TableFile, CliError> {
        load(&path).map(|(table, _)| TableFile { path, table })
    }

    pub(crate) fn to_json(&self) -> Value {
        let rows = self.table.rows.iter().map(|row| row.name.as_str());
        let bugs = self.table.bugs.iter().map(|bug| bug.name.as_str());
        let comparison = self.table.comparison.iter();
        let quantities = comparison.clone().flat_map(|comparison| comparison.columns().map(|(name, _)| name));
        json!({
            "name": self.table.name,
            "summary": self.table.summary,
            "topic": self.table.topic,
            "question": self.table.question,
            "source": self.table.source,
            "bases": self.table.bases().into_iter().map(Basis::name).collect::<Vec<_>>(),
            "file": self.path.to_text(),
            "columns": self.table.columns.iter().map(|column| column.name.as_str()).chain(quantities).collect::<Vec<_>>(),
            "rows": rows.chain(bugs).chain(comparison.flat_map(Comparison::row_names)).collect::<Vec<_>>(),
        })
    }
}

/// Lists the tables that the caller has chosen from [`load_all`].
pub(crate) fn list(tables: &[TableFile], request: &ListRequest<'_>) -> Result<Status, CliError> {
    // The cost tables come first, by topic. The first topic is that of the table to start with.
    let first_topic = tables.iter().find(|file| file.table.name == FIRST_TABLE).and_then(|file| file.table.topic.as_ref());
    let mut tables: Vec<&TableFile> = tables.iter().collect();
    if request.format == Format::Text {
        tables.compact_sort_by_key(|TableFile { table, .. }| {
            (table.topic.is_none(), table.topic.as_ref() != first_topic, table.topic.clone(), table.name != FIRST_TABLE)
        });
    }
    let has_topics = tables.iter().any(|file| file.table.topic.is_some());
    let row = |TableFile { table, .. }: &&TableFile| {
        let group = table.topic.as_ref().map_or("Other tables".to_string(), |topic| format!("Cost tables: {topic}"));
        let row = ListRow::new(&table.name, format!("[{}] {}", table.describe_bases(), table.summary));
        ListRow { keyword: table.topic.clone().unwrap_or_default(), group: has_topics.then_some(group), ..row }
    };
    let footer = |rows: &[ListRow]| {
        let first = rows.iter().find(|row| row.name == FIRST_TABLE).unwrap_or(&rows[0]);
        let mut text = String::new();
        append_wrapped(&mut text, "", &format!("To run one: {0} table NAME. Start with: {0} table {1}", program(), first.name));
        text + &format!("For real servers: {} table {} --allow-programs\n", program(), museum::NAME)
    };
    if files_by_name()?.is_empty() {
        crate::terminal::print_to_stderr(&format!("no tables{}\n", missing_library_note()));
    }
    request.print(&tables, row, |file| file.to_json(), footer)
}

/// Formats the description of a table for `quorate describe`.
pub(crate) fn page(entry: &TableFile) -> String {
    let table = &entry.table;
    let mut text = format!("{}: a table\n", table.name);
    append_wrapped(&mut text, "  ", &table.summary);
    let file = entry.path.to_text();
    let mut details = vec![("source", table.source.as_str()), ("file", &file)];
    details.extend(table.question.as_deref().map(|question| ("question", question)));
    let (parameters, note) = (table.describe_parameters(), table.describe_note());
    details.extend(parameters.as_deref().map(|parameters| ("parameters", parameters)));
    details.extend(note.as_deref().map(|note| ("note", note)));
    append_rows(&mut text, 2, &details);
    if let Some(comparison) = &table.comparison {
        text.push_str("\nMechanisms\n");
        append_wrapped(&mut text, "  ", &comparison.row_names().collect::<Vec<_>>().join("; "));
        text.push_str("\nQuantities\n");
        append_rows(&mut text, 2, &comparison.columns().collect::<Vec<_>>());
    } else if table.bugs.is_empty() {
        text.push_str("\nRows\n");
        let title = |row: &Row| format!("{} ({})", row.name, row.basis().label());
        append_rows(&mut text, 2, &table.rows.iter().map(|row| (row.measure(), title(row))).collect::<Vec<_>>());
        text.push_str("\nColumns\n");
        table.columns.iter().for_each(|column| append_wrapped(&mut text, "  ", &column.name));
    } else {
        text.push_str("\nBugs\n");
        append_rows(&mut text, 2, &table.bugs.iter().map(|bug| (&bug.name, &bug.source)).collect::<Vec<_>>());
    }
    text.push_str(&format!("\nTo run it: {} table {}\n", program(), table.name));
    text
}
