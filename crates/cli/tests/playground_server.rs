//! Tests what the server of `quorate playground` admits. `scripts/check-trace-page` tests its page in a browser.

use crate::common::{TestFolder, assert_contains, variables, words};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Stdio};

const START: &str = "schema = 2\nname = 'mine'\nduration = '2s'\nnodes = 3\n";
const GOSSIP: &str = "protocol = 'gossip'\nnetwork.topology.edge-list.file = 'named.edges'\n";
const CLASS: &str = "import os, quorate\nclass Mine(quorate.Actor):\n    handler_limit = 600\n    path = quorate.option('a', 'A file.')\n    \
    def on_start(self, ctx):\n        if ctx.nodes == 4: os._exit(1)\n        \
    if ctx.nodes == 5:\n            while True: pass\n";

struct Server {
    process: Child,
    folder: TestFolder,
    host: String,
    secret: String,
}

impl Server {
    fn start(rest: &str) -> Server {
        let folder = TestFolder::with("mine.toml", format!("{START}{rest}"));
        ["named.edges", "other.edges"].iter().for_each(|name| folder.write(name, "0 1\n1 2\n"));
        folder.write("mine.py", CLASS);
        folder.write("other.py", format!("open({:?}, 'w')\n{CLASS}", folder.path("started")));
        let mut command = folder.command(&words("playground mine.toml --allow-programs"));
        let mut process = command.envs(variables(&["PATH"])).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let address = BufReader::new(process.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let parts = Vec::from_iter(address.split('/').map(String::from));
        assert!(parts[2].starts_with("127.0.0.1:") && parts[3].len() == 32, "{address}");
        Server { process, folder, host: parts[2].clone(), secret: parts[3].clone() }
    }

    /// In `head`, `HOST` and `SECRET` stand for the right ones, and `|` ends a line.
    fn send(&self, head: &str, body: &str) -> BufReader<TcpStream> {
        let head = head.replacen('|', " HTTP/1.1|", 1).replace("HOST", &self.host).replace("SECRET", &self.secret);
        let mut connection = TcpStream::connect(&self.host).unwrap();
        write!(connection, "{}\r\nConnection: close\r\n\r\n{body}", head.replace('|', "\r\n")).unwrap();
        BufReader::new(connection)
    }

    fn post(&self, scenario: &str, set: &[&str]) -> BufReader<TcpStream> {
        let body = json!({ "scenario": scenario, "text": self.folder.read("mine.toml"), "set": set }).to_string();
        self.send(&format!("POST /SECRET/run|Host: HOST|Origin: http://HOST|Content-Length: {}", body.len()), &body)
    }

    /// The digest of the run, or the reason why there is none.
    fn run(&self, scenario: &str, set: &[&str]) -> String {
        let mut messages = self.post(scenario, set).lines().filter_map(|line| serde_json::from_str::<Value>(&line.unwrap()).ok());
        let result = |one: Value| {
            [&one["digest"], &one["problems"][0]["text"], &one["message"]].iter().find_map(|text| text.as_str().map(String::from))
        };
        messages.find_map(result).unwrap()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        drop(self.process.kill().and_then(|()| self.process.wait()));
    }
}

#[test]
fn only_the_page_of_the_printed_address_is_served() {
    let server = Server::start(GOSSIP);
    let _idle = TcpStream::connect(&server.host).unwrap();
    for (head, status) in [
        ("GET /|Host: HOST", 403),
        ("GET /index.html|Host: HOST", 403),
        ("GET /SECRET0/|Host: HOST", 403),
        ("POST /run|Host: HOST|Origin: http://HOST|Content-Length: 0", 403),
        ("GET /SECRET/|Host: example.org", 403),
        ("GET /SECRET/|Accept: */*", 403),
        ("GET /SECRET/|Host: HOST|Origin: http://example.org", 403),
        ("POST /SECRET/run|Host: HOST|Origin: null|Content-Length: 0", 403),
        ("POST /SECRET/run|Host: HOST|Content-Length: 0", 403),
        ("GET /SECRET/mine.toml|Host: HOST", 404),
        ("GET /SECRET/viewer/../../other.edges|Host: HOST", 404),
        ("PUT /SECRET/mine.toml|Host: HOST|Origin: http://HOST|Content-Length: 0", 405),
        ("POST /SECRET/run|Host: HOST|Origin: http://HOST|Transfer-Encoding: chunked", 411),
        ("POST /SECRET/run|Host: HOST|Origin: http://HOST|Content-Length: 2000000000", 413),
        (&format!("GET /SECRET/|Host: HOST|Cookie: {}", "a".repeat(300_000)), 431),
        (&format!("GET /SECRET/|Host: HOST{}", "|A: b".repeat(200)), 431),
        ("GET /SECRET/|Host: HOST|Cookie: city=Zürich", 200),
        ("GET /SECRET/|Host: HOST", 200),
        ("GET /SECRET/viewer/run.js|Host: HOST|Origin: http://HOST", 200),
    ] {
        let line = server.send(head, "").lines().next().unwrap().unwrap();
        assert!(line.starts_with(&format!("HTTP/1.1 {status}")), "{head}: {line}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_request_gets_only_what_the_file_names() {
    let server = Server::start(&format!("{}protocol.mine.python = 'mine.py:Mine'", GOSSIP.replace("protocol", "protocol.use")));
    let absolute = format!("network.topology.edge-list.file={:?}", server.folder.path("other.edges"));
    for (scenario, set, refused) in [
        ("mine.toml", &["network.topology.edge-list.file=other.edges"][..], "cannot choose or change the data file"),
        ("gossip/push", &[&*absolute], "cannot choose or change the data file"),
        ("../other", &[], "no built-in file"),
        ("mine.toml", &["protocol=mine", "protocol.mine.python=other.py:Mine"], "the class other.py"),
        ("mine.toml", &["protocol=mine", "protocol.mine.folder=.."], "the class mine.py"),
        ("mine.toml", &["protocol=mine", "protocol.mine.path=b"], "takes text"),
        (
            "mine.toml",
            &["protocol=program", "protocol.program={workload='echo',command=['python3','other.py']}"],
            "starts programs",
        ),
    ] {
        assert_contains(&server.run(scenario, set), &[refused]);
    }
    assert!(!server.folder.path("started").exists());
    assert_eq!(server.run("mine.toml", &["seed=4"]), server.folder.json(&words("run mine.toml --seed 4"))["digest"]);
    assert_eq!(server.run("mine.toml", &["protocol=mine"]).len(), 32);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_failed_or_endless_run_does_not_outlast_its_request() {
    let mut server = Server::start("protocol.mine.python = 'mine.py:Mine'");
    assert!(server.post("mine.toml", &["nodes=4"]).lines().any(|line| line.unwrap().contains("Python ended in on_start")));
    let (endless, mut log) = (server.post("mine.toml", &["nodes=5"]), BufReader::new(server.process.stderr.take().unwrap()));
    drop(endless.lines().map(Result::unwrap).filter(String::is_empty).nth(20));
    assert_eq!(server.run("mine.toml", &[]).len(), 32);
    drop(server);
    // The pipe ends only once no worker has it.
    assert!(log.read_to_end(&mut Vec::new()).is_ok());
}
