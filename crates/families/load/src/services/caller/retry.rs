//! When a call may retry: backoff with jitter, and retry budgets.

use crate::services::Ctx;
use crate::services::options::{Budget, BudgetBase, CallOptions, Jitter};
use quorate::prelude::*;

/// Budgets count in thousandths of a token, as gRPC does.
const TOKEN: u64 = 1_000;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Backoff {
    /// The previous wait before jitter.
    nominal: Nanos,
    /// The previous wait after jitter.
    drawn: Nanos,
}

impl Backoff {
    pub(super) fn next_wait(&mut self, ctx: &mut Ctx<'_>, options: &CallOptions) -> Nanos {
        let nominal = ((self.nominal as f64 * options.backoff_multiplier) as Nanos).clamp(options.backoff, options.max_backoff);
        let mut between = |low: Nanos, high: Nanos| low + (ctx.draw_fraction() * (high - low) as f64) as Nanos;
        let drawn = match options.jitter {
            Jitter::None => nominal,
            Jitter::Full => between(0, nominal),
            Jitter::Equal => between(nominal / 2, nominal),
            Jitter::Proportional => between(nominal - nominal / 5, nominal + nominal / 5),
            Jitter::Decorrelated => between(options.backoff, 3 * self.drawn.max(options.backoff)).min(options.max_backoff),
        };
        *self = Backoff { nominal, drawn };
        drawn
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct RetryBudget {
    balance: u64,
    call_count: u64,
    retrying_count: u64,
}

impl RetryBudget {
    pub(super) fn new(options: &CallOptions) -> RetryBudget {
        RetryBudget { balance: options.max_tokens * TOKEN, call_count: 0, retrying_count: 0 }
    }

    pub(super) fn start_call(&mut self, options: &CallOptions) {
        self.call_count += 1;
        if options.budget == Budget::Ratio {
            self.deposit(options, options.budget_percent * TOKEN / 100);
        }
    }

    pub(super) fn end_call(&mut self, was_retrying: bool) {
        self.call_count -= 1;
        self.retrying_count -= u64::from(was_retrying);
    }

    pub(super) fn record_result(&mut self, options: &CallOptions, is_success: bool) {
        match options.budget {
            Budget::Tokens if is_success => self.deposit(options, (options.token_ratio * TOKEN as f64) as u64),
            Budget::Tokens => self.balance = self.balance.saturating_sub(TOKEN),
            _ => {}
        }
    }

    /// Asks for a retry or a hedge. If it is granted, the call counts as retrying until it ends.
    pub(super) fn grants(&mut self, options: &CallOptions, unanswered_count: u32, is_retrying: &mut bool) -> bool {
        let concurrent_max = |base: u64| options.concurrent_retries.max(base * options.budget_percent / 100);
        let is_granted = match options.budget {
            Budget::None => true,
            Budget::Tokens => self.balance > options.max_tokens * TOKEN / 2,
            Budget::Ratio => self.balance >= TOKEN,
            Budget::Concurrent => match options.budget_base {
                BudgetBase::Calls => *is_retrying || self.retrying_count < concurrent_max(self.call_count),
                BudgetBase::Attempts => self.retrying_count - u64::from(*is_retrying) < concurrent_max(unanswered_count.into()),
            },
        };
        if is_granted {
            self.balance -= if options.budget == Budget::Ratio { TOKEN } else { 0 };
            self.retrying_count += u64::from(!*is_retrying);
            *is_retrying = true;
        }
        is_granted
    }

    fn deposit(&mut self, options: &CallOptions, amount: u64) {
        self.balance = (self.balance + amount).min(options.max_tokens * TOKEN);
    }
}
