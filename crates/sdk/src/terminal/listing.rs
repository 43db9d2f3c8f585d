//! Prints a list of names with descriptions: filtered by words, and on a terminal cut to one screen.

use super::{CliError, Format, Status, append_rows, append_wrapped, print_as, print_to_stderr, program, shell_quoted};
use quorate_scenario::escape::one_line;
use serde_json::Value;
use terminal_size::{Height, Width, terminal_size_of};

/// Which part of a list the user asks for, and how.
pub(crate) struct ListRequest<'a> {
    /// The list's name on the command line.
    pub(crate) list: &'a str,
    /// An entry must contain all of them.
    pub(crate) words: &'a [String],
    /// The caller has already left out the entries of other families.
    pub(crate) family: Option<&'a str>,
    /// The families to suggest.
    pub(crate) families: &'a [&'a str],
    /// Whether a terminal gets the whole list too.
    pub(crate) is_whole: bool,
    pub(crate) format: Format,
}

pub(crate) struct ListRow {
    pub(crate) name: String,
    pub(crate) description: String,
    /// Words match this text too, although the list does not show it.
    pub(crate) keyword: String,
    /// If a list that is not filtered begins with such rows, a terminal shows only those.
    pub(crate) is_leading: bool,
    /// The heading above this row and its neighbours with the same group.
    pub(crate) group: Option<String>,
}

impl ListRow {
    pub(crate) fn new(name: impl Into<String>, description: impl Into<String>) -> ListRow {
        ListRow { name: name.into(), description: description.into(), keyword: String::new(), is_leading: false, group: None }
    }

    fn contains_all(&self, words: &[String]) -> bool {
        let text = format!("{}\n{}\n{}", self.name, self.description, self.keyword).to_lowercase();
        words.iter().all(|word| text.contains(&word.to_lowercase()))
    }
}

impl ListRequest<'_> {
    /// `footer` gets the rows that match, of which there is at least one.
    pub(crate) fn print<T>(
        &self,
        entries: &[T],
        row: impl Fn(&T) -> ListRow,
        document: impl Fn(&T) -> Value,
        footer: impl Fn(&[ListRow]) -> String,
    ) -> Result<Status, CliError> {
        let all = entries.iter().map(|entry| (entry, row(entry)));
        let (matching, rows): (Vec<&T>, Vec<ListRow>) = all.filter(|(_, row)| row.contains_all(self.words)).unzip();
        if let Some(family) = self.family.filter(|_| entries.is_empty()) {
            print_to_stderr(&format!("the family {family} has no {}\n", self.list));
        } else if rows.is_empty() && !entries.is_empty() {
            let words: Vec<String> = self.words.iter().map(|word| shell_quoted(word)).collect();
            print_to_stderr(&format!("none of the {} {} mentions {}\n", entries.len(), self.list, words.join(" and ")));
        }
        let text = || if rows.is_empty() { String::new() } else { self.text(&rows, &footer(&rows)) };
        print_as(self.format, text, || matching.into_iter().map(document).collect())
    }

    fn text(&self, rows: &[ListRow], footer: &str) -> String {
        let mut text = String::new();
        for rows in rows.chunk_by(|one, other| one.group == other.group) {
            text.extend(rows[0].group.iter().map(|group| format!("{}\n", one_line(group))));
            let indent = if rows[0].group.is_some() { 2 } else { 0 };
            append_rows(&mut text, indent, &rows.iter().map(|row| (&row.name, &row.description)).collect::<Vec<_>>());
            text.push('\n');
        }
        text += footer;
        match Screen::of_stdout() {
            Some(screen) if !self.is_whole && screen.height_of(&text) > screen.height => self.one_screen(rows, footer, screen),
            _ => text,
        }
    }

    /// Gives each row one line, and shows as many as fit above the advice on how to see the rest.
    fn one_screen(&self, rows: &[ListRow], footer: &str, screen: Screen) -> String {
        const ROWS_MIN: usize = 3;
        let end = |shown: usize| format!("\n{}{footer}", self.advice(shown, rows.len()));
        // The advice is longest if it has the most digits.
        let room = screen.height.saturating_sub(screen.height_of(&end(rows.len() - 1)));
        let leading_count = rows.iter().take_while(|row| row.is_leading && self.words.is_empty()).count();
        let count_max = if leading_count > 0 { leading_count } else { room.max(ROWS_MIN) };
        let shown = &rows[..count_max.min(rows.len())];
        let name_width = shown.iter().map(|row| row.name.chars().count()).max().unwrap_or(0);
        let line = |row: &ListRow| screen.cut(&one_line(&format!("{:name_width$}  {}", row.name, row.description))) + "\n";
        shown.iter().map(line).collect::<String>() + &end(shown.len())
    }

    fn advice(&self, shown: usize, total: usize) -> String {
        let chosen_family = self.family.iter().map(|family| format!("--family {family}"));
        let filters = self.words.iter().map(|word| shell_quoted(word)).chain(chosen_family);
        let command: Vec<String> = [format!("{} list {}", program(), self.list)].into_iter().chain(filters).collect();
        let command = command.join(" ");
        let mut text = String::new();
        append_wrapped(&mut text, "", &format!("{shown} of {total} are shown. For all, in full: {command} --all"));
        append_wrapped(&mut text, "", &format!("To narrow the list: {command} WORD"));
        if self.family.is_none() && !self.families.is_empty() {
            append_wrapped(&mut text, "", &format!("Or add --family with one of: {}", self.families.join(", ")));
        }
        text
    }
}

/// The room on a terminal, in characters.
#[derive(Clone, Copy)]
struct Screen {
    width: usize,
    height: usize,
}

impl Screen {
    /// `None` if standard output is no terminal, or one without a size.
    fn of_stdout() -> Option<Screen> {
        // The command line and the next prompt stay visible.
        const PROMPT_LINES: usize = 2;
        let (Width(width), Height(height)) = terminal_size_of(std::io::stdout())?;
        Some(Screen { width: usize::from(width).max(1), height: usize::from(height).saturating_sub(PROMPT_LINES) })
    }

    /// The number of lines that the text takes, after the terminal has wrapped the long ones.
    fn height_of(self, text: &str) -> usize {
        text.lines().map(|line| line.chars().count().div_ceil(self.width).max(1)).sum()
    }

    fn cut(self, line: &str) -> String {
        match line.chars().count() > self.width {
            true => line.chars().take(self.width - 1).chain(['…']).collect(),
            false => line.trim_end().to_string(),
        }
    }
}
