//! Reads an edge list: two nodes in each row, and perhaps further columns, below an optional header.

use super::graph::{Edge, Graph};
use super::names::{Names, parse_number};
use crate::text::cells::numbers::header_words;
use crate::text::cells::records::{Records, cell_at};
use crate::text::cells::values::{has_value, is_value, stem};
use crate::text::cells::{self, Cell, Diagnostic, Sheet, refuse_error_value};
use crate::units::quoted;

/// The first words of the usual headers of the two ends.
const END_WORDS: [&[&str]; 2] =
    [&["source", "src", "from", "sender", "origin"], &["target", "dst", "dest", "destination", "to", "receiver"]];

/// Other headers of the two ends differ only in these endings.
const HEADER_ENDINGS: [[&str; 2]; 7] =
    [["1", "2"], ["_a", "_b"], [" a", " b"], ["u", "v"], ["i", "j"], ["start", "end"], ["parent", "child"]];

pub(super) fn parse_graph(mut sheet: Sheet<'_>, warnings: &mut Vec<Diagnostic>) -> Result<Graph, Diagnostic> {
    sheet.has_percent_comments = true;
    let mut records = sheet.records("write one edge per line, such as 0 1", warnings, &starts_with_edges)?;
    let columns = find_ends(&mut records);
    let (mut graph, mut names) = (Graph::default(), Names::default());
    let (mut is_first, mut first_extra) = (true, None);
    records.for_each_row(warnings, |row| {
        let ends = columns.map(|index| cell_at(row, index));
        let repeats_header = || row.iter().map(|cell| cell.text).eq(records.first_row().iter().map(|cell| cell.text));
        if records.has_header && (std::mem::take(&mut is_first) || repeats_header()) {
            return Ok(());
        }
        let whole_row = cells::joined(sheet.text, row);
        if ends.iter().any(|cell| cell.text.is_empty()) {
            return Err(
                whole_row.diagnostic(format!("invalid edge {}; write two nodes, such as 0 1 or 0,1", quoted(whole_row.text)))
            );
        }
        ends.iter().try_for_each(refuse_error_value)?;
        // networkx writes the nodes of a grid as `(0, 1)`.
        if let Some(part) = ends.iter().find(|cell| cell.text.starts_with('(') && !cell.text.contains(')')) {
            return Err(part.diagnostic("this name contains the separator; put names in quotes, or separate them with ;"));
        }
        // networkx writes the attributes of each edge, even if there are none.
        let is_unused = |(index, cell): &(usize, &Cell<'_>)| *index > columns[0].max(columns[1]) && !cell.text.is_empty();
        let extra =
            row.iter().enumerate().find(is_unused).filter(|(_, cell)| cell.text != "{}" && !cell.text.starts_with(['#', '%']));
        first_extra = first_extra.take().or_else(|| extra.map(|(_, cell)| cell.clone()));
        graph.edges.push(Edge { ends: (names.add(&ends[0]), names.add(&ends[1])), span: whole_row.span });
        Ok(())
    })?;
    names.refuse_strays()?;
    names.number(&mut graph);
    if let Some(extra) = first_extra.as_ref().filter(|_| graph.edges.len() > 2 && matches!(graph.nodes[..], [0] | [0, 1])) {
        return Err(extra.diagnostic("this seems to be an adjacency matrix; write one edge per line, such as 0 1"));
    }
    warnings.extend(ignored_columns(&records, columns, first_extra));
    // Where nodes have names, a damaged edge looks like a title.
    let title = records.skipped().title.filter(|_| graph.has_names && !records.has_header);
    warnings.extend(title.map(|title| Diagnostic::new(0..0, format!("{} is skipped as a title", quoted(&title)))));
    Ok(graph)
}

/// Decides whether the list has a header, and returns the columns of the two ends.
fn find_ends(records: &mut Records<'_>) -> [usize; 2] {
    let (first, rest) = records.first_rows().split_first().expect("a table has a row");
    let margin = cells::unnamed_columns(first).min(first.len().saturating_sub(2));
    let columns = named_ends(first).unwrap_or([margin, margin + 1]);
    let names = ends_of(first, columns);
    let mut nodes = rest.iter().map(|row| ends_of(row, columns)).filter(|ends| *ends != names).flatten();
    let has_number = |index: usize| !columns.contains(&index) && rest.iter().all(|row| is_value(cell_at(row, index).text));
    let is_above_values = !rest.is_empty() && (0..first.len()).any(has_number);
    // In a list that starts with `node1 node2`, the other nodes look like these.
    let has_other_form = !nodes.any(|node| names.iter().any(|name| stem(node) == stem(name)));
    let has_usual_names = named_ends(first).is_some() || is_pair_of_names(names) && has_other_form;
    let has_numbered_nodes = ends_of(records.sample(), columns).into_iter().all(|node| parse_number(node).is_some());
    let has_names = !has_value(first) && (has_usual_names || is_above_values || has_numbered_nodes);
    records.has_header = has_names || records.starts_with_column_numbers();
    columns
}

fn ends_of<'a>(row: &[Cell<'a>], columns: [usize; 2]) -> [&'a str; 2] {
    columns.map(|index| cell_at(row, index).text)
}

/// The columns whose headers name the two ends, as `Source` and `ToNodeId` do.
fn named_ends(row: &[Cell<'_>]) -> Option<[usize; 2]> {
    let is_named =
        |cell: &Cell<'_>, wanted: &[&str]| header_words(cell.text).first().is_some_and(|word| wanted.contains(&&**word));
    let [source, target] = END_WORDS.map(|wanted| row.iter().position(|cell| is_named(cell, wanted)));
    (!has_value(row)).then_some([source?, target?])
}

/// Whether these are headers such as `u` and `v`, or `city1` and `city2`.
fn is_pair_of_names(names: [&str; 2]) -> bool {
    let [source, target] = names.map(str::to_lowercase);
    let has_endings =
        |[one, other]: &[&str; 2]| source.strip_suffix(one).is_some_and(|stem| target.strip_suffix(other) == Some(stem));
    HEADER_ENDINGS.iter().any(has_endings)
}

/// Whether the first record is an edge, and no header.
fn starts_with_edges(records: &mut Records<'_>) -> bool {
    let columns = find_ends(records);
    let Some(first) = records.first_record() else { return false };
    let has_number = |row: &[Cell<'_>]| ends_of(row, columns).into_iter().any(|node| parse_number(node).is_some());
    let later_rows = &records.first_rows()[usize::from(records.has_header) + 1..];
    let is_like_others = has_number(first) || later_rows.is_empty() || !later_rows.iter().all(|row| has_number(row));
    let has_later_header = !records.has_header && later_rows.iter().any(|row| named_ends(row).is_some());
    // Braces enclose the attributes that networkx writes.
    let has_nodes = ends_of(first, columns).iter().all(|node| !node.is_empty() && !node.contains(['{', '}']));
    has_nodes && is_like_others && !has_later_header && named_ends(first).is_none()
}

fn ignored_columns(records: &Records<'_>, columns: [usize; 2], first_extra: Option<Cell<'_>>) -> Option<Diagnostic> {
    let is_ignored = |index: &usize| !columns.contains(index) && records.first_values(*index).next().is_some();
    let named = Vec::from_iter(records.columns().filter(is_ignored).filter(|_| records.has_header));
    let (place, problem) = match named.first() {
        Some(index) => {
            let names = Vec::from_iter(named.iter().map(|index| records.choice(*index)));
            (records.first_row()[*index].clone(), format!("these columns are ignored: {}", names.join(", ")))
        }
        None => (first_extra?, "the columns after the two nodes are ignored".to_string()),
    };
    Some(place.diagnostic(format!("{problem}; latencies belong under [[network.links]], or in a file of GraphML or GML")))
}

#[cfg(test)]
mod tests {
    use crate::text::line_column;
    use crate::text::topology::graph::parse_edges;

    #[test]
    fn common_forms_of_edge_lists_are_accepted() {
        let text = "# a comment\n0 1\n\n  1,2\n2\t 3   # beside it\n3 , 0\n4294967295 0";
        assert_eq!(parse_edges(text), Ok(vec![(0, 1), (1, 2), (2, 3), (3, 0), (u32::MAX, 0)]));
        for text in [
            "source,target\n0,1\n1,2\n",
            "From To\n0 1\n1 0\n1 2\n2 1",
            "\"0\";\"1\";\n1;2;\n;;\n",
            "u,v,\n0.0,1.0,\n1.0,2.0,",
            "% sym unweighted\n% 2 3 3\n0 1 1 1700000000\n0 1 1 1700000001\n1 1 1 1700000002\n1 2 1 1700000003\n",
            "Id,Source,Target,Type,Weight\n7,0,1,Undirected,0.5\n8,1,2,Undirected,1\n",
            "0 1 {'weight': 4, 'a': 2}\n1 2 {'weight': 1, 'a': 3}\n",
            "Roads, 2024\n\nSource,Target\nNew York,Los Angeles\nLos Angeles,San Diego\n",
            "a b\nb c\n",
            "Export of May\n\na b\nb c\n",
            "a b friend\n\nb c\n",
            ",0,1\n0,0,1\n1,1,2\n",
            "(0, 0);(0, 1)\n(0, 1);(1, 1)\n",
            "node1 node2\nnode2 node3\n",
            "city1|city2\nOslo|Bergen\nBergen|Bodø\n",
            "person\tfriend\tsince\nAda\tBo\t2020\nBo\tCy\t2021\n",
            "116374117927631468606 101765416973555767821\n101765416973555767821 7\n",
            "My graph\nsource target\nn0 n1\nn1 n2\n",
        ] {
            assert_eq!(parse_edges(text), Ok(vec![(0, 1), (1, 2)]), "{text:?}");
        }
    }

    #[test]
    fn errors_have_positions() {
        for (text, line, column, length, expected) in [
            ("0 1\n0 x", 2, 3, 1, "invalid node \"x\"; write a whole number from 0"),
            ("0,1\n#N/A,3", 2, 1, 4, "#N/A is a spreadsheet error"),
            ("0", 1, 1, 1, "invalid edge \"0\""),
            ("0,,1", 1, 1, 4, "invalid edge \"0,,1\""),
            ("0,", 1, 1, 2, "invalid edge \"0,\""),
            ("source,1\n0,1", 1, 1, 6, "invalid node \"source\""),
            ("0 -1", 1, 3, 2, "invalid node \"-1\""),
            ("0 +1", 1, 3, 2, "invalid node \"+1\""),
            ("0 1.5", 1, 3, 3, "invalid node \"1.5\""),
            ("(0, 0) (1, 0)\n(0, 0) (0, 1)", 1, 1, 2, "this name contains the separator"),
            ("0,1,1\n1,0,1\n1,1,0", 1, 5, 1, "this seems to be an adjacency matrix"),
            ("2 2", 1, 1, 0, "the file has no edges"),
            ("", 1, 1, 0, "the file is empty; write one edge per line, such as 0 1"),
            ("# nothing\n", 1, 1, 0, "the file is empty"),
        ] {
            let error = parse_edges(text).unwrap_err();
            assert!(error.message.contains(expected), "{text:?}: {error:?}");
            let found = (line_column(text.as_bytes(), error.span.start), error.span.len());
            assert_eq!(found, ((line, column), length), "{text:?}: {error:?}");
        }
    }
}
