//! The methods that choose which settings to try. A setting is a point in the unit cube, with one coordinate for each key. Each
//! method proposes points until the [`Objective`] ends the search, and the objective remembers the best. The methods use only the
//! order of scores, so they need no scale for the cost.

use super::random::Random;
use libm::{exp, pow};
use quorate_engine::collections::CompactSort;
use std::cmp::Ordering;

/// How a search chooses the settings to try.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Method {
    /// Bandit racing: successive halving, repeated around the winners.
    Racing,
    /// Simulated annealing.
    Annealing,
    /// A genetic algorithm.
    Genetic,
    /// Particle swarm optimisation.
    Swarm,
    /// Ant colony optimisation for continuous domains.
    Ants,
    /// Independent uniform draws.
    Random,
    /// Evenly spaced values of every key.
    Grid,
}

impl Method {
    /// The winner of `quorate table optimisers`.
    pub const DEFAULT: Method = Method::Swarm;

    /// Every method with its name.
    pub const ALL: &[(&str, Method)] = &[
        ("racing", Method::Racing),
        ("annealing", Method::Annealing),
        ("genetic", Method::Genetic),
        ("swarm", Method::Swarm),
        ("ants", Method::Ants),
        ("random", Method::Random),
        ("grid", Method::Grid),
    ];

    /// The name in commands and table files.
    pub fn name(self) -> &'static str {
        Method::ALL.iter().find(|(_, method)| *method == self).expect("ALL lists every method").0
    }

    /// Proposes points until the objective ends the search.
    pub(super) fn run(self, objective: &mut dyn Objective, random: &mut Random) {
        let method = match self {
            Method::Racing => race,
            Method::Annealing => anneal,
            Method::Genetic => evolve,
            Method::Swarm => fly_swarm,
            Method::Ants => send_ants,
            Method::Random => draw_at_random,
            Method::Grid => walk_grid,
        };
        method(objective, random);
    }
}

pub(super) type Point = Vec<f64>;

/// Lower is better. The cost decides only between equal violations (Deb, CMAME 186, 2000).
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Score {
    /// How badly the expectations are missed: 0 if they hold, infinite if the scenario is invalid.
    pub(super) violation: f64,
    pub(super) cost: f64,
}

impl Score {
    pub(super) fn order(&self, other: &Score) -> Ordering {
        self.violation.total_cmp(&other.violation).then(self.cost.total_cmp(&other.cost))
    }
}

pub(super) trait Objective {
    /// For each key, the number of its values; `usize::MAX` if there are many.
    fn value_counts(&self) -> Vec<usize>;

    /// About how many points the whole budget can score.
    fn points_affordable(&self) -> usize;

    /// The share of the budget that is spent.
    fn progress(&self) -> f64;

    /// Scores each point on the first number of seeds, doubled `doublings` times. `None` ends the search.
    fn score(&mut self, points: &[Point], doublings: u32) -> Option<Vec<Score>>;
}

#[derive(Clone)]
struct Scored {
    point: Point,
    score: Score,
}

const POPULATION: usize = 10;

fn scored(objective: &mut dyn Objective, points: Vec<Point>, doublings: u32) -> Option<Vec<Scored>> {
    let scores = objective.score(&points, doublings)?;
    Some(points.into_iter().zip(scores).map(|(point, score)| Scored { point, score }).collect())
}

/// Keeps the best `count`, in order.
fn keep_best(points: &mut Vec<Scored>, count: usize) {
    points.compact_sort_by(|one, other| one.score.order(&other.score));
    points.truncate(count);
}

fn uniform_points(objective: &dyn Objective, count: usize, random: &mut Random) -> Vec<Point> {
    let keys = objective.value_counts().len();
    (0..count).map(|_| (0..keys).map(|_| random.uniform()).collect()).collect()
}

/// A Latin hypercube: for each key, one point in each of `count` equal parts of its range.
fn spread_points(objective: &dyn Objective, count: usize, random: &mut Random) -> Vec<Point> {
    let mut points = vec![Vec::new(); count];
    for _ in objective.value_counts() {
        random.shuffle(&mut points);
        (0..).zip(&mut points).for_each(|(part, point)| point.push((f64::from(part) + random.uniform()) / count as f64));
    }
    points
}

/// Adds normal noise to a coordinate. A key with few values sometimes gets any of them, because small steps would never change it.
fn perturb(coordinate: f64, deviation: f64, value_count: usize, random: &mut Random) -> f64 {
    if deviation * (value_count as f64) < 0.5 && random.uniform() < 0.15 {
        return random.uniform();
    }
    (coordinate + deviation * random.normal()).clamp(0.0, 1.0)
}

/// A point near `centre`. The neighbourhood shrinks as the budget is spent.
fn neighbour(objective: &dyn Objective, centre: &Point, random: &mut Random) -> Point {
    let deviation = 0.25 * pow(0.1, objective.progress());
    centre
        .iter()
        .zip(objective.value_counts())
        .map(|(coordinate, count)| perturb(*coordinate, deviation, count, random))
        .collect()
}

/// Each race drops the worse half of its points and doubles the seeds of the rest (Karnin, Koren and Somekh, ICML 2013). The next
/// race starts around the survivors, as in iterated racing (López-Ibáñez et al., Oper. Res. Perspect. 3, 2016).
fn race(objective: &mut dyn Objective, random: &mut Random) -> Option<()> {
    const SURVIVORS: usize = 3;
    let mut points = spread_points(objective, 8 * SURVIVORS, random);
    loop {
        for doublings in 0.. {
            let mut runners = scored(objective, points, doublings)?;
            let count = runners.len();
            keep_best(&mut runners, SURVIVORS.max(count / 2));
            points = runners.into_iter().map(|runner| runner.point).collect();
            if points.len() == SURVIVORS {
                break;
            }
        }
        for _ in 0..3 * SURVIVORS {
            let parent = random.below(SURVIVORS).min(random.below(SURVIVORS));
            points.push(neighbour(objective, &points[parent], random));
        }
    }
}

/// Moves to the best of a few neighbours, and to a worse one with a probability that falls over time (Kirkpatrick, Gelatt and
/// Vecchi, Science 220, 1983). The energy of a point is the share of all points so far that are better.
fn anneal(objective: &mut dyn Objective, random: &mut Random) -> Option<()> {
    const NEIGHBOURS: usize = 3;
    let mut seen: Vec<Score> = Vec::new();
    let mut current: Option<Scored> = None;
    loop {
        let points = match &current {
            Some(current) if current.score.violation.is_finite() => {
                (0..NEIGHBOURS).map(|_| neighbour(objective, &current.point, random)).collect()
            }
            _ => spread_points(objective, POPULATION, random),
        };
        let mut proposals = scored(objective, points, 0)?;
        seen.extend(proposals.iter().map(|proposal| proposal.score));
        keep_best(&mut proposals, 1);
        let energy =
            |point: &Scored| seen.iter().filter(|score| score.order(&point.score).is_lt()).count() as f64 / seen.len() as f64;
        let temperature = 0.2 * pow(0.05, objective.progress());
        let rise = current.as_ref().map_or(0.0, |current| energy(&proposals[0]) - energy(current));
        if random.uniform() < exp(-rise / temperature) {
            current = proposals.pop();
        }
    }
}

/// Parents win tournaments of two, children blend their coordinates (BLX-0.5; Eshelman and Schaffer, FOGA 1993) and mutate, and
/// the best of parents and children survive.
fn evolve(objective: &mut dyn Objective, random: &mut Random) -> Option<()> {
    let counts = objective.value_counts();
    let mut population = Vec::new();
    let mut children = spread_points(objective, 2 * POPULATION, random);
    loop {
        population.extend(scored(objective, children, 0)?);
        keep_best(&mut population, POPULATION);
        let breed = |_| {
            let [mother, father] = [(); 2].map(|()| &population[random.below(POPULATION).min(random.below(POPULATION))].point);
            let inherit = |key: usize| {
                let blend = mother[key] + (2.0 * random.uniform() - 0.5) * (father[key] - mother[key]);
                let mutates = random.uniform() < 0.5 / counts.len() as f64;
                if mutates { perturb(blend, 0.1, counts[key], random).clamp(0.0, 1.0) } else { blend.clamp(0.0, 1.0) }
            };
            (0..counts.len()).map(inherit).collect()
        };
        children = (0..POPULATION).map(breed).collect();
    }
}

/// Each particle accelerates towards its own best point and the best of all (Kennedy and Eberhart, ICNN 1995), with the
/// constriction coefficients of Clerc and Kennedy (IEEE Trans. Evol. Comput. 6, 2002).
fn fly_swarm(objective: &mut dyn Objective, random: &mut Random) -> Option<()> {
    const INERTIA: f64 = 0.7298;
    const ATTRACTION: f64 = 1.496_18;
    let mut positions = spread_points(objective, POPULATION, random);
    let mut velocities = uniform_points(objective, POPULATION, random);
    velocities.iter_mut().flatten().for_each(|speed| *speed = (*speed - 0.5) / 2.0);
    let mut own_bests = scored(objective, positions.clone(), 0)?;
    loop {
        let leader = own_bests.iter().min_by(|one, other| one.score.order(&other.score))?.point.clone();
        for ((position, velocity), own_best) in positions.iter_mut().zip(&mut velocities).zip(&own_bests) {
            for key in 0..position.len() {
                let pull =
                    random.uniform() * (own_best.point[key] - position[key]) + random.uniform() * (leader[key] - position[key]);
                let next = (position[key] + INERTIA * velocity[key] + ATTRACTION * pull).clamp(0.0, 1.0);
                (velocity[key], position[key]) = (next - position[key], next);
            }
        }
        for (own_best, new) in own_bests.iter_mut().zip(scored(objective, positions.clone(), 0)?) {
            if new.score.order(&own_best.score).is_le() {
                *own_best = new;
            }
        }
    }
}

/// The pheromone is an archive of the best points. Each ant follows one of them, more often a better one, and strays from it by
/// its mean distance from the others (ACO_R; Socha and Dorigo, Eur. J. Oper. Res. 185, 2008).
fn send_ants(objective: &mut dyn Objective, random: &mut Random) -> Option<()> {
    const ANTS: usize = 5;
    const EVAPORATION: f64 = 0.85;
    /// The standard deviation of the rank that an ant follows.
    const RANK_DEVIATION: f64 = 2.0;
    let counts = objective.value_counts();
    let mut archive = Vec::new();
    let mut ants = spread_points(objective, 2 * POPULATION, random);
    loop {
        archive.extend(scored(objective, ants, 0)?);
        keep_best(&mut archive, POPULATION);
        let walk = |_| {
            let trail = &archive[((RANK_DEVIATION * random.normal().abs()) as usize).min(POPULATION - 1)].point;
            let stray = |key: usize| {
                let distances: f64 = archive.iter().map(|other| (other.point[key] - trail[key]).abs()).sum();
                perturb(trail[key], (EVAPORATION * distances / (POPULATION - 1) as f64).max(0.01), counts[key], random)
            };
            (0..counts.len()).map(stray).collect()
        };
        ants = (0..ANTS).map(walk).collect();
    }
}

fn draw_at_random(objective: &mut dyn Objective, random: &mut Random) -> Option<()> {
    loop {
        let points = uniform_points(objective, POPULATION, random);
        objective.score(&points, 0)?;
    }
}

/// Tries the finest grid that the budget affords, then the points halfway between. The order is random, so that a grid which the
/// budget cuts short still covers the whole range.
fn walk_grid(objective: &mut dyn Objective, random: &mut Random) -> Option<()> {
    /// A grid is cut short before it gets larger than this.
    const POINTS_MAX: usize = 1 << 20;
    let counts = objective.value_counts();
    let size = |steps: usize| counts.iter().fold(1, |size: usize, count| size.saturating_mul(steps.min(*count)));
    let affordable = objective.points_affordable();
    let mut steps = (2..=affordable).take_while(|steps| size(*steps) <= affordable).last().unwrap_or(2);
    loop {
        let point_at = |mut number: usize| {
            let coordinate = |count: &usize| {
                let steps = steps.min(*count);
                let index = number % steps;
                number /= steps;
                index as f64 / (steps - 1) as f64
            };
            counts.iter().map(coordinate).collect()
        };
        let mut numbers: Vec<usize> = (0..size(steps).min(POINTS_MAX)).collect();
        random.shuffle(&mut numbers);
        for chunk in numbers.chunks(POPULATION) {
            objective.score(&chunk.iter().copied().map(point_at).collect::<Vec<Point>>(), 0)?;
        }
        if size(2 * steps - 1) == size(steps) {
            return None;
        }
        steps = 2 * steps - 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUDGET: usize = 300;

    /// A bowl in four dimensions. A constraint excludes its lowest point; the best allowed cost is 0.01.
    struct Bowl {
        spent: usize,
        best: f64,
    }

    impl Objective for Bowl {
        fn value_counts(&self) -> Vec<usize> {
            vec![usize::MAX; 4]
        }

        fn points_affordable(&self) -> usize {
            BUDGET
        }

        fn progress(&self) -> f64 {
            self.spent as f64 / BUDGET as f64
        }

        fn score(&mut self, points: &[Point], doublings: u32) -> Option<Vec<Score>> {
            self.spent += points.len() << doublings.saturating_sub(1);
            let score = |point: &Point| {
                assert!(point.iter().all(|coordinate| (0.0..=1.0).contains(coordinate)), "{point:?}");
                let cost = point.iter().zip([0.2, 0.8, 0.45, 0.1]).map(|(x, best)| (x - best) * (x - best)).sum();
                let violation = (0.3 - point[0]).max(0.0);
                self.best = if violation == 0.0 { self.best.min(cost) } else { self.best };
                Score { violation, cost }
            };
            (self.spent <= BUDGET).then(|| points.iter().map(score).collect())
        }
    }

    #[test]
    fn every_method_beats_random_search_and_a_grid_on_a_smooth_cost() {
        let excess = |method: Method| {
            let search = |seed| {
                let mut bowl = Bowl { spent: 0, best: f64::INFINITY };
                method.run(&mut bowl, &mut Random::new(seed));
                bowl.best - 0.01
            };
            (0..30).map(search).sum::<f64>() / 30.0
        };
        let baseline = excess(Method::Random).min(excess(Method::Grid));
        for method in [Method::Racing, Method::Annealing, Method::Genetic, Method::Swarm, Method::Ants] {
            assert!(excess(method) < baseline / 3.0, "{method:?}: {} against {baseline}", excess(method));
        }
    }
}
