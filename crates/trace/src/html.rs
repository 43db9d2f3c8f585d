//! Builds self-contained HTML pages. A page with a run embeds it as JSON, with the viewer that shows it.

use crate::svg::escape;
use crate::viewer::viewer_data;
use crate::{RunInfo, diagram};
use quorate_check::visible::is_hidden;
use quorate_engine::trace::Trace;
use serde_json::Value;

const PAGE: &str = include_str!("page.html");
const STYLE: &str = include_str!("page.css");

macro_rules! viewer_files {
    ($($name:literal),+) => { [$(($name, include_str!(concat!("../viewer/", $name)))),+] };
}

/// The name and the text of each file of the viewer. A module follows those that it imports.
pub const VIEWER_FILES: [(&str, &str); 19] = viewer_files!(
    "viewer.css",
    "elements.js",
    "time.js",
    "run.js",
    "scene.js",
    "labels.js",
    "diagram.js",
    "layout.js",
    "network.js",
    "marks.js",
    "states.js",
    "search.js",
    "node-controls.js",
    "inspector.js",
    "gestures.js",
    "focus.js",
    "view.js",
    "viewer.js",
    "standalone.js"
);

/// The content of a report page, which may include a diagram. `title` and `subtitle` are escaped. The other fields are inserted
/// verbatim, so they must not contain untrusted text.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Report {
    pub title: String,
    pub subtitle: String,
    /// CSS for `above` and `below`.
    pub style: String,
    /// HTML before the diagram.
    pub above: String,
    /// HTML after the diagram.
    pub below: String,
}

/// Renders a page with the interactive diagram of a run.
pub fn page(trace: &Trace, run_info: &RunInfo) -> String {
    render_page(None, Some((trace, run_info, &viewer_data(trace, run_info))))
}

/// Renders a report as a page, with the diagram of `run` if given.
pub fn report(report: &Report, run: Option<(&Trace, &RunInfo)>) -> String {
    match run {
        Some((trace, run_info)) => render_page(Some(report), Some((trace, run_info, &viewer_data(trace, run_info)))),
        None => render_page(Some(report), None),
    }
}

/// The last part of `run` is its [`viewer_data`].
pub fn render_page(report: Option<&Report>, run: Option<(&Trace, &RunInfo, &Value)>) -> String {
    let caption = |key: &str| escape(run.and_then(|(.., data)| data[key].as_str()).unwrap_or_default());
    let mut viewer = String::new();
    if let Some((trace, run_info, data)) = run {
        viewer = format!(
            "<div id=\"viewer\"></div>\n\
             <noscript>This page needs JavaScript; quorate trace --to svg draws the same without.</noscript>\n\
             <script type=\"application/json\" id=\"data\">{}</script>\n<script type=\"module\">{}</script>\n",
            escape_script_json(&data.to_string()),
            joined_files(".js"),
        );
        if report.is_some() {
            let (title, about, printed) = (caption("title"), caption("about"), diagram::svg(trace, run_info));
            viewer = format!(
                "<section id=\"run\"><h2>{title}</h2>\n<p>{about}</p></section>\n{viewer}<figure id=\"print\">{printed}</figure>\n"
            );
        }
    }
    fill_template(PAGE, |placeholder| match (placeholder, report) {
        ("title", Some(report)) => escape(&report.title),
        ("about", Some(report)) => escape(&report.subtitle),
        ("style", _) => {
            [STYLE, &run.map_or(String::new(), |_| joined_files(".css")), report.map_or("", |report| &report.style)].concat()
        }
        ("class", _) => report.map_or("trace", |_| "report").to_string(),
        ("body", Some(report)) => format!("{}{viewer}{}", report.above, report.below),
        ("body", None) => viewer.clone(),
        (key, _) => caption(key),
    })
}

/// The modules become one, so their top-level names must differ, and each import must take a single line.
fn joined_files(extension: &str) -> String {
    let lines =
        VIEWER_FILES.iter().filter(|(name, _)| name.ends_with(extension)).flat_map(|(_, text)| text.lines()).map(str::trim);
    let is_code = |line: &&str| !["import ", "//", "/*", "*"].iter().any(|start| line.starts_with(start));
    Vec::from_iter(lines.filter(is_code)).join("\n")
}

/// Replaces the `@@placeholders@@` of a template. Placeholders within the inserted values are not expanded.
fn fill_template(template: &str, value_of: impl Fn(&str) -> String) -> String {
    template.split("@@").enumerate().map(|(index, part)| if index % 2 == 0 { part.to_string() } else { value_of(part) }).collect()
}

/// Escapes JSON for embedding in a `<script>` element, so that it cannot close the element, open a comment or contain invisible
/// characters.
fn escape_script_json(document: &str) -> String {
    let mut text = String::with_capacity(document.len() + 16);
    for character in document.chars() {
        match character {
            '<' | '>' | '&' => text.push_str(&format!("\\u{:04x}", u32::from(character))),
            hidden_character if is_hidden(hidden_character) => text.push_str(&format!("\\u{:04x}", u32::from(hidden_character))),
            visible_character => text.push(visible_character),
        }
    }
    text
}
