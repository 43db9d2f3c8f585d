//! Formats a table's report as HTML: one `<tr>` per cell, grouped by the cell's row, followed by the notes.

use super::{CellText, museum, verdict_name};
use crate::table::TableReport;
use quorate_run::report::html::escape_markup;

impl TableReport {
    /// In a comparison, `link` gives the id of the element to which the cell of a row and a column leads.
    pub fn to_html(&self, link: &mut dyn FnMut(&str, usize) -> Option<String>) -> String {
        let mut text: String =
            self.setting.sentence().iter().map(|sentence| format!("<p>{}</p>\n", escape_markup(sentence))).collect();
        if let Some(comparison) = &self.comparison {
            return text + &comparison.to_html(self, link);
        }
        text += &format!(
            "<div class=\"figures\" tabindex=\"0\" role=\"region\" aria-label=\"Table\"><table class=\"cells\"><thead><tr><th>measure</th><th></th><th>{}</th><th>closed form</th>\
             <th>measured</th><th>95 % interval</th><th>verdict</th></tr></thead>\n",
            self.claimed_heading()
        );
        for row in &self.rows {
            text += "<tbody>";
            let title = if self.is_museum { row.name.clone() } else { row.title() };
            let (name, span) = (escape_markup(&title), self.named_cells(row).count());
            for (index, (column, cell)) in self.named_cells(row).enumerate() {
                let name =
                    if index == 0 { format!("<th scope=\"rowgroup\" rowspan=\"{span}\">{name}</th>") } else { String::new() };
                let CellText { claimed, closed_form, measured, interval } = CellText::of(cell);
                let measured = if self.is_museum && cell.provenance.is_some() { museum::cell_text(cell) } else { measured };
                let cells = [column, &claimed, &closed_form, &measured, &interval]
                    .map(|text: &str| format!("<td>{}</td>", escape_markup(text)));
                let verdict = verdict_name(cell);
                text += &format!("<tr class=\"{verdict}\">{name}{}<td>{verdict}</td></tr>\n", cells.concat());
            }
            text += "</tbody>\n";
        }
        text += "</table></div>\n";
        let notes = self.notes();
        if !notes.is_empty() {
            let notes: String = notes.iter().map(|note| format!("<li>{}</li>\n", escape_markup(note))).collect();
            text += &format!("<ul>{notes}</ul>\n");
        }
        text
    }
}
