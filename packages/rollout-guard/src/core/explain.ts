/** Says why a rollout is held, for Events and for `coracle status`. */
import { HELD_MIN_READY_SECONDS, HELD_PARTITION } from "@coracle/kube";
import { partitionOf } from "./hold.ts";
import {
  isHealthy,
  type Member,
  type MemberSet,
  memberSetOf,
  namesOf,
  type Observation,
  outdatedIn,
} from "./members.ts";

/** A sentence for each held rollout among one installation's objects, with its cause. It needs no guard to run. */
export function describeHolds(observation: Observation): string[] {
  const sets = observation.sets.map((object) => memberSetOf(object, observation));
  const replicated = sets.filter((set) => partitionOf(set) === HELD_PARTITION);
  const validators = sets.filter(({ object }) => object.spec?.minReadySeconds === HELD_MIN_READY_SECONDS);
  return [...replicated.map((set) => [set]), validators].filter((group) => outdatedIn(group).length > 0).map(whyHeld);
}

/** `sets` make up one quorum. */
export function whyHeld(sets: readonly MemberSet[]): string {
  const down = sets.flatMap(({ members }) => members).filter((member) => !isHealthy(member));
  const causes = [
    ...[...new Set(down.map(awaitedOf))].map(
      (awaited) => `${namesOf(down.filter((member) => awaitedOf(member) === awaited))} ${awaited}`,
    ),
    ...sets.filter(({ members }) => members.length === 0).map(({ name }) => `${name} to be scaled up`),
  ];
  const outdated = namesOf(outdatedIn(sets).map(({ pod }) => pod));
  return `The rollout waits for ${causes.join(", and for ") || "its guard"}. It has yet to replace ${outdated}.`;
}

const awaitedOf = ({ health, suspectedBy }: Member): string =>
  health === "suspect" ? `to pass the probe of ${suspectedBy.join(" and ")}` : "to be ready";
