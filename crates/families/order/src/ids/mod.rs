//! Unique id generation. The option `scheme` selects one of three schemes. The options `reserve` and `block` are numbers of ids
//! that are reserved at once, and `ahead` is how far ahead of its clock a node reserves timestamps.
//!
//! | `scheme` | cost per id | order of ids | unavailable after |
//! |---|---|---|---|
//! | `counter-service`: node 0 issues every id | 2 messages, 1/`reserve` forced writes | increasing | a crash of node 0 |
//! | `blocks`: node 0 assigns ranges to nodes | 2/`block` messages, 1/`block` forced writes | increasing per node | a crash of node 0, once a node has used up its block |
//! | `snowflake`: clock, worker number and counter (Twitter 2010) | no message, a forced write every `ahead`/2 | roughly by time | a backward clock step |
//!
//! Allocating in blocks is also known as "hi/lo" (Ambler, "Mapping objects to relational databases", 2000). A crash wastes the
//! rest of the current block.
//!
//! Instead of logging every id, a node persists an upper bound (a high-water mark) and continues above the bound after a crash. A
//! retried operation may be assigned a second id, in which case the first id is never used.
//!
//! | Twitter Snowflake, `IdWorker.scala` | here |
//! |---|---|
//! | `timeGen`, 41 bits of milliseconds since `twepoch` | [`snowflake::to_timestamp_ms`] |
//! | `workerId`, 10 bits, including the data centre id | the node id |
//! | `sequence`, 12 bits | `last_sequence` of [`snowflake::SnowflakeGenerator`] |
//! | "Clock moved backwards. Refusing to generate id" | the node waits: metric `ids.waited` |
//! | `tilNextMillis` | the node waits for the next millisecond: also `ids.waited` |
//!
//! Twitter's Snowflake keeps nothing on disk, so it can repeat an id if the clock steps back across a restart. Here each node
//! also persists a high-water mark for its timestamps. A node whose disk was replaced or damaged stops issuing ids.

mod actions;
mod allocator;
mod high_water_mark;
mod limits;
pub mod message;
pub mod monitor;
pub mod node;
pub mod options;
mod report;
pub mod snowflake;

use crate::resending;
use message::{Request, Response};
use monitor::ISSUED_ONCE;
use node::Node;
use options::Options;
use quorate::history;
use quorate::objects::unsupported_message;
use quorate::prelude::*;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<UniqueIds>();

struct UniqueIds;

impl Declaration for UniqueIds {
    type Actor = Node;
    type Object = UniqueIds;

    const NAME: &'static str = "unique-ids";
    const FAMILY: &'static str = "order";
    const SUMMARY: &'static str = "unique ids from a central counter, from preallocated blocks, or from clocks (Snowflake)";
    const SOURCE: &'static str =
        "Twitter, Announcing Snowflake, 2010 (IdWorker.scala); blocks: Ambler, Mapping Objects to Relational Databases, 2000";
    const CHECKS: &'static [CheckInfo] =
        &[CheckInfo::new(ISSUED_ONCE, "no id is ever issued twice, by the same node or by different nodes")];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["gave"]), &["given-once"])];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "order/ids.toml",
        "order/ids-clock-step.toml",
        "order/ids-swarm.toml",
        "order/ids-cost-swarm.toml",
        "order/ids-stress-swarm.toml",
        "order/ids-loss-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        resending::declare(rules, "resend");
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }
}

impl Object for UniqueIds {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::UniqueIds;
    const GUARANTEES: &'static [&'static str] = &["unique"];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        Ok(match operation {
            ClientOperation::Update { .. } => Request::Generate,
            ClientOperation::Read { .. } => Request::IssuedCount,
            _ => return Err(unsupported_message(operation)),
        })
    }

    /// Only `Generate` requests are recorded in the history.
    fn is_in_history(request: &Request) -> bool {
        *request == Request::Generate
    }

    fn to_history_call(_: &Request, _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Generate)
    }

    fn to_history_answer(response: &Response, value_table: &mut ValueTable) -> Option<Answer> {
        match *response {
            Response::Id(id) => Some(Answer::Value(history::intern_value(id, value_table))),
            Response::IssuedCount(_) => None,
        }
    }
}
