//! The nodes that the tests run. The arguments are a kind of node and its settings.

use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};
use std::{fs, thread};

pub(crate) fn run(arguments: &[&str]) {
    let init = receive();
    match arguments {
        ["store", place] => serve_from(&init, place),
        ["gossip", retries] => gossip(&init, *retries == "retries"),
        ["threads", locking] => count_in_threads(&init, *locking == "locked"),
        ["probed", settings @ ..] => crate::probes::run(&init, settings),
        ["quirk", how] => crate::maelstrom::quirky_node(&init, how),
        ["misbehave", how] => misbehave(&init, how),
        other => panic!("there is no node {other:?}"),
    }
}

pub(crate) fn receive() -> Value {
    let mut line = String::new();
    if io::stdin().read_line(&mut line).unwrap() == 0 {
        std::process::exit(0);
    }
    serde_json::from_str(&line).unwrap()
}

pub(crate) fn send(source: &Value, destination: &Value, body: Value) {
    io::stdout().write_all(format!("{}\n", json!({ "src": source, "dest": destination, "body": body })).as_bytes()).unwrap();
}

/// `body` gets the type of a successful reply, unless it has one.
pub(crate) fn reply(request: &Value, mut body: Value) {
    if body["type"].is_null() {
        body["type"] = format!("{}_ok", kind(request)).into();
    }
    body["in_reply_to"] = request["body"]["msg_id"].clone();
    send(&request["dest"], &request["src"], body);
}

pub(crate) fn kind(message: &Value) -> &str {
    message["body"]["type"].as_str().unwrap()
}

fn push(list: &mut Value, item: &Value) -> usize {
    let mut items = list.as_array().cloned().unwrap_or_default();
    items.push(item.clone());
    *list = items.into();
    list.as_array().unwrap().len() - 1
}

/// The sequential specification of all workloads. `workload` tells the kinds of read apart.
pub(crate) fn apply(workload: &str, state: &mut Value, body: &Value) -> Value {
    if crate::coordination::WORKLOADS.contains(&workload) {
        return crate::coordination::apply(state, body);
    }
    let key = body["key"].to_string();
    match (body["type"].as_str().unwrap(), workload) {
        ("echo", _) => return json!({ "echo": body["echo"] }),
        ("generate", _) => return json!({ "id": push(&mut state["ids"], &json!(0)) }),
        ("read", "broadcast") => return json!({ "messages": state["set"] }),
        ("read", "g-set") => return json!({ "value": state["set"] }),
        ("read" | "cas", "lin-kv") if state[&key].is_null() => return json!({ "type": "error", "code": 20 }),
        ("read", "lin-kv") => return json!({ "value": state[&key] }),
        ("read", _) => return json!({ "value": state["sum"].as_i64().unwrap_or(0) }),
        ("broadcast", _) => drop(push(&mut state["set"], &body["message"])),
        ("add", "g-set") => drop(push(&mut state["set"], &body["element"])),
        ("add", _) => state["sum"] = (state["sum"].as_i64().unwrap_or(0) + body["delta"].as_i64().unwrap()).into(),
        (kind, _) if std::env::var("NODE_REFUSES").is_ok_and(|refused| refused == kind) => {
            return json!({ "type": "error", "code": 22 });
        }
        ("write", _) => state[&key] = body["value"].clone(),
        ("cas", _) if state[&key] != body["from"] => return json!({ "type": "error", "code": 22 }),
        ("cas", _) => state[&key] = body["to"].clone(),
        ("txn", _) => {
            let mut accesses = body["txn"].clone();
            for access in accesses.as_array_mut().unwrap() {
                let entry = &mut state[access[1].to_string()];
                match access[0].as_str().unwrap() {
                    "r" => access[2] = entry.clone(),
                    "w" => *entry = access[2].clone(),
                    _ => drop(push(entry, &access[2])),
                }
            }
            return json!({ "txn": accesses });
        }
        ("send", _) => return json!({ "offset": push(&mut state[body["key"].as_str().unwrap()], &body["msg"]) }),
        ("poll", _) => {
            let from = |(key, offset): (&String, &Value)| {
                let log = state[key].as_array().into_iter().flatten().enumerate();
                (key.clone(), json!(log.skip(offset.as_u64().unwrap() as usize).take(2).collect::<Vec<_>>()))
            };
            return json!({ "msgs": body["offsets"].as_object().unwrap().iter().map(from).collect::<BTreeMap<_, _>>() });
        }
        ("commit_offsets", _) => {
            body["offsets"].as_object().unwrap().iter().for_each(|(key, offset)| state["committed"][key] = offset.clone());
        }
        ("list_committed_offsets", _) if std::env::var("NODE_SKIPS").is_ok() => {
            return json!({ "offsets": { body["keys"][0].as_str().unwrap(): 999 } });
        }
        ("list_committed_offsets", _) => return json!({ "offsets": state["committed"] }),
        _ => {}
    }
    json!({})
}

/// Keeps the whole state in one place: `memory`, `file`, or a key of a service. The workload comes from the environment.
fn serve_from(init: &Value, place: &str) {
    let workload = std::env::var("NODE_WORKLOAD").unwrap();
    reply(init, json!({}));
    let (mut waiting, mut memory, mut message_id) = (VecDeque::new(), json!({}), 0);
    let mut call = |waiting: &mut VecDeque<Value>, mut body: Value| {
        message_id += 1;
        (body["key"], body["msg_id"]) = ("state".into(), message_id.into());
        send(&init["dest"], &place.into(), body);
        loop {
            match receive() {
                message if message["src"] == place => break message["body"].clone(),
                message => waiting.push_back(message),
            }
        }
    };
    loop {
        let request = waiting.pop_front().unwrap_or_else(receive);
        let response = loop {
            let before = match place {
                "memory" => memory.clone(),
                "file" => fs::read("state").map_or(json!({}), |bytes| serde_json::from_slice(&bytes).unwrap()),
                _ => call(&mut waiting, json!({ "type": "read" })).get("value").cloned().unwrap_or(json!({})),
            };
            memory = before.clone();
            let response = apply(&workload, &mut memory, &request["body"]);
            let swap = json!({ "type": "cas", "from": before, "to": memory, "create_if_not_exists": true });
            match place {
                "file" => fs::write("next", memory.to_string()).and_then(|()| fs::rename("next", "state")).unwrap(),
                _ if place != "memory" && memory != before && call(&mut waiting, swap)["type"] != "cas_ok" => continue,
                _ => {}
            }
            break response;
        };
        reply(&request, response);
    }
}

/// Broadcasts from a thread that wakes at random times, and logs what a supervisor could get wrong.
fn gossip(init: &Value, retries: bool) {
    reply(init, json!({}));
    let values = Arc::new(Mutex::new(BTreeSet::<u64>::new()));
    let (shared, init) = (values.clone(), init.clone());
    thread::spawn(move || {
        let mut sent = BTreeSet::new();
        loop {
            thread::sleep(Duration::from_millis(200 + RandomState::new().hash_one(0) % 200));
            let values = shared.lock().unwrap().clone();
            eprintln!("{:?}: process {} has {} values at {:p}", SystemTime::now(), std::process::id(), values.len(), &values);
            let news: Vec<&u64> = values.iter().filter(|value| sent.insert(**value) || retries).collect();
            for peer in
                init["body"]["node_ids"].as_array().unwrap().iter().filter(|peer| **peer != init["dest"] && !news.is_empty())
            {
                send(&init["dest"], peer, json!({ "type": "gossip", "messages": news }));
            }
        }
    });
    loop {
        let (message, mut values) = (receive(), values.lock().unwrap());
        values.extend(message["body"]["message"].as_u64());
        match kind(&message) {
            "gossip" => values.extend(message["body"]["messages"].as_array().unwrap().iter().filter_map(Value::as_u64)),
            "read" => reply(&message, json!({ "messages": *values })),
            _ => reply(&message, json!({})),
        }
    }
}

/// Generates ids in a thread per request, which logs between reading and writing the counter.
fn count_in_threads(init: &Value, is_locked: bool) {
    static GUARD: Mutex<()> = Mutex::new(());
    static COUNTER: Mutex<u64> = Mutex::new(0);
    reply(init, json!({}));
    loop {
        let request = receive();
        thread::spawn(move || {
            let _guard = is_locked.then(|| GUARD.lock().unwrap());
            let id = *COUNTER.lock().unwrap();
            eprintln!("the next id is {id}");
            *COUNTER.lock().unwrap() = id + 1;
            reply(&request, json!({ "id": id }));
        });
    }
}

/// A node, mostly for `unique-ids`, that goes wrong at its first request, or is right but for its source of ids.
fn misbehave(init: &Value, how: &str) {
    if how != "silent" {
        reply(init, json!({}));
    }
    loop {
        let request = receive();
        let seconds = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
        match how {
            "print" => println!("got a request"),
            "extra-field" => reply(&request, json!({ "id": 1, "node": "n0" })),
            "no-reply-id" => send(&request["dest"], &request["src"], json!({ "type": "generate_ok", "id": 1 })),
            "panic" => panic!("out of ids"),
            "spin" => loop {
                std::hint::spin_loop();
            },
            "spin-beside-thread" => {
                std::thread::spawn(std::thread::park);
                loop {
                    std::hint::spin_loop();
                }
            }
            "flood" => loop {
                eprint!("{}", "waiting\n".repeat(100));
            },
            "refuse" => reply(&request, json!({ "type": "error", "code": 11 })),
            "refuse-poll" => match kind(&request) {
                "list_committed_offsets" => reply(&request, json!({ "offsets": {} })),
                _ => reply(&request, json!({ "type": "error", "code": 11 })),
            },
            "crash-error" => reply(&request, json!({ "type": "error", "code": 13 })),
            "clock" => reply(&request, json!({ "id": (seconds * 10.0) as u64 })),
            "huge" => {
                let (id, body) = (u128::MAX - u128::from(RandomState::new().hash_one(0)), &request["body"]);
                let body = format!(r#"{{"type": "generate_ok", "id": {id}, "in_reply_to": {}}}"#, body["msg_id"]);
                println!(r#"{{"src": {}, "dest": {}, "body": {body}}}"#, request["dest"], request["src"]);
            }
            path => {
                let mut file = fs::File::options().append(true).open(path).unwrap();
                file.write_all(b".").unwrap();
                reply(&request, json!({ "id": file.metadata().unwrap().len() / 2 }));
            }
        }
    }
}
