use foca::{Config, Foca, NoCustomBroadcast, Notification, PostcardCodec, Runtime, Timer};
use quorate::library::{Io, Library};
use quorate::prelude::{BTreeSet, NodeId};
use rand::{SeedableRng, rngs::SmallRng};
use std::{fmt::Debug, net::SocketAddrV4 as Id, time::Duration};

pub struct Member(Foca<Id, PostcardCodec, SmallRng, NoCustomBroadcast>);
struct Host<'i, 'h, 'c>(&'i mut Io<'h, 'c, Member>);

impl Runtime<Id> for Host<'_, '_, '_> {
    fn notify(&mut self, _: Notification<'_, Id>) {}
    fn send_to(&mut self, to: Id, data: &[u8]) {
        self.0.send(NodeId(to.ip().to_bits()), data);
    }
    fn submit_after(&mut self, timer: Timer<Id>, after: Duration) {
        self.0.set_timer(timer, after);
    }
}

impl Library for Member {
    const NAME: &'static str = "foca";
    type Timer = Timer<Id>;
    fn start(io: &mut Io<'_, '_, Self>) -> Self {
        let id = Id::new(io.node().0.into(), io.restarts() as u16); // A node that was down needs a new identity.
        let config = Config { probe_period: Duration::from_millis(1000), ..Config::simple() };
        let mut foca = Foca::new(id, config, SmallRng::seed_from_u64(io.random()), PostcardCodec);
        (0..io.nodes()).for_each(|node| _ = foca.announce(Id::new(node.into(), 0), Host(io)));
        Member(foca)
    }
    fn receive(&mut self, io: &mut Io<'_, '_, Self>, _: NodeId, bytes: &[u8]) {
        let _ = self.0.handle_data(bytes, Host(io)); // An error rejects one packet.
    }
    fn timer(&mut self, io: &mut Io<'_, '_, Self>, timer: Timer<Id>) {
        let _ = self.0.handle_timer(timer, Host(io));
    }
    fn state(&self) -> impl Debug {
        self.0.iter_members().map(|member| *member.id()).chain([*self.0.identity()]).collect::<BTreeSet<_>>()
    }
}
