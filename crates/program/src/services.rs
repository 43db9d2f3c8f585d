//! The four services that nodes can send requests to. They never fail, and no partition separates them from a node.

use crate::envelope::{Address, Fields, excerpt, field_value};
use quorate_engine::collections::ChunkMap;
use serde_json::{Value, json};
use std::rc::Rc;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Service {
    LinKv,
    SeqKv,
    LwwKv,
    LinTso,
}

impl Service {
    pub(crate) const ALL: [Service; 4] = [Service::LinKv, Service::SeqKv, Service::LwwKv, Service::LinTso];

    pub(crate) fn name(self) -> &'static str {
        ["lin-kv", "seq-kv", "lww-kv", "lin-tso"][self as usize]
    }

    /// Whether the service has a request of this `type`.
    pub(crate) fn knows(self, kind: &Value) -> bool {
        if self == Service::LinTso { kind == "ts" } else { matches!(kind.as_str(), Some("read" | "write" | "cas")) }
    }

    pub(crate) fn named(name: &str) -> Option<Service> {
        Service::ALL.into_iter().find(|service| service.name() == name)
    }
}

/// How many states of seq-kv a request may see.
const RECENT_STATES: u64 = 32;
const LWW_REPLICAS: usize = 5;

/// A value as the node wrote it.
type Json = Rc<str>;

#[derive(Default)]
pub(crate) struct Services {
    linearizable: ChunkMap<String, Json>,
    sequential: Sequential,
    eventual: Eventual,
    next_timestamp: u64,
}

/// The response of a service.
pub(crate) struct Served {
    pub(crate) kind: &'static str,
    pub(crate) body: String,
    /// Says what the store really holds, if the response is based on an outdated value.
    pub(crate) staleness: Option<String>,
}

/// A request to a store.
enum Access {
    Read,
    Write(Json),
    Cas { from: Json, to: Json, creates: bool },
}

/// The type of a response, and its other fields as JSON, each after a comma.
type Reply = (&'static str, String);

fn error(code: u32, text: &str) -> Reply {
    ("error", format!(",\"code\":{code},\"text\":{}", json!(text)))
}

fn is_equal(one: &str, other: &str) -> bool {
    one == other
        || serde_json::from_str::<Value>(one)
            .is_ok_and(|one| serde_json::from_str::<Value>(other).is_ok_and(|other| one == other))
}

impl Access {
    /// An absent field counts as null.
    fn parse(fields: &Fields<'_>) -> Option<Access> {
        let json = |key: &str| Json::from(fields.get(key).map_or("null", |raw| raw.get()));
        Some(match field_value(fields, "type").as_str()? {
            "read" => Access::Read,
            "write" => Access::Write(json("value")),
            "cas" => {
                Access::Cas { from: json("from"), to: json("to"), creates: field_value(fields, "create_if_not_exists") == true }
            }
            _ => return None,
        })
    }

    /// The response to a key that holds `current`, and the value to store.
    fn apply(&self, current: Option<&Json>) -> (Reply, Option<Json>) {
        match (self, current) {
            (Access::Read, Some(value)) => (("read_ok", format!(",\"value\":{value}")), None),
            (Access::Write(value), _) => (("write_ok", String::new()), Some(value.clone())),
            (Access::Read | Access::Cas { creates: false, .. }, None) => (error(20, "key does not exist"), None),
            (Access::Cas { from, .. }, Some(value)) if !is_equal(from, value) => {
                (error(22, &format!("current value {value} is not {from}")), None)
            }
            (Access::Cas { to, .. }, _) => (("cas_ok", String::new()), Some(to.clone())),
        }
    }
}

impl Services {
    /// Handles a request. `choose` returns a random number below its argument.
    pub(crate) fn serve(
        &mut self,
        service: Service,
        sender: Address,
        fields: &Fields<'_>,
        choose: &mut dyn FnMut(u64) -> u64,
    ) -> Served {
        let mut key = field_value(fields, "key");
        key.sort_all_objects();
        let key = key.to_string();
        let ((kind, rest), newest) = match (service, Access::parse(fields)) {
            (Service::LinTso, _) if field_value(fields, "type") == "ts" => {
                self.next_timestamp += 1;
                (("ts_ok", format!(",\"ts\":{}", self.next_timestamp - 1)), None)
            }
            (Service::LinTso, _) => (error(10, "lin-tso answers only ts"), None),
            (_, None) => (error(10, &format!("{} answers only read, write and cas", service.name())), None),
            (Service::LinKv, Some(access)) => {
                let (reply, written) = access.apply(self.linearizable.get(&key));
                self.linearizable.extend(written.map(|value| (key.clone(), value)));
                (reply, None)
            }
            (Service::SeqKv, Some(access)) => self.sequential.serve(sender, &key, &access, choose),
            (Service::LwwKv, Some(access)) => self.eventual.serve(&key, &access, choose),
        };
        let in_reply_to = fields.get("msg_id").map_or("null", |raw| raw.get());
        Served {
            kind,
            body: format!("{{\"type\":\"{kind}\"{rest},\"in_reply_to\":{in_reply_to}}}"),
            staleness: newest.map(|value| format!("{} already holds {}", excerpt(&key), excerpt(&value))),
        }
    }
}

/// The newest value, if it differs from the one that a request saw.
fn if_outdated(seen: Option<&Json>, newest: Option<&Json>) -> Option<Json> {
    newest.filter(|_| seen != newest).cloned()
}

/// A sequentially consistent store. Each change creates a state with the next number.
#[derive(Default)]
struct Sequential {
    /// For each key, its recent values with the states from which they hold.
    versions: ChunkMap<String, Vec<(u64, Json)>>,
    newest_state: u64,
    /// The last state that each sender saw.
    positions: ChunkMap<Address, u64>,
}

impl Sequential {
    /// Tries the request on a random state that the sender may see. Only a request that would change it uses the newest state.
    fn serve(
        &mut self,
        sender: Address,
        key: &str,
        access: &Access,
        choose: &mut dyn FnMut(u64) -> u64,
    ) -> (Reply, Option<Json>) {
        let (versions, position) = (self.versions.entry(key.to_string()).or_default(), self.positions.entry(sender).or_default());
        let oldest_state = self.newest_state.saturating_sub(RECENT_STATES - 1);
        versions.drain(..versions.iter().rposition(|(state, _)| *state <= oldest_state).unwrap_or(0));
        let earliest = oldest_state.max(*position);
        *position = earliest + choose(self.newest_state - earliest + 1);
        let seen = versions.iter().rfind(|(state, _)| state <= position).map(|(_, value)| value);
        let newest = versions.last().map(|(_, value)| value);
        let (reply, written) = access.apply(seen);
        if written.is_none_or(|written| seen.is_some_and(|seen| is_equal(seen, &written))) {
            return (reply, if_outdated(seen, newest));
        }
        let (reply, written) = access.apply(newest);
        self.newest_state += 1;
        *position = self.newest_state;
        versions.extend(written.map(|value| (self.newest_state, value)));
        (reply, None)
    }
}

/// Replicas that merge at random. The write with the highest Lamport timestamp wins.
#[derive(Default)]
struct Eventual {
    /// For each key, its writes as (timestamp, replica, value), in ascending order.
    writes: ChunkMap<String, Vec<(u64, usize, Json)>>,
    /// For each replica, the timestamp up to which it knows the writes of each other replica.
    known: [[u64; LWW_REPLICAS]; LWW_REPLICAS],
}

impl Eventual {
    fn serve(&mut self, key: &str, access: &Access, choose: &mut dyn FnMut(u64) -> u64) -> (Reply, Option<Json>) {
        let [source, target, replica] = [(); 3].map(|()| choose(LWW_REPLICAS as u64) as usize);
        self.known[target] = std::array::from_fn(|origin| self.known[target][origin].max(self.known[source][origin]));
        let (writes, known) = (self.writes.entry(key.to_string()).or_default(), &mut self.known[replica]);
        let seen = writes.iter().rfind(|(timestamp, origin, _)| *timestamp <= known[*origin]).map(|(.., value)| value);
        let (reply, written) = access.apply(seen);
        let newest = if_outdated(seen, writes.last().map(|(.., value)| value)).filter(|_| !matches!(access, Access::Write(_)));
        if let Some(value) = written {
            known[replica] = known.iter().max().map_or(1, |latest| latest + 1);
            let write = (known[replica], replica, value);
            writes.insert(writes.partition_point(|other| *other < write), write);
        }
        (reply, newest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::random::mix;

    struct Tester(Services, u64);

    impl Tester {
        fn ask(&mut self, service: Service, sender: u32, request: Value) -> Value {
            let (text, draws) = (request.to_string(), &mut self.1);
            let mut choose = |bound: u64| {
                *draws += 1;
                mix(draws.wrapping_mul(0x9e37_79b9_7f4a_7c15), 0xd1b5_4a32_d192_ed03) % bound
            };
            let served = self.0.serve(
                service,
                Address::Node(quorate_engine::NodeId(sender)),
                &serde_json::from_str(&text).unwrap(),
                &mut choose,
            );
            serde_json::from_str(&served.body).unwrap()
        }

        /// Lets node 0 write ascending values, and returns what node 1 reads after each, and after the last.
        fn follow_writes(service: Service) -> Vec<i64> {
            let mut tester = Tester(Services::default(), 0);
            let step = |value: i64| {
                if value < 200 {
                    tester.ask(service, 0, json!({ "type": "write", "key": "x", "value": value }));
                }
                tester.ask(service, 1, json!({ "type": "read", "key": "x" }))["value"].as_i64().unwrap_or(-1)
            };
            (0..400).map(step).collect()
        }
    }

    #[test]
    fn lin_kv_and_lin_tso_follow_the_specification() {
        let mut tester = Tester(Services::default(), 0);
        let steps = [
            (json!({ "type": "read", "key": 1, "msg_id": 7 }), "code", json!(20)),
            (json!({ "type": "cas", "key": 1, "from": 0, "to": 1 }), "code", json!(20)),
            (json!({ "type": "cas", "key": 1, "to": { "a": 1, "b": 2 }, "create_if_not_exists": true }), "type", json!("cas_ok")),
            (json!({ "type": "cas", "key": 1, "from": 0, "to": 1, "create_if_not_exists": true }), "code", json!(22)),
            (json!({ "type": "cas", "key": 1, "from": { "b": 2, "a": 1 }, "to": 5, "msg_id": 9 }), "in_reply_to", json!(9)),
            (json!({ "type": "read", "key": 1 }), "value", json!(5)),
            (json!({ "type": "read", "key": "1" }), "code", json!(20)),
            (json!({ "type": "delete", "key": 1 }), "code", json!(10)),
        ];
        for (request, field, expected) in steps {
            assert_eq!(tester.ask(Service::LinKv, 0, request.clone())[field], expected, "{request}");
        }
        assert_eq!([0, 1, 0].map(|node| tester.ask(Service::LinTso, node, json!({ "type": "ts" }))["ts"].clone()), [0, 1, 2]);
    }

    #[test]
    fn seq_kv_lags_within_its_recent_states_and_never_goes_back() {
        let reads = Tester::follow_writes(Service::SeqKv);
        let lags = || reads.iter().zip(0..200).map(|(read, written)| written - read);
        assert!(reads.is_sorted() && lags().any(|lag| lag > 0) && lags().all(|lag| lag < 32) && reads[399] == 199, "{reads:?}");
    }

    #[test]
    fn lww_kv_goes_back_but_converges() {
        let reads = Tester::follow_writes(Service::LwwKv);
        assert!(!reads.is_sorted() && reads[350..].iter().all(|read| *read == reads[399] && *read > 150), "{reads:?}");
    }
}
