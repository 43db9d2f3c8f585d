//! Declares the keys of `[schedule]`, which replaces random draws with scripted outcomes.

use super::{Key, key};

pub(super) const SCHEDULE: &[Key] = &[
    key("digest", "text", "Digest of the recorded run, with which `quorate replay` compares its own."),
    key("messages", "[[schedule.messages]]", "Fates of single messages. All others cross the network as usual.").tables(MESSAGES),
    key("choices", "[[schedule.choices]]", "Random choices of replicas, as whole numbers.").tables(DRAWS),
    key("timers", "[[schedule.timers]]", "Durations of timers that have a random one.").tables(DRAWS),
    key("writes", "[[schedule.writes]]", "Durations of forced writes.").tables(DRAWS),
    key("services", "[[schedule.services]]", "Processing times of hosts.").tables(DRAWS),
];

const MESSAGES: &[Key] = &[
    key("from", "node or text", "Sender: a node, or \"client-0\" for the first client.").required(),
    key("to", "node or text", "Receiver, in the same form.").required(),
    key("nth", "whole number", "Which message from the sender to the receiver, from 1. Default: 1."),
    key("fate", "text",
        "The delay of the message, such as \"3s\", or \"lost\". With \"1ms+5ms\" it arrives twice. Further fates, after spaces, are those of the following messages.")
    .required(),
];

const DRAWS: &[Key] = &[
    key("node", "node", "The node.").required(),
    key("nth", "whole number", "Which of the node's draws of this kind, from 1. Default: 1."),
    key("value", "text", "The outcome. Further outcomes, after spaces, are those of the following draws.").required(),
];
