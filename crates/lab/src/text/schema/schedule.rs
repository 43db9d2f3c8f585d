//! Declares the keys of `[schedule]`, which replaces random draws with scripted outcomes.

use super::{Key, key};

pub(super) const SCHEDULE: &[Key] = &[
    key("digest", "text", "Digest of the recorded run. `quorate replay` checks that it gets the same digest."),
    key("messages", "[[schedule.messages]]", "Delay or loss of individual messages. All other messages cross the network as usual.").tables(MESSAGES),
    key("choices", "[[schedule.choices]]", "Random choices of replicas, as whole numbers.").tables(DRAWS),
    key("timers", "[[schedule.timers]]", "Durations of randomised timers.").tables(DRAWS),
    key("writes", "[[schedule.writes]]", "Durations of forced writes.").tables(DRAWS),
    key("services", "[[schedule.services]]", "Processing times of hosts.").tables(DRAWS),
];

const MESSAGES: &[Key] = &[
    key("from", "node or text", "Sender: a node, or \"client-0\" for the first client.").required(),
    key("to", "node or text", "Receiver: a node, or a client such as \"client-0\".").required(),
    key("nth", "whole number", "Position among the messages from this sender to this receiver, counted from 1. Default: 1."),
    key("fate", "text",
        "The delay of the message, such as \"3s\", or \"lost\". \"1ms+5ms\" delivers it twice. Further values, separated by spaces, apply to the following messages.")
    .required(),
];

const DRAWS: &[Key] = &[
    key("node", "node", "Node that makes the draws.").required(),
    key("nth", "whole number", "Position among the node's draws of this kind, counted from 1. Default: 1."),
    key("value", "text", "Outcome of the draw. Further values, separated by spaces, apply to the following draws.").required(),
];
