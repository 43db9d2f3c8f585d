//! Declares the keys of `[schedule]`, which replaces random draws with scripted outcomes.

use super::{Key, key, types};

pub(super) const SCHEDULE: &[Key] = &[
    key("digest", types::TEXT, "Digest of the recorded run. `quorate replay` checks that it gets the same digest."),
    key("version", types::TEXT, "Version of quorate that recorded the run. It tells `quorate replay` which corrections came later."),
    key("messages", types::table("[[schedule.messages]]"), "Delay or loss of individual messages. All other messages cross the network as usual.").tables(MESSAGES),
    key("choices", types::table("[[schedule.choices]]"), "Random choices of replicas, as whole numbers.").tables(DRAWS),
    key("timers", types::table("[[schedule.timers]]"), "Durations of randomised timers.").tables(DRAWS),
    key("late-timers", types::table("[[schedule.late-timers]]"), "Timers that fire later than they were set to.").tables(LATE_TIMERS),
    key("writes", types::table("[[schedule.writes]]"), "Durations of forced writes.").tables(DRAWS),
    key("services", types::table("[[schedule.services]]"), "Processing times of hosts.").tables(DRAWS),
];

const MESSAGES: &[Key] = &[
    key("from", types::NODE_OR_CLIENT, "Sender: a node, or \"client-0\" for the first client.").required(),
    key("to", types::NODE_OR_CLIENT, "Receiver: a node, or a client such as \"client-0\".").required(),
    key("nth", types::INTEGER, "Position among the messages from this sender to this receiver, counted from 1. Default: 1."),
    key("fate", types::TEXT,
        "The delay of the message, such as \"3s\", or \"lost\". \"1ms+5ms\" delivers it twice. Further values, separated by spaces, apply to the following messages.")
    .required(),
];

const DRAWS: &[Key] = &[
    key("node", types::NODE, "Node that makes the draws.").required(),
    key("nth", types::INTEGER, "Position among the node's draws of this kind, counted from 1. Default: 1."),
    key("value", types::TEXT, "Outcome of the draw. Further values, separated by spaces, apply to the following draws.").required(),
];

const LATE_TIMERS: &[Key] = &[
    key("node", types::NODE_OR_CLIENT, "Node that sets the timer, or a client such as \"client-0\" for its timeouts and waits.").required(),
    key("nth", types::INTEGER, "Position among all timers that the node sets, counted from 1. Default: 1."),
    key("value", types::TEXT, "Least time until the timer fires. Further values, separated by spaces, apply to the following timers.").required(),
];
