//! Finds out whether this machine allows the supervisor, by supervising a shell.

use std::time::Duration;

use super::node::Node;
use crate::hosting::Hosting;
use crate::{Clocks, Launch, Next, Process};

pub(crate) fn check() -> Result<(), String> {
    let launch = Launch {
        program: "/bin/sh".into(),
        arguments: vec!["-c".into(), "read word; echo $(echo $word)".into()],
        environment: Vec::new(),
        folder: "/".into(),
        seed: 0,
        compute_limit: Duration::from_secs(5),
    };
    let failed = |error: std::io::Error| match error.kind() {
        std::io::ErrorKind::Unsupported => error.to_string(),
        _ => format!("a trial with /bin/sh failed: {error}"),
    };
    let mut shell = Node::start(&launch, None, &Hosting::default()).map_err(failed)?;
    shell.write(b"hello\n");
    let (mut output, mut now) = (Vec::new(), 0);
    loop {
        let slice = shell.run(Clocks { monotonic: now, wall: 0 }).map_err(failed)?;
        output.extend(slice.output);
        now = match slice.next {
            Next::Busy => slice.until,
            Next::Sleeps(until) => until,
            Next::Ended(_) if output == b"hello\n" => return Ok(()),
            Next::Ended(how) | Next::ServerEnded(how) => return Err(format!("in a trial of tracing, /bin/sh {how}")),
            Next::Unsupported(words) => {
                return Err(format!("in a trial of tracing, /bin/sh {words}"));
            }
            Next::Waits | Next::Stuck => return Err("in a trial of tracing, /bin/sh did not answer".to_string()),
        };
    }
}
