//! Tests the shared timers on the engine. A node answers its one request with the times, in ms, at which its timers fired.

use quorate::deadlines::TimerQueue;
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use quorate_engine::erased;
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::time::{MILLISECOND, SECOND};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
enum Timer {
    Queue,
    Resend,
    Reply,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Node {
    queue: TimerQueue<u32, Timer>,
    resend_timer: ResendTimer,
    requested_at: Nanos,
    /// The key of each timeout, or 0 for the resend timer, with its time.
    fired: Vec<(u32, u64)>,
}

impl Actor for Node {
    type Options = ();
    type Message = NoMessage;
    type Timer = Timer;
    type Record = ();
    type Fact = ();
    type Request = ();
    type Response = Vec<(u32, u64)>;
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &()) -> Node {
        Node { queue: TimerQueue::new(Timer::Queue), resend_timer: ResendTimer::default(), requested_at: 0, fired: Vec::new() }
    }

    fn recover(&mut self, _: &mut Context<'_, Node>, _: &[()]) {}

    fn message(&mut self, _: &mut Context<'_, Node>, _: NodeId, _: NoMessage) {}

    fn request(&mut self, ctx: &mut Context<'_, Node>, _: OpId, (): ()) {
        self.requested_at = ctx.monotonic_clock();
        for (key, delay_ms) in [(1, 5), (2, 10), (4, 30), (3, 30), (1, 40)] {
            self.queue.set(ctx, key, delay_ms * MILLISECOND);
        }
        self.queue.cancel(ctx, 2);
        self.resend_timer.arm(ctx, Timer::Resend, 35 * MILLISECOND);
        ctx.set_timer(Timer::Reply, SECOND);
    }

    fn timer(&mut self, ctx: &mut Context<'_, Node>, timer: Timer) {
        let elapsed_ms = (ctx.monotonic_clock() - self.requested_at) / MILLISECOND;
        match timer {
            Timer::Queue => {
                self.fired.push((self.queue.pop(ctx), elapsed_ms));
                self.resend_timer.arm(ctx, Timer::Resend, 35 * MILLISECOND);
            }
            Timer::Resend => {
                self.fired.push((0, elapsed_ms));
                self.resend_timer.fired();
            }
            Timer::Reply => ctx.reply(OpId(0), self.fired.clone()),
        }
    }

    fn reads_clocks(_: &()) -> bool {
        true
    }
}

#[test]
fn timeouts_fire_in_order_and_an_armed_resend_timer_keeps_its_deadline() {
    let setup = Setup { clients: 1, ..Setup::plain(1, 1, 3 * SECOND, Distribution::Constant { ns: MILLISECOND }) };
    let operation = PlannedOperation { at: Time(MILLISECOND), client: 0, to: NodeId(0), request: (), timeout: None };
    let run = erased::simulate::<Node>(&setup, &(), vec![operation].into()).unwrap();
    assert_eq!(run.answers[0].1, Some(vec![(3, 30), (4, 30), (0, 35), (1, 40), (0, 75)]));
}
