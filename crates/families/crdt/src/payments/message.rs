//! The messages between the payment gateways and the ledger node, and the ledger's log records. A payment's id is the id of the
//! client's request, and stays the same across retries.

use quorate_derive::{Message, Timer, Wire};
use quorate_engine::OpId;
use quorate_patterns::sums::{Request, Response};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Forwards a client's request from a gateway to the ledger.
    #[kind("ask", is_retry: false)]
    #[kind("ask-again", retry)]
    Forward {
        request_id: OpId,
        request: Request,
        /// Whether the gateway has forwarded the request before.
        #[wire(skip)]
        is_retry: bool,
    },
    /// The ledger's response to a forwarded request.
    #[kind("tell")]
    Reply(OpId, Response<()>),
}

/// A ledger entry: one charge of a payment to an account.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Charge {
    pub payment_id: OpId,
    pub account: u32,
    pub amount: u32,
    /// When the ledger recorded the charge, in ns on its monotonic clock. The payment id expires a fixed time after this.
    pub charged_at: u64,
}

/// The timer on which a gateway resends its unanswered requests.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Resend;

impl Message {
    /// Returns a forged copy for a Byzantine sender: adds `1..=1024` to the payment amount or to the balance.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        match &mut forged {
            Message::Forward { request: Request::Add { amount, .. }, .. } => {
                *amount = amount.saturating_add(1 + (random % 1024) as u32)
            }
            Message::Reply(_, Response::Sum(sum)) => *sum = sum.wrapping_add(1 + random % 1024),
            _ => return None,
        }
        Some(forged)
    }
}
