/** All of the guard's decisions. It remembers only recent scale-downs, and since when the shards are unchanged. */
import { type Action, isWrite } from "./actions.ts";
import { planDisown } from "./field-owners.ts";
import type { MemberSet, Observation } from "./members.ts";
import { planOrdered, planReplicas, planValidators } from "./rollout.ts";
import { planScaleBack, SCALE_DOWN_WATCH_MS, type ScaleDown } from "./scale-down.ts";
import { guardedSets, type Scope } from "./scope.ts";
import { planShard, type ShardState } from "./shards.ts";

export class Planner {
  readonly #scope: Scope;
  readonly #scaleDowns = new Map<string, ScaleDown>();
  #lastSeen: readonly MemberSet[] = [];
  #shards: ShardState | undefined;
  #shardsSinceMs = 0;

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  noteShards(state: ShardState | undefined, nowMs: number): void {
    if (JSON.stringify(state) !== JSON.stringify(this.#shards)) this.#shardsSinceMs = nowMs;
    this.#shards = state;
  }

  /** Takes observations in their order. */
  noteScaleDowns(observation: Observation): void {
    const { nowMs } = observation;
    const { replicated } = guardedSets(this.#scope, observation);
    for (const { name, members } of replicated) {
      const before = this.#lastSeen.find((set) => set.name === name);
      if (!before || members.length > before.members.length) this.#scaleDowns.delete(name);
      else if (members.length < before.members.length) this.#scaleDowns.set(name, { before, atMs: nowMs });
    }
    for (const [name, { atMs }] of this.#scaleDowns)
      if (nowMs - atMs > SCALE_DOWN_WATCH_MS) this.#scaleDowns.delete(name);
    this.#lastSeen = replicated;
  }

  plan(observation: Observation): Action[] {
    const { nowMs } = observation;
    const { replicated, validators, ordered } = guardedSets(this.#scope, observation);
    const first = replicated.find(({ name }) => name === this.#scope.statefulsets[0]);
    return [
      ...replicated.flatMap((set) => this.#planSet(set, first, nowMs)),
      ...planValidators(validators, nowMs),
      ...planOrdered(ordered, nowMs),
    ];
  }

  #planSet(set: MemberSet, first: MemberSet | undefined, nowMs: number): Action[] {
    const scaleDown = this.#scaleDowns.get(set.name);
    const actions = [
      ...(scaleDown ? planScaleBack(set, scaleDown, this.#shards, nowMs) : []),
      ...planReplicas(set, nowMs),
      ...(first && this.#shards ? planShard(first, set, this.#shards, nowMs - this.#shardsSinceMs) : []),
      ...planDisown(set),
    ];
    // Only one write, since it changes the version that the others were decided by.
    const write = actions.find(isWrite);
    return actions.filter((action) => action === write || !isWrite(action));
  }
}
