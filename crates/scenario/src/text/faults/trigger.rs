//! Parses `when`, the trigger of a fault. A trigger waits for a message, a forced write (`fsync`) or a fact, which is a statement
//! that a node makes about itself, such as "elected". The message kinds and facts that it names must exist in the protocol.

use crate::text::error::ParseResult;
use crate::text::nodes::{Cluster, parse_node_set};
use crate::text::spanned_value::SpannedValue;
use crate::text::tree::Content;
use quorate_engine::fault::{Trigger, TriggerEvent};

pub(super) fn parse_trigger(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<Trigger> {
    if !value.is_table() {
        return Ok(Trigger { event: TriggerEvent::Fact(cluster.parse_fact(value)?), nodes: None, occurrence: Some(1), delay: 0 });
    }
    Ok(Trigger {
        event: parse_event(value, cluster)?,
        nodes: value.optional("by", |by| parse_node_set(by, cluster))?,
        occurrence: value.optional("nth", parse_occurrence)?.unwrap_or(Some(1)),
        delay: value.optional("after", SpannedValue::duration)?.unwrap_or(0),
    })
}

/// The keys that name the kind of event that fires a trigger.
const EVENT_KEYS: [&str; 5] = ["fact", "sent", "received", "sync", "synced"];

/// Parses the event that fires the trigger. Fails unless exactly one event is given.
fn parse_event(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<TriggerEvent> {
    let events: Vec<_> = EVENT_KEYS.iter().filter_map(|name| Some((*name, value.get(name)?))).collect();
    let (name, event) = match &events[..] {
        [only] => only,
        [] => return Err(value.problem(format!("needs an event; write exactly one of {}", EVENT_KEYS.join(", ")))),
        [(first, _), (second, _), ..] => {
            let message = format!("has both \"{first}\" and \"{second}\"; write exactly one of {}", EVENT_KEYS.join(", "));
            return Err(value.problem(message));
        }
    };
    match *name {
        "fact" => cluster.parse_fact(event).map(TriggerEvent::Fact),
        "sent" => cluster.parse_message_kind(event).map(TriggerEvent::Sent),
        "received" => cluster.parse_message_kind(event).map(TriggerEvent::Received),
        _ => {
            if !event.boolean()? {
                return Err(event.problem(format!("expected true; write {name} = true, or remove the key")));
            }
            cluster.require_disk_usage(event, "forced write to wait for")?;
            Ok(if *name == "sync" { TriggerEvent::SyncStarted } else { TriggerEvent::SyncCompleted })
        }
    }
}

/// Parses `nth`, the 1-based occurrence of the event that fires the trigger. `None` means every occurrence.
fn parse_occurrence(value: &SpannedValue<'_>) -> ParseResult<Option<u32>> {
    match &value.node.content {
        Content::Text(text) if text == "every" => Ok(None),
        _ => value.integer(1..=u32::MAX).map(Some),
    }
}
