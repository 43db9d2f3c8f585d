//! Tells whether a replica lags if the states are seen only from outside, as those of programs are.

use crate::base::id::NodeId;

#[derive(Clone, Default)]
struct View {
    /// The last value of each part. Empty if the node has not been seen since its start.
    parts: Vec<Option<usize>>,
    /// Whether the node has acknowledged an update since it was last seen.
    is_outdated: bool,
}

#[derive(Clone, Default)]
pub(super) struct ObservedStates {
    /// Indexed by node. Empty unless a state has been seen.
    views: Vec<View>,
}

impl ObservedStates {
    /// Returns whether the value is new.
    pub(super) fn observe(&mut self, node: NodeId, part: usize, value: usize) -> bool {
        if self.views.len() <= node.index() {
            self.views.resize(node.index() + 1, View::default());
        }
        let view = &mut self.views[node.index()];
        if view.parts.len() <= part {
            view.parts.resize(part + 1, None);
        }
        view.is_outdated = false;
        view.parts[part].replace(value) != Some(value)
    }

    pub(super) fn acknowledge_update(&mut self, node: NodeId) {
        if let Some(view) = self.views.get_mut(node.index()) {
            view.is_outdated = true;
        }
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        if let Some(view) = self.views.get_mut(node.index()) {
            *view = View::default();
        }
    }

    pub(super) fn has_lag(&self, is_connected: impl Fn(NodeId) -> bool) -> bool {
        let seen = (0..).map(NodeId).zip(&self.views).filter(|(node, view)| !view.parts.is_empty() && is_connected(*node));
        let mut views = seen.map(|(_, view)| view).peekable();
        let Some(first) = views.peek().copied() else { return false };
        views.any(|view| view.is_outdated || view.parts != first.parts)
    }
}
