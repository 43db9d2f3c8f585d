//! Reads a graph in GraphML, as networkx, Gephi, yEd and the Internet Topology Zoo write it. The nodes of a nested graph count as
//! those of the whole.

use super::declared::GraphBuilder;
use super::graph::{EdgeValues, Graph};
use crate::text::cells::{Cell, Diagnostic, cell_in};
use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};
use quorate_engine::collections::HashMap;

pub(super) fn is_graphml(text: &str) -> bool {
    let mut reader = Reader::from_str(text);
    let mut events = std::iter::from_fn(|| reader.read_event().ok().filter(|event| *event != Event::Eof));
    let is_root = |event: Event<'_>| match event {
        Event::Start(tag) | Event::Empty(tag) => Some(tag.local_name().as_ref() == "graphml"),
        _ => None,
    };
    text.trim_start().starts_with('<') && events.find_map(is_root) == Some(true)
}

/// Returns the edges in file order, including parallel ones.
pub(super) fn parse_graph(text: &str, warnings: &mut Vec<Diagnostic>) -> Result<Graph, Diagnostic> {
    let mut reader = Reader::from_str(text);
    reader.config_mut().expand_empty_elements = true;
    let mut parser =
        Parser { text, reader, builder: GraphBuilder::default(), keys: HashMap::default(), defaults: EdgeValues::default() };
    let mut has_graph = false;
    // The number of elements that are open.
    let mut depth = 0usize;
    loop {
        let Some(tag) = parser.next_tag()? else {
            depth -= 1;
            if depth == 0 {
                return parser.builder.finish(warnings);
            }
            continue;
        };
        let start = cell_in(text, tag.name().as_ref());
        match tag.local_name().as_ref() {
            "graph" if has_graph && depth == 1 => return Err(start.diagnostic("a file can have only one graph; remove this one")),
            "hyperedge" => return Err(start.diagnostic("a link has two nodes; write an edge for each pair of this hyperedge")),
            "graphml" => depth += 1,
            "graph" => {
                parser.builder.graph.is_directed |=
                    parser.attribute(&tag, "edgedefault")?.is_some_and(|cell| cell.text == "directed");
                has_graph = true;
                depth += 1;
            }
            "node" => {
                parser.builder.add_node(&start, parser.attribute(&tag, "id")?, None)?;
                depth += 1;
            }
            "key" => parser.read_key(&tag)?,
            "edge" => parser.read_edge(&tag)?,
            _ => _ = parser.content(&tag)?,
        }
    }
}

struct Parser<'a> {
    text: &'a str,
    reader: Reader<&'a [u8]>,
    builder: GraphBuilder<'a>,
    /// The name of each attribute of edges, by its id.
    keys: HashMap<&'a str, Cell<'a>>,
    /// The values of an edge that states none.
    defaults: EdgeValues,
}

impl<'a> Parser<'a> {
    fn read_key(&mut self, tag: &BytesStart<'a>) -> Result<(), Diagnostic> {
        let is_of_edges = self.attribute(tag, "for")?.is_none_or(|domain| ["edge", "all"].contains(&domain.text));
        let key = self.attribute(tag, "id")?.zip(self.attribute(tag, "attr.name")?).filter(|_| is_of_edges);
        while let Some(child) = self.next_tag()? {
            let value = self.content(&child)?;
            if let Some((_, name)) = key.as_ref().filter(|_| child.local_name().as_ref() == "default" && !value.text.is_empty()) {
                self.builder.read_attribute(name, &value, &mut self.defaults)?;
            }
        }
        self.keys.extend(key.map(|(id, name)| (id.text, name)));
        Ok(())
    }

    fn read_edge(&mut self, tag: &BytesStart<'a>) -> Result<(), Diagnostic> {
        let mut values = self.defaults;
        while let Some(child) = self.next_tag()? {
            let (id, value) = (self.attribute(&child, "key")?, self.content(&child)?);
            if let Some(name) = id.and_then(|id| self.keys.get(id.text)).filter(|_| !value.text.is_empty()) {
                self.builder.read_attribute(name, &value, &mut values)?;
            }
        }
        let ends = [self.attribute(tag, "source")?, self.attribute(tag, "target")?];
        self.builder.add_edge(&cell_in(self.text, tag.name().as_ref()), ends, values)
    }

    /// The next child of the open element, or `None` at the end of that element.
    fn next_tag(&mut self) -> Result<Option<BytesStart<'a>>, Diagnostic> {
        loop {
            match self.reader.read_event().map_err(|error| self.invalid(self.reader.error_position(), &error))? {
                Event::Start(tag) => return Ok(Some(tag)),
                Event::End(_) => return Ok(None),
                Event::Eof => return Err(self.invalid(self.text.len() as u64, &"the file ends before </graphml>")),
                _ => {}
            }
        }
    }

    /// Consumes the element that has just been opened, and returns the text within it.
    fn content(&mut self, tag: &BytesStart<'a>) -> Result<Cell<'a>, Diagnostic> {
        let span = self.reader.read_to_end(tag.name()).map_err(|error| self.invalid(self.reader.buffer_position(), &error))?;
        let content = self.text[span.start as usize..span.end as usize].trim();
        let plain = content.strip_prefix("<![CDATA[").and_then(|inner| inner.strip_suffix("]]>"));
        Ok(cell_in(self.text, plain.unwrap_or(content)))
    }

    /// The value as it is written. Ids are only compared, so their entities need no expansion.
    fn attribute(&self, tag: &BytesStart<'a>, name: &str) -> Result<Option<Cell<'a>>, Diagnostic> {
        let position = cell_in(self.text, tag.name().as_ref()).span.start as u64;
        let attribute = tag.try_get_attribute(name).map_err(|error| self.invalid(position, &error))?;
        // A reader of a `&str` borrows each value from it.
        Ok(attribute.map(|attribute| cell_in(self.text, &attribute.value)))
    }

    fn invalid(&self, position: u64, reason: &dyn std::fmt::Display) -> Diagnostic {
        let offset = self.text.floor_char_boundary(position as usize);
        Diagnostic::new(offset..offset, format!("invalid XML: {reason}"))
    }
}

#[cfg(test)]
mod tests {
    use crate::text::line_column;
    use crate::text::topology::graph::parse_edges;

    fn graphml(content: &str) -> String {
        format!(
            "<?xml version=\"1.0\"?>\n<!-- a -->\n<graphml xmlns=\"http://graphml.graphdrawing.org/xmlns\">\n{content}</graphml>"
        )
    }

    #[test]
    fn nodes_have_numbers_or_names() {
        for content in [
            "<graph><node id='2'/><node id='0'/><node id='1'/><edge source='0' target='1'/><edge source='1' target='2'/></graph>",
            "<graph><edge source='n0' target='n1'/><edge source='n1' target='n1'/><edge source='n1' target='n2'></edge></graph>",
            "<key id='d' for='node' attr.name='latency'><default>x</default></key><graph edgedefault='directed'>\
             <node id='a&amp;b'><data key='d'><y:Label><node/></y:Label></data></node>\
             <node id='7'><graph><node id='7::c'/></graph></node>\
             <edge source='a&amp;b' target='7'><data key='d'/></edge><edge source='7' target='7::c'/><edge source='7::c' target='7'/></graph>",
        ] {
            assert_eq!(parse_edges(&graphml(content)), Ok(vec![(0, 1), (1, 2)]), "{content}");
        }
    }

    #[test]
    fn errors_have_their_line() {
        for (content, line, expected) in [
            ("<graph><node id='0'/>\n<edge source='0' target='1'/></graph>", 5, "no node has the id 1"),
            ("<graph>\n<edge source='0'/></graph>", 5, "this edge needs a source and a target"),
            ("<graph><node id='a'/>\n<node id='a'/></graph>", 5, "duplicate node with id a"),
            ("<graph/>\n<graph/>", 5, "a file can have only one graph"),
            ("<graph>\n<hyperedge/></graph>", 5, "a link has two nodes"),
            ("<graph>\n<node id=0/></graph>", 5, "invalid XML"),
            ("<graph>\n", 5, "invalid XML"),
            (
                "<key id='d' attr.name='delay'/><graph><edge source='0' target='1'>\n<data key='d'>5</data></edge></graph>",
                5,
                "give it a unit",
            ),
        ] {
            let text = graphml(content);
            let error = parse_edges(&text).unwrap_err();
            assert!(error.message.contains(expected), "{content}: {error:?}");
            assert_eq!(line_column(text.as_bytes(), error.span.start).0, line, "{content}: {error:?}");
        }
    }
}
