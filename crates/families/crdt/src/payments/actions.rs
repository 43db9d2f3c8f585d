//! What the ledger's acknowledgements promise to be on disk.

use super::message::{Charge, Message};
use super::node::{LEDGER_NODE, PaymentNode};
use super::options::Options;
use quorate::prelude::*;
use quorate_patterns::sums::Response;

/// The payments whose charges are durable.
#[derive(Clone, Default)]
pub(super) struct OnDisk(ChunkSet<OpId>);

impl OnDisk {
    fn check_response(&self, from: NodeId, payment: OpId, response: &Response<()>) -> PromiseResult {
        let acknowledges = from == LEDGER_NODE && matches!(response, Response::Added(()));
        require_durable(!acknowledges || self.0.contains(&payment), "the charge")
    }
}

impl DurableState<PaymentNode> for OnDisk {
    fn add_record(&mut self, charge: &Charge) {
        self.0.insert(charge.payment_id);
    }

    fn check_message(&self, _: &Options, from: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        if let Message::Reply(payment, response) = message { self.check_response(from, *payment, response) } else { Ok(()) }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, PaymentNode>) -> PromiseResult {
        self.check_response(reply.from, reply.operation, reply.response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acknowledgement_needs_its_charge() {
        let mut disk = OnDisk::default();
        disk.add_record(&Charge { payment_id: OpId(1), account: 0, amount: 1, charged_at: 0 });
        let holds = [1, 2].map(|payment| disk.check_response(LEDGER_NODE, OpId(payment), &Response::Added(())).is_ok());
        assert_eq!(holds, [true, false]);
    }
}
