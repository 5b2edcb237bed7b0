/** Building blocks for fault scenarios: faults that last until they are healed, and waits for members to recover. */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { ScenarioContext } from "../context.ts";
import { DrillError, isDrillError } from "../errors.ts";
import { pauseProgram } from "../faults/signals.ts";
import { unreachable } from "../wait.ts";
import { findWorkload, prepareScaling } from "../workloads.ts";
import { targetOf } from "./pods.ts";
import type { ScenarioVerdict } from "./types.ts";

/** Combines what several checks have found. */
export function mergeVerdicts(...parts: readonly (Partial<ScenarioVerdict> | undefined)[]): ScenarioVerdict {
  const unchecked = parts.flatMap((part) => part?.unchecked ?? []);
  return {
    facts: Object.assign({}, ...parts.map((part) => part?.facts)),
    broken: parts.flatMap((part) => part?.broken ?? []),
    ...(unchecked.length > 0 && { unchecked }),
  };
}

/** Ends a fault. */
export type Heal = () => Promise<void>;

/** Sends SIGSTOP to the pod's server. Rejects with `impossible` where the signal can't be sent. */
export const pausePod = (context: ScenarioContext, pod: Pod): Promise<Heal> =>
  pauseProgram(context, targetOf(pod), context.holdMs);

/** Scales a StatefulSet or Deployment to zero. Healing waits until it is back. */
export async function stopWorkload(context: ScenarioContext, name: string): Promise<Heal> {
  const workload = await findWorkload(context, name);
  const scaleBack = prepareScaling(context, name, workload, [0]);
  await workload.scaleTo(0);
  context.log(`${name} is gone`);
  return async () => {
    await scaleBack();
    await workload.rolledOut(`${name} to be back`);
  };
}

/** Restarts the pods of StatefulSets or Deployments, one workload after the other. */
export async function restartWorkloads(context: ScenarioContext, names: readonly string[]): Promise<undefined> {
  for (const name of names) {
    const { restart, rolledOut } = await findWorkload(context, name);
    await restart();
    await rolledOut(`${name} to be restarted`);
    context.log(`${name} restarted`);
  }
}

/** Keeps a fault in force for the hold time, and then heals it. The chain must grow meanwhile. */
export async function blocksDuring(
  context: ScenarioContext,
  chain: { readonly height: number },
  heal: Heal,
): Promise<ScenarioVerdict> {
  const before = chain.height;
  try {
    context.log(`lasts for ${context.holdMs / 1000} s`);
    await context.pause(context.holdMs);
    const blocks = chain.height - before;
    return {
      facts: { "blocks meanwhile": blocks },
      broken: blocks === 0 ? [`no block came for ${context.holdMs / 1000} s`] : [],
    };
  } finally {
    await heal();
  }
}

/**
 * Polls `missing`, which describes what has not recovered yet, until it returns undefined. Resolves with the elapsed
 * milliseconds. On a timeout, the error includes the last description.
 */
export async function measureRecovery(
  context: ScenarioContext,
  what: string,
  missing: () => Promise<string | undefined>,
): Promise<number> {
  const startedAt = performance.now();
  let lastReason: string | undefined;
  try {
    await context.waitFor(what, async () => {
      lastReason = await missing();
      return lastReason === undefined;
    });
  } catch (error) {
    if (!isDrillError(error, "not-settled")) throw error;
    throw new DrillError("not-settled", `${error.message} In the end, ${lastReason}.`, { cause: error });
  }
  return Math.round(performance.now() - startedAt);
}

/** A member that is asked by JSON-RPC. */
export interface RpcMember {
  readonly name: string;
  /** Rejects if there is no answer. Resolves with undefined if the call was refused. */
  call<T>(method: string, ...params: readonly unknown[]): Promise<T | undefined>;
}

/** Turns a missing answer into `unreachable`, on which `waitFor` retries. */
const answerOf = <T>({ name, call }: RpcMember, method: string, params: readonly unknown[]) =>
  call<T>(method, ...params).catch((error: unknown) => Promise.reject(unreachable(name, error)));

/** Says which member of an EVM chain is below `height`, if any. Rejects with `unreachable` if one is silent. */
export async function findLaggingMember(members: readonly RpcMember[], height: number): Promise<string | undefined> {
  const heights = await Promise.all(members.map((member) => answerOf<string>(member, "eth_blockNumber", [])));
  const lagging = members.find((_, n) => Number(heights[n] ?? 0) < height);
  return lagging && `${lagging.name} has not reached block ${height}`;
}

/** Wraps a member so that calls are retried until it answers: a timeout must not count as a wrong answer. */
export const withRetries = (context: ScenarioContext, member: RpcMember) => ({
  name: member.name,
  async ask<T>(method: string, ...params: readonly unknown[]): Promise<T | undefined> {
    let answer: T | undefined;
    await context.waitFor(`an answer of ${member.name}`, async () => {
      answer = await answerOf<T>(member, method, params);
      return true;
    });
    return answer;
  },
});
