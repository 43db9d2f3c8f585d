//! Renders parts of reports as HTML. All text must pass through [`escape_markup`] or [`preformatted`].

use super::cases::Case;
use super::grid::{Grid, html_table};
use super::section::{Part, Section};
use quorate_check::visible::escape_hidden;
pub use quorate_check::visible::escape_markup;
use quorate_scenario::expect::VerdictStatus;

pub const STYLE: &str = include_str!("html.css");

/// Renders escaped text in a scrollable `<pre>` element.
pub fn preformatted(text: &str) -> String {
    let lines: Vec<String> = escape_hidden(text).lines().map(escape_markup).collect();
    format!("<pre tabindex=\"0\" role=\"region\" aria-label=\"Text\">{}</pre>\n", lines.join("\n"))
}

/// Renders the overall verdict and a table of expectations and checks, failures first. `seeds` describes the seeds that ran.
pub fn verdicts(verdict: VerdictStatus, seeds: &str, cases: &[Case]) -> String {
    let mut grid = Grid::new(["verdict", "expected", "observed"]);
    grid.verdict_column = Some(0);
    let cases_with_status = |status: VerdictStatus| cases.iter().filter(move |case| case.standing == status);
    let statuses = [VerdictStatus::Failed, VerdictStatus::Undecided, VerdictStatus::Held];
    statuses
        .into_iter()
        .flat_map(cases_with_status)
        .for_each(|case| grid.add_row([case.standing.name(), &case.text, &case.observed]));
    let table = if cases.is_empty() {
        "<p>The scenario has no expectations, and its protocol has no checks.</p>\n".to_string()
    } else {
        grid.to_html()
    };
    let (status_name, seeds) = (verdict.name(), escape_markup(seeds));
    format!(
        "<section id=\"verdicts\"><p class=\"{status_name}\"><strong>{status_name}</strong> over {seeds}</p>\n{table}</section>\n"
    )
}

impl Section {
    /// Renders the section. Rows without a header become a full-width definition list.
    pub fn to_html(&self) -> String {
        let mut text = String::new();
        let mut parts = self.parts.iter().peekable();
        while let Some(part) = parts.next() {
            match part {
                Part::Paragraph(label, content) if label.trim().is_empty() => {
                    text += &format!("<p>{}</p>\n", escape_markup(content))
                }
                Part::Paragraph(label, content) => {
                    let (label, content) = (escape_markup(label.trim()), escape_markup(content));
                    text += &format!("<p class=\"entry\"><span>{label}</span> {content}</p>\n");
                }
                Part::Table(rows) => {
                    let mut bodies = vec![&rows[1..]];
                    while let Some(Part::Rows(further_rows)) = parts.next_if(|part| matches!(part, Part::Rows(_))) {
                        bodies.push(further_rows);
                    }
                    text += &html_table(rows.first().map(Vec::as_slice), &bodies, None);
                }
                Part::Rows(rows) => {
                    let row = |row: &Vec<String>| {
                        format!("<div><dt>{}</dt><dd>{}</dd></div>\n", escape_markup(&row[0]), escape_markup(&row[1..].join(" ")))
                    };
                    text += &format!("<dl>{}</dl>\n", rows.iter().map(row).collect::<String>());
                }
                Part::Drawing(..) => {}
            }
        }
        let class = if text.contains("<dl>") { " class=\"wide\"" } else { "" };
        format!("<section{class}><h2>{}</h2>\n{text}</section>\n", escape_markup(self.heading))
    }
}

/// The provenance of a result, from which readers can reproduce and cite it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Source {
    pub version: &'static str,
    /// What was run, such as `scenario raft-regions, seeds 1 to 20`.
    pub subject: String,
    pub digest: String,
    /// The commands that reproduce the result, as `(label, command)`.
    pub commands: Vec<(String, String)>,
    /// Further properties that identify the result, as `(name, value)`.
    pub facts: Vec<(&'static str, String)>,
    /// The input file (scenario or table), as `(caption, contents)`.
    pub text: (String, String),
}

/// The title and author must match `CITATION.cff`.
const TITLE: &str = "quorate: a deterministic simulator of distributed systems";
const AUTHOR: &str = "The quorate developers";

impl Source {
    pub fn to_html(&self) -> String {
        let Source { version, subject, digest, commands, facts, text: (caption, text) } = self;
        let mut rows = vec![("version", format!("quorate {version}")), ("digest", digest.clone())];
        rows.extend(facts.iter().cloned());
        let row = |name: &str, value: &str| {
            format!("<tr><td>{}</td><td><code>{}</code></td></tr>\n", escape_markup(name), escape_markup(value))
        };
        let facts: String = rows.iter().map(|(name, value)| row(name, value)).collect();
        let commands: String = commands.iter().map(|(name, command)| row(name, command)).collect();
        let citation = format!("{AUTHOR}. {TITLE}. Version {version}. Result: {subject}; digest {digest}.");
        let bibtex_entry = format!(
            "@software{{quorate,\n  author  = {{{{{AUTHOR}}}}},\n  title   = {{{TITLE}}},\n  version = {{{}}},\n  note    = {{Result: {}; digest {digest}}}\n}}",
            escape_latex(version),
            escape_latex(subject),
        );
        format!(
            "<section class=\"wide\"><h2>Reproduce this result</h2>\n<table>{commands}{facts}</table></section>\n\
             <section><h2>Cite this result</h2>\n<p>{}</p>\n{}</section>\n\
             <section class=\"wide\"><details open><summary>{}</summary>{}</details></section>\n",
            escape_markup(&citation),
            preformatted(&bibtex_entry),
            escape_markup(caption),
            preformatted(text),
        )
    }
}

/// Escapes text for a field of a BibTeX entry.
fn escape_latex(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\\' => escaped.push_str("\\textbackslash "),
            '~' => escaped.push_str("\\textasciitilde "),
            '^' => escaped.push_str("\\textasciicircum "),
            // An unmatched brace would end the field even after a backslash.
            '{' => escaped.push_str("\\textbraceleft "),
            '}' => escaped.push_str("\\textbraceright "),
            '&' | '%' | '$' | '#' | '_' => escaped.extend(['\\', character]),
            character => escaped.push(character),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headerless_rows_join_the_previous_table() {
        let rows = |cells: &[&str]| vec![cells.iter().map(|cell| cell.to_string()).collect::<Vec<String>>()];
        let parts = vec![
            Part::Table([rows(&["", "mean"]), rows(&["a<b", "1"])].concat()),
            Part::Rows(rows(&["slice", "2"])),
            Part::Paragraph("      6s  ".to_string(), "crash".to_string()),
        ];
        let html = Section { heading: "Metrics", parts }.to_html();
        assert_eq!((html.matches("<table>").count(), html.matches("<tbody>").count()), (1, 2), "{html}");
        assert!(html.contains("<td>a&lt;b</td>") && html.contains("<span>6s</span> crash"), "{html}");
    }

    #[test]
    fn bibtex_fields_are_escaped() {
        assert_eq!(escape_latex(r"a_b } \ 5 %"), r"a\_b \textbraceright  \textbackslash  5 \%");
    }
}
