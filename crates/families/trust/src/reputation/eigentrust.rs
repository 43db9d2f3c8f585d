//! The iteration t ← (1 - a) Cᵀt + a p of Kamvar, Schlosser and Garcia-Molina.

use super::Mistake;
use super::options::Settings;
use super::view::{Standing, View};
use quorate::prelude::*;

/// The iteration ends when the trust of all peers together moves by less than this.
const TOLERANCE: f64 = 1e-10;
/// Enough for the tolerance with the smallest weight of pre-trust.
const ITERATIONS_MAX: u32 = 2_500;

/// The global trust of each peer, as far as the view tells. The values add up to 1.
pub(super) fn global_trust(settings: &Settings, view: &View) -> Vec<f64> {
    let peers = || (0..settings.peer_count).map(NodeId);
    let is_source = |peer: NodeId| (settings.pre_trusted == 0 || settings.is_pre_trusted(peer)) && !view.is_banned(peer);
    // Lost disks can get all pre-trusted peers banned. Nobody has any trust then.
    let source_count = peers().filter(|peer| is_source(*peer)).count().max(1) as f64;
    let pre_trust: Vec<f64> = peers().map(|peer| f64::from(is_source(peer)) / source_count).collect();
    let weight = if settings.mistake == Some(Mistake::NoPretrust) { 0.0 } else { settings.pre_trust_weight };
    let edges = local_trust(view);
    let mut trust = pre_trust.clone();
    for _ in 0..ITERATIONS_MAX {
        let mut next = vec![0.0; trust.len()];
        for &(from, to, share) in &edges {
            next[to] += (1.0 - weight) * share * trust[from];
        }
        // The rest returns to the pre-trusted peers: their weight, and the trust of peers without known ratings.
        let rest = (1.0 - next.iter().sum::<f64>()).max(0.0);
        next.iter_mut().zip(&pre_trust).for_each(|(value, share)| *value += rest * share);
        let change = distance(&trust, &next);
        trust = next;
        if change < TOLERANCE {
            break;
        }
    }
    trust
}

/// The share of all trust that must move to turn one vector into the other.
pub(super) fn distance(first: &[f64], second: &[f64]) -> f64 {
    first.iter().zip(second).map(|(a, b)| (a - b).abs()).sum::<f64>() / 2.0
}

/// The entries of C: who gives whom which share of its trust. Banned peers give and get none.
fn local_trust(view: &View) -> Vec<(usize, usize, f64)> {
    let mut edges = Vec::new();
    for (author, standing) in view.iter() {
        let Standing::Rates(ratings) = standing else { continue };
        let counted = || ratings.points.iter().filter(|(peer, points)| **points > 0 && !view.is_banned(**peer));
        let total: f64 = counted().map(|(_, points)| *points as f64).sum();
        edges.extend(counted().map(|(peer, points)| (author.index(), peer.index(), *points as f64 / total)));
    }
    edges
}
