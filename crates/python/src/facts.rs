//! The facts of a node, and the monitor that turns some of them into violations. In a run, the worker has all nodes and checks the
//! invariants itself. A search has no current state, so there the monitor remembers the state of each node, and asks the worker.

use crate::effects::Effect;
use crate::message::Content;
use crate::node::Node;
use crate::session::{Command, Notice, Shared};
use crate::value::Value;
use quorate_engine::datum::Datum;
use quorate_engine::{Fact, Leadership, Monitor, NodeId, PropertyViolation};
use quorate_harness::problems::kind::StepLog;
use quorate_harness::problems::{AsStep, Step};
use std::fmt::{self, Debug, Formatter};
use std::hash::{Hash, Hasher};

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum NodeFact {
    /// A fact that the class declares. `term` is set if the node becomes the leader.
    Stated { kind: usize, story: &'static str, fields: Content, term: Option<u64>, steps_down: bool },
    /// A step of the problem that the class offers to solve.
    Step { kind: usize, step: Step },
    /// A check has failed. `is_last` if that was a handler, after which the node's state means nothing.
    Failed { violation: PropertyViolation, is_last: bool },
    /// During a search, the node has a new state. Invariants need not hold until all nodes have started.
    Became { state: u32, is_checked: bool },
}

impl Debug for NodeFact {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            NodeFact::Stated { fields, .. } => fields.fmt(f),
            NodeFact::Step { step, .. } => step.fmt(f),
            NodeFact::Failed { violation, .. } => write!(f, "Violates({})", violation.property),
            NodeFact::Became { state, .. } => write!(f, "Became({state})"),
        }
    }
}

impl AsStep for NodeFact {
    fn as_step(&self) -> Option<Step> {
        if let NodeFact::Step { step, .. } = self { Some(*step) } else { None }
    }
}

impl Fact for NodeFact {
    fn kind(&self) -> Option<usize> {
        if let NodeFact::Stated { kind, .. } | NodeFact::Step { kind, .. } = self { Some(*kind) } else { None }
    }

    fn summary(&self) -> &'static str {
        ""
    }

    fn story(&self) -> Option<&'static str> {
        match self {
            NodeFact::Stated { story, .. } => Some(story),
            NodeFact::Step { step, .. } => step.story(),
            _ => Some(""),
        }
    }

    fn logged_fields(&self) -> Datum {
        match self {
            NodeFact::Stated { fields, .. } => fields.value().into(),
            NodeFact::Step { step, .. } => step.logged_fields(),
            NodeFact::Failed { violation, .. } => {
                Datum::variant("Violates", vec![("check", Datum::Text(violation.property.to_string()))])
            }
            NodeFact::Became { .. } => Datum::variant("Became", Vec::new()),
        }
    }

    fn is_kept(&self) -> bool {
        self.as_step().is_some()
    }

    fn leadership(&self) -> Option<Leadership> {
        match self {
            NodeFact::Stated { term: Some(term), .. } => Some(Leadership::Begins { term: (*term).into() }),
            NodeFact::Stated { steps_down: true, .. } => Some(Leadership::Ends),
            _ => None,
        }
    }

    fn ends_run(&self) -> bool {
        matches!(self, NodeFact::Failed { is_last: true, .. })
    }
}

#[derive(Clone, Default)]
pub(crate) struct Invariants {
    /// `None` if the class has no property that looks at the nodes.
    session: Option<Shared>,
    /// During a search: the state of each node that is up and honest. If an invariant asks for them, those of the nodes that are
    /// down follow.
    states: Vec<Option<u32>>,
    liars: Vec<NodeId>,
    steps: StepLog,
}

impl Invariants {
    pub(crate) fn new(session: &Shared) -> Invariants {
        let description = session.class.description;
        let is_needed = !description.invariants.is_empty() || !(session.is_search() || description.eventually.is_empty());
        let count =
            session.nodes as usize * if description.invariants.iter().any(|invariant| invariant.sees_down) { 2 } else { 1 };
        let states = if is_needed && session.is_search() { vec![None; count] } else { Vec::new() };
        Invariants { session: is_needed.then(|| session.clone()), states, liars: Vec::new(), steps: StepLog::new(session.nodes) }
    }

    fn forget(&mut self, node: NodeId, notice: Notice) {
        let Some(session) = &self.session else { return };
        let Some(state) = self.states.get_mut(node.index()) else { return session.notify(notice, node.0, Value::None) };
        let last = state.take();
        if let Some(down) = self.states.get_mut(session.nodes as usize + node.index()) {
            *down = last.or(*down).filter(|_| !self.liars.contains(&node));
        }
    }
}

impl Monitor<Node> for Invariants {
    /// The class knows them; see [`quorate_engine::Actor::monitored_properties`].
    const PROPERTIES: &'static [&'static str] = &[];

    fn fact(&mut self, session: &Shared, node: NodeId, fact: &NodeFact) -> Result<(), PropertyViolation> {
        match *fact {
            NodeFact::Failed { ref violation, .. } => Err(violation.clone()),
            NodeFact::Step { step, .. } => self.steps.add(node, step),
            NodeFact::Became { state, is_checked } if !self.liars.contains(&node) => {
                self.states[node.index()] = Some(state);
                self.states.get_mut(session.nodes as usize + node.index()).into_iter().for_each(|down| *down = None);
                // Nodes start in the order of their numbers.
                let is_checked = is_checked || node.0 + 1 == session.nodes;
                let states = self.states.iter().map(|state| state.map_or(Value::None, |state| Value::Int(state.into())));
                let effects = if is_checked { session.command(Command::Check, 0, &Value::tuple(states)) } else { Vec::new() };
                effects.iter().find_map(|effect: &Effect| session.violation_of(effect)).map_or(Ok(()), Err)
            }
            _ => Ok(()),
        }
    }

    fn byzantine(&mut self, node: NodeId) {
        self.liars.push(node);
        self.steps.ignore(node);
        self.forget(node, Notice::Byzantine);
    }

    fn sees_crashes(&self) -> bool {
        self.session.is_some()
    }

    fn crashed(&mut self, node: NodeId) {
        self.forget(node, Notice::Crashed);
    }
}

impl PartialEq for Invariants {
    fn eq(&self, other: &Invariants) -> bool {
        self.states == other.states && self.steps == other.steps
    }
}

impl Eq for Invariants {}

impl Hash for Invariants {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.states.hash(hasher);
        self.steps.hash(hasher);
    }
}

impl Debug for Invariants {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.states.fmt(f)
    }
}
