//! Words facts for stories and diagrams. A fact is a node's statement about itself. Its words come from its story
//! (`Fact::story`), or else from its doc comment and its fields.

use crate::describe::shorten;
use crate::program::note;
use crate::words::{describe_fields, describe_name, fields_of, fill_story};
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind};

/// A fact's summary that begins with one of these nouns, as in "The leader …", is about the node that stated the fact.
const NODE_NOUNS: &str = "server node leader follower process participant coordinator proposer acceptor replica worker vnode primary backup sender candidate";

/// The number of characters in the label of a fact.
const LABEL_LENGTH_MAX: usize = 56;

/// The same for a note about a program, which is a whole predicate.
const NOTE_LENGTH_MAX: usize = 80;

/// Turns a fact into a predicate that can follow the node's name, such as ` voted for n0 in term 2`. Returns `None` if stories skip
/// the fact.
pub(crate) fn fact_statement(trace: &Trace, event: &TraceEvent, fact: u32) -> Option<String> {
    let value = &fields_of(trace, event);
    if let Some(story) = trace.fact_story(fact) {
        return (!story.is_empty()).then(|| format!(" {}", fill_story(story, value)));
    }
    let summary = first_sentence(trace.fact_summary(fact));
    let mut words = summary.splitn(3, ' ');
    let [article, noun, rest] = std::array::from_fn(|_| words.next().unwrap_or(""));
    let is_subject =
        ["A", "An", "The", "This"].contains(&article) && NODE_NOUNS.split(' ').any(|role| role == noun.trim_end_matches("'s"));
    let statement = match article {
        "" => format!(": {}", describe_name(value)),
        "It" => format!(" {noun} {rest}"),
        _ if is_subject && noun.ends_with("'s") => format!("'s {rest}"),
        _ if is_subject => format!(" {rest}"),
        _ => format!(": {summary}"),
    };
    let fields = describe_fields(value, 2 * LABEL_LENGTH_MAX);
    Some(if fields.is_empty() { statement } else { format!("{statement} ({fields})") })
}

/// Describes a fact briefly for diagrams: `voted: term 10, candidate n1`. Returns `None` if diagrams skip the event.
pub(crate) fn fact_label(trace: &Trace, event: &TraceEvent) -> Option<String> {
    let TraceEventKind::Fact(fact) = event.kind else { return None };
    if let Some(note) = note(trace, event) {
        return Some(shorten(&note, NOTE_LENGTH_MAX));
    }
    let value = &fields_of(trace, event);
    let label = match (trace.fact_story(fact), describe_fields(value, LABEL_LENGTH_MAX * 2 / 3)) {
        (Some(""), _) => return None,
        (Some(story), _) => fill_story(story, value),
        (None, fields) if fields.is_empty() => describe_name(value),
        (None, fields) => format!("{}: {fields}", describe_name(value)),
    };
    Some(shorten(&label, LABEL_LENGTH_MAX))
}

/// Returns the first sentence of a doc comment, without its full stop and without an explanation after a colon.
fn first_sentence(comment: &str) -> &str {
    let sentence = comment.split_once(". ").map_or(comment, |(first, _)| first).trim_end_matches('.');
    sentence.split_once(": ").map_or(sentence, |(first, _)| first)
}
