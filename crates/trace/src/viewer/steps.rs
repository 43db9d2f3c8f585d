//! The steps and the messages of the viewer, as rows of numbers. A step is a handler or a fault.

use super::{InitialView, TextTable};
use crate::arrows::Arrow;
use crate::describe::{describe_evidence, describe_lie, event_name};
use crate::diagram::contents::{has_several_keys, label_fields};
use crate::diagram::is_drawn_elsewhere;
use crate::facts::fact_statement;
use crate::program::{content, has_programs, logged_line, note};
use crate::story::faults::fault_sentence;
use crate::story::steps::{choose_told, describe_input, describe_message, split_into_steps};
use crate::words::{describe_maps, describe_value, fields_of};
use quorate_check::visible::escape_hidden;
use quorate_engine::Time;
use quorate_engine::collections::HashMap;
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind as Kind};
use std::ops::RangeInclusive;

const CONTENT_LENGTH_MAX: usize = 300;
const ABSENT: i64 = -1;

pub(super) struct Steps {
    /// For each step: the time since the previous one, its node, its type, its sentences, its lines of standard
    /// error or the label of its fault, its operation, and whether a story would tell it.
    pub(super) rows: Vec<i64>,
    /// The index of the step that each event belongs to.
    pub(super) of_event: Vec<i64>,
}

impl Steps {
    pub(super) fn new(trace: &Trace, period: RangeInclusive<Time>, texts: &mut TextTable) -> Steps {
        let handlers = split_into_steps(trace);
        let is_told = choose_told(trace, &handlers);
        let mut faults = trace.faults.iter().filter(|(at, _)| period.contains(at)).peekable();
        let (mut rows, mut of_event, mut previous_time) = (Vec::new(), Vec::new(), Time::ZERO);
        let mut elapsed = |at: Time| at.since(std::mem::replace(&mut previous_time, at)).cast_signed();
        // A last turn without a handler takes the remaining faults.
        for (index, is_told) in is_told.into_iter().chain([false]).enumerate() {
            let events = handlers.get(index).map_or(&[][..], |handler| handler.events);
            while let Some((at, fault)) = faults.next_if(|fault| trace.events_before_fault(fault) <= of_event.len()) {
                let Some(sentence) = fault_sentence(trace, fault) else { continue };
                let label = if is_drawn_elsewhere(fault) { String::new() } else { format!("{fault:#}") };
                let [kind, sentence, label] = ["fault", &sentence, &label].map(|text| texts.index_of(text));
                rows.push([elapsed(*at), ABSENT, kind, sentence, label, ABSENT, 1]);
            }
            let Some(first) = events.first() else { break };
            let twin = trace.is_by_twin(first).then(|| "acted as its twin".to_string());
            let effects = events.iter().filter_map(|event| describe_effect(trace, event));
            let sentences = Vec::from_iter(twin.into_iter().chain(describe_input(trace, first)).chain(effects)).join("; ");
            let log = Vec::from_iter(events.iter().filter_map(|event| logged_line(trace, event))).join("\n");
            let [kind, sentences, log] =
                [event_name(&first.kind), &sentences, &log].map(|text| texts.index_of(&escape_hidden(text)));
            let operation = first.operation.map_or(ABSENT, |operation| operation.0.into());
            of_event.resize(of_event.len() + events.len(), rows.len() as i64);
            rows.push([elapsed(first.at), first.node.0.into(), kind, sentences, log, operation, is_told.into()]);
        }
        Steps { rows: rows.into_flattened(), of_event }
    }

    /// For each message: the steps that sent it and that got or missed it, its sender and receiver, its time in flight, its kind, the
    /// cause of its loss, the fields of its label, its content, whether it is a duplicate, whether the opening view has it, and
    /// whether it is faint.
    pub(super) fn message_rows(&self, trace: &Trace, arrows: &[Arrow], opening: &InitialView, texts: &mut TextTable) -> Vec<i64> {
        let mut ends: HashMap<u32, i64> = HashMap::default();
        for (event, step) in trace.events.iter().zip(&self.of_event) {
            if let Kind::Receive { message, .. } | Kind::Lose { message, .. } = event.kind {
                ends.insert(message, *step);
            }
        }
        let shows_keys = has_several_keys(trace, opening.sends.iter().copied());
        let (mut rows, mut known_words) = (Vec::new(), HashMap::default());
        for arrow in arrows {
            let event = &trace.events[arrow.event];
            let (Kind::Send { message, .. } | Kind::Copy { message, .. }) = event.kind else { continue };
            let original = event.cause.filter(|_| arrow.is_duplicate).map_or(arrow.event, |cause| cause as usize);
            let send = &trace.events[original];
            let key = (arrow.kind, arrow.from, arrow.to, trace.text(send), trace.lie(send));
            let [label, words] = *known_words.entry(key).or_insert_with(|| {
                let label = label_fields(trace, &Arrow { event: original, ..*arrow }, shows_keys).join("\n");
                let words = describe_whole_message(trace, arrow, send);
                [label, words + &describe_lie(trace, send)].map(|text| texts.index_of(&escape_hidden(&text)))
            });
            rows.extend([
                self.of_event[arrow.event],
                ends.get(&message).copied().unwrap_or(ABSENT),
                arrow.from.0.into(),
                arrow.to.0.into(),
                arrow.ended_at.since(arrow.sent_at).cast_signed(),
                arrow.kind as i64,
                texts.index_of(arrow.loss.map_or("", |cause| cause.name())),
                label,
                words,
                arrow.is_duplicate.into(),
                opening.sends.contains(&arrow.event).into(),
                (opening.fades_messages && !arrow.had_effect && arrow.loss.is_none()).into(),
            ]);
        }
        rows
    }
}

fn describe_whole_message(trace: &Trace, arrow: &Arrow, send: &TraceEvent) -> String {
    if has_programs(trace) {
        return content(trace, send).to_string();
    }
    // The kinds `request` and `response` say less than the name of the value.
    if arrow.from.0.max(arrow.to.0) >= trace.nodes {
        return describe_value(trace.text(send));
    }
    let fields = Some(describe_message(trace, send, CONTENT_LENGTH_MAX)).filter(|fields| !fields.is_empty());
    Vec::from_iter(fields.into_iter().chain(describe_maps(&fields_of(trace, send)))).join(", ")
}

fn describe_effect(trace: &Trace, event: &TraceEvent) -> Option<String> {
    match event.kind {
        Kind::Fact(_) if has_programs(trace) => note(trace, event),
        Kind::Fact(fact) => Some(fact_statement(trace, event, fact)?.trim_start_matches([':', ' ']).to_string()),
        Kind::Sync(_) => Some("began a forced write".to_string()),
        Kind::Violation(violation) => {
            let violation = trace.violation(violation);
            Some(format!("{} is violated: {}", violation.property, describe_evidence(trace, &violation.evidence)))
        }
        _ => None,
    }
}
