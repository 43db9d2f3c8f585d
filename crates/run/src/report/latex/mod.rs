//! Lays out tables for LaTeX. They need only the package `booktabs`, and fit a page of the standard classes: text wraps, columns
//! that do not fit continue below, and rows that do not fit continue in a further float.

mod text;

pub use text::Text;

/// The text width of the class `article`, in em of the table's font.
const PAGE_WIDTH: f64 = 38.5;
/// A table up to this width fits one column of a paper with two.
const COLUMN_WIDTH: f64 = 26.5;
const COLUMN_GAP: f64 = 1.0;
/// In a table that is too wide, columns of text wrap at this width.
const WRAPPED_WIDTH: f64 = 12.0;
/// The lines of one float, with its caption.
const PAGE_LINES: usize = 44;

/// A table with its caption and notes.
pub struct Document {
    /// The label is `tab:NAME`.
    pub name: String,
    pub caption: String,
    pub tabulars: Vec<Tabular>,
    pub notes: Vec<String>,
}

pub struct Tabular {
    pub title: Option<String>,
    pub columns: Vec<Column>,
    /// The number of leading columns that identify a row. They are repeated if the others continue below.
    pub key_count: usize,
    /// Headings across all columns, each with the index of the row that it precedes. An empty one leaves only a gap.
    pub headings: Vec<(usize, String)>,
}

pub struct Column {
    pub(crate) header: Text,
    pub(crate) is_numeric: bool,
    pub(crate) cells: Vec<Text>,
}

/// Some columns of a tabular that fit side by side, each with its width.
struct Part<'t> {
    tabular: &'t Tabular,
    columns: Vec<(&'t Column, f64)>,
    is_first: bool,
}

/// Collects lines into floats.
struct Floats {
    bodies: Vec<String>,
    free_lines: usize,
}

impl Column {
    pub fn new(header: &str, is_numeric: bool, cells: impl IntoIterator<Item = Text>) -> Column {
        Column { header: Text::plain(header), is_numeric, cells: cells.into_iter().collect() }
    }

    pub fn is_empty(&self) -> bool {
        self.cells.iter().all(Text::is_empty)
    }

    /// The width if the header may take `header_lines`, and text wraps at `text_width_max`.
    fn width(&self, header_lines: f64, text_width_max: f64) -> f64 {
        let width_max = if self.is_numeric { 2.0 * WRAPPED_WIDTH } else { text_width_max };
        let cells = self.cells.iter().map(|cell| cell.width.min(width_max).max(cell.word_width));
        cells.fold(self.header.word_width.max(self.header.width / header_lines), f64::max)
    }
}

impl Tabular {
    /// Whether all columns fit side by side.
    pub fn fits_page(&self) -> bool {
        self.parts().len() == 1
    }

    fn parts(&self) -> Vec<Part<'_>> {
        let with_widths = |(header_lines, text_width_max): (f64, f64)| -> Vec<(&Column, f64)> {
            self.columns.iter().map(|column| (column, column.width(header_lines, text_width_max))).collect()
        };
        // Wrap no more than necessary.
        let attempts = [(1.0, PAGE_WIDTH), (1.6, PAGE_WIDTH), (2.4, PAGE_WIDTH), (2.4, 20.0), (2.4, 16.0), (2.4, WRAPPED_WIDTH)];
        let fitting = attempts.into_iter().map(with_widths).find(|columns| total_width(columns) <= PAGE_WIDTH);
        let columns = fitting.unwrap_or_else(|| with_widths((2.4, WRAPPED_WIDTH)));
        let (keys, values) = columns.split_at(self.key_count);
        let mut parts = vec![Part { tabular: self, columns: keys.to_vec(), is_first: true }];
        for column in values {
            let last = parts.len() - 1;
            if parts[last].columns.len() > keys.len() && total_width(&parts[last].columns) + COLUMN_GAP + column.1 > PAGE_WIDTH {
                parts.push(Part { tabular: self, columns: [keys, &[*column]].concat(), is_first: false });
            } else {
                parts[last].columns.push(*column);
            }
        }
        parts
    }
}

fn total_width(columns: &[(&Column, f64)]) -> f64 {
    columns.iter().map(|(_, width)| width + COLUMN_GAP).sum::<f64>() - COLUMN_GAP
}

/// Estimates the lines of a text in a box. Lines end early, because words do not fill them.
fn line_count(text: &Text, width: f64) -> usize {
    if text.width <= width { 1 } else { libm::ceil(text.width / (width - (text.word_width / 2.0).min(1.5)).max(1.0)) as usize }
}

/// Puts a text into a box with as many lines as it needs. `position` is `t` or `b`: the line that is level with its neighbours.
fn paragraph(text: &Text, width: f64, position: char, style: &str) -> String {
    format!("\\parbox[{position}]{{{width:.2}em}}{{{style}\\strut {}\\strut}}", text.code)
}

impl Part<'_> {
    /// Formats one row, and counts its lines.
    fn row<'c>(&'c self, position: char, text_of: impl Fn(&'c Column) -> &'c Text) -> (String, usize) {
        let cell = |&(column, width): &(&'c Column, f64)| match text_of(column) {
            text if text.width <= width => text.code.clone(),
            text => paragraph(text, width, position, if column.is_numeric { "\\raggedleft" } else { "\\raggedright" }),
        };
        let lines = self.columns.iter().map(|(column, width)| line_count(text_of(column), *width)).max().unwrap_or(1);
        (format!("{} \\\\\n", self.columns.iter().map(cell).collect::<Vec<_>>().join(" & ")), lines)
    }

    fn write(&self, width: f64, floats: &mut Floats) {
        let alignments: String = self.columns.iter().map(|(column, _)| if column.is_numeric { 'r' } else { 'l' }).collect();
        let (header, header_lines) = self.row('b', |column| &column.header);
        let begin = format!(
            "\\begin{{tabular*}}{{{width:.2}em}}{{@{{\\extracolsep{{\\fill}}}}{alignments}@{{}}}}\n\\toprule\n{header}\\midrule\n"
        );
        let end = "\\bottomrule\n\\end{tabular*}\\par\\smallskip\n";
        // Each group is a heading with its rows, or a single row if there are no headings.
        let mut groups: Vec<Vec<(String, usize)>> = Vec::new();
        for index in 0..self.columns[0].0.cells.len() {
            let heading = self.tabular.headings.iter().find(|(row, _)| *row == index).map(|(_, heading)| Text::plain(heading));
            let (row, lines) = self.row('t', |column| &column.cells[index]);
            let gap = if index == 0 { "" } else { "\\addlinespace\n" };
            match (heading, groups.last_mut().filter(|_| !self.tabular.headings.is_empty())) {
                (Some(heading), _) if heading.is_empty() => groups.push(vec![(format!("{gap}{row}"), lines + 1)]),
                (Some(heading), _) => {
                    // A heading with a width would push all spare space into the last column.
                    let boxed = format!("\\makebox[0pt][l]{{{}}}", paragraph(&heading, width, 't', "\\raggedright\\itshape"));
                    let line = format!("{gap}\\multicolumn{{{}}}{{@{{}}l@{{}}}}{{{boxed}}} \\\\\n", self.columns.len());
                    groups.push(vec![(line + &row, lines + line_count(&heading, width) + 1)]);
                }
                (None, Some(group)) => group.push((row, lines)),
                (None, None) => groups.push(vec![(row, lines)]),
            }
        }
        let lines_of = |group: &[(String, usize)]| group.iter().map(|(_, lines)| lines).sum::<usize>();
        let frame_lines = header_lines + 2;
        let title = self.tabular.title.as_deref().filter(|_| self.is_first).map(Text::plain);
        let all_lines = frame_lines + title.iter().len() + groups.iter().map(|group| lines_of(group)).sum::<usize>();
        // Start a new float if the whole part then fits.
        floats.make_room(if all_lines < PAGE_LINES - 2 { all_lines } else { frame_lines + 4 });
        title
            .iter()
            .for_each(|title| floats.push(&format!("{}\\par\n", paragraph(title, width, 't', "\\raggedright\\itshape")), 1));
        floats.push(&begin, frame_lines);
        let mut has_rows = false;
        for group in &groups {
            for (index, (row, lines)) in group.iter().enumerate() {
                let needed = if index == 0 && lines_of(group) <= PAGE_LINES / 2 { lines_of(group) } else { *lines };
                if has_rows && needed > floats.free_lines {
                    floats.push(end, 0);
                    floats.make_room(PAGE_LINES);
                    floats.push(&begin, frame_lines);
                }
                floats.push(row, *lines);
                has_rows = true;
            }
        }
        floats.push(end, 0);
    }
}

impl Floats {
    fn make_room(&mut self, lines: usize) {
        if lines > self.free_lines && self.bodies.last().is_some_and(|body| !body.is_empty()) {
            self.bodies.push(String::new());
            self.free_lines = PAGE_LINES;
        }
    }

    fn push(&mut self, code: &str, lines: usize) {
        self.bodies.last_mut().into_iter().for_each(|body| *body += code);
        self.free_lines = self.free_lines.saturating_sub(lines);
    }
}

impl Document {
    pub fn to_latex(&self) -> String {
        let parts: Vec<Part<'_>> = self.tabulars.iter().flat_map(Tabular::parts).collect();
        let width = parts.iter().map(|part| total_width(&part.columns) + 0.5).fold(COLUMN_WIDTH, f64::max);
        let caption = Text::plain(&self.caption);
        let mut floats =
            Floats { bodies: vec![String::new()], free_lines: PAGE_LINES.saturating_sub(2 * line_count(&caption, 34.0)) };
        parts.iter().for_each(|part| part.write(width, &mut floats));
        for note in self.notes.iter().map(|note| Text::plain(note)) {
            floats.make_room(line_count(&note, width));
            floats.push(&format!("{}\\par\n", paragraph(&note, width, 't', "\\raggedright")), line_count(&note, width));
        }
        let environment = if width > COLUMN_WIDTH { "table*" } else { "table" };
        let label: String = self.name.chars().filter(|c| c.is_ascii_alphanumeric() || *c == '-').collect();
        let mut latex = "% Needs \\usepackage{booktabs}.\n".to_string();
        for (index, body) in floats.bodies.iter().enumerate() {
            let heading = match index {
                0 => format!("\\caption{{{}}}\\label{{tab:{label}}}\n", caption.code),
                _ => "\\tablename~\\thetable, continued\\par\n".to_string(),
            };
            // LaTeX can hold only a few dozen floats that wait for a page.
            latex += if index % 16 == 15 { "\\clearpage\n" } else { "" };
            latex += &format!(
                "\\begin{{{environment}}}[tp]\n\\centering\n{heading}\\smallskip\\footnotesize\\frenchspacing\\setlength{{\\tabcolsep}}{{{}em}}\n\
                 {body}\\end{{{environment}}}\n",
                COLUMN_GAP / 2.0
            );
        }
        latex
    }
}
