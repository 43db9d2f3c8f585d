// Arranges the scenarios and lessons that either backend delivers.

import { readLesson } from './course.js';

export const FEATURED = [
  'commit/coordinator-crash', 'raft/wan-failover', 'raft/majority-partition', 'gossip/push-pull-100', 'crdt/alice-and-bob', 'byzantine/equivocation',
];

/** @param {{ own?: string, scenarios: { name: string }[], lessons: { name: string, text: string }[] }} library `own` names the user's file. */
export function arrange(library) {
  const scenarios = new Map(library.scenarios.map((scenario) => [scenario.name, scenario]));
  const groups = new Map([['Start here', [...new Set([library.own ?? '', ...FEATURED])].filter((name) => scenarios.has(name))]]);
  for (const name of [...scenarios.keys()].filter((name) => name !== library.own)) {
    const [family] = name.split('/');
    groups.set(family, [...groups.get(family) ?? [], name]);
  }
  return { ...library, scenarios, groups: [...groups], lessons: library.lessons.map(readLesson) };
}
