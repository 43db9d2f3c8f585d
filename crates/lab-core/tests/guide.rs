//! Tests that a guided search makes progress step by step, where plain seeds must take all steps at once.

use quorate_effort::effort;
use quorate_engine::time::MILLISECOND;
use quorate_engine::{Actor, Context, NoMessage, NodeId, OpId, SingleTimer};
use quorate_harness::prelude::{Declaration, Protocol};
use quorate_harness::registry::Registry;
use quorate_lab_core::guide::Guide;
use quorate_run::run::Verify;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};

/// Takes a step every 10 ms with probability 1/4, and stops for good otherwise. One run in a million takes all ten steps.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Ladder {
    steps: usize,
}

impl Actor for Ladder {
    type Options = ();
    type Message = NoMessage;
    type Timer = SingleTimer;
    type Record = ();
    type Fact = ();
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &()) -> Ladder {
        Ladder { steps: 0 }
    }

    fn recover(&mut self, ctx: &mut Context<'_, Ladder>, _: &[()]) {
        ctx.set_timer(SingleTimer, 10 * MILLISECOND);
    }

    fn message(&mut self, _: &mut Context<'_, Ladder>, _: NodeId, message: NoMessage) {
        match message {}
    }

    fn timer(&mut self, ctx: &mut Context<'_, Ladder>, _: SingleTimer) {
        if ctx.choose(4) == 0 {
            ctx.reached(Ladder::MARKS[self.steps]);
            self.steps += 1;
            assert!(self.steps < Ladder::MARKS.len(), "the top of the ladder");
            ctx.set_timer(SingleTimer, 10 * MILLISECOND);
        }
    }

    fn request(&mut self, _: &mut Context<'_, Ladder>, _: OpId, _: ()) {}
}

impl Declaration for Ladder {
    type Actor = Ladder;
    type Object = ();

    const NAME: &'static str = "ladder";
    const SUMMARY: &'static str = "a bug behind ten unlikely steps";
    const MARKS: &'static [&'static str] = &["1", "2", "3", "4", "5", "6", "7", "8", "9", "10"];
}

static LADDER: [Protocol; 1] = [Protocol::on_shared_engine::<Ladder>()];

#[test]
fn marks_lead_a_search_to_a_bug_of_one_run_in_a_million() {
    let text = "schema = 1\nname = \"ladder\"\nduration = \"200ms\"\nnodes = 1\nprotocol = \"ladder\"";
    let source = Source { name: "ladder.toml".to_string(), bytes: text.as_bytes() };
    let plan = parse_with(&Registry::new().and(&LADDER), &source, &[], &Files::default()).unwrap();
    let runs_until_panic = |first_seed: u64| {
        let (mut guide, mut runs) = (Guide::new(&plan, first_seed, 5_000), 0);
        while let batch @ [_, ..] = &guide.next_batch()[..] {
            for trial in batch {
                runs += 1;
                let result = trial.run(&plan, Verify::IfExpected).unwrap();
                // The protocol has no checks, so only its panic fails a run.
                if result.verdict == VerdictStatus::Failed {
                    return Some(runs);
                }
                guide.add_run(trial.clone(), &result);
            }
        }
        None
    };
    let runs: Vec<Option<u32>> = (1..=effort(1, 9)).map(|repeat| runs_until_panic(repeat * 10_000)).collect();
    println!("runs: {runs:?}");
    assert!(runs.iter().all(Option::is_some), "{runs:?}");
}
