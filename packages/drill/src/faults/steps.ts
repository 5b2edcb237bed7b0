/** The steps of which the embedded cluster's faults with several parts are made. */
import { setTimeout as delay } from "node:timers/promises";
import { nameOf, resources } from "@coracle/kube";
import { copiesOf } from "@coracle/kube/members";
import type { Pod } from "kubernetes-types/core/v1.js";
import { DrillError, isDrillError } from "../errors.ts";
import { deleteClaims } from "../workloads.ts";
import { injectFault, strike } from "./fault-objects.ts";
import { hasRestarted } from "./signals.ts";
import type { FaultInput } from "./types.ts";

export type Heal = () => Promise<void>;

export const inject = ({ context, holdMs, timeoutMs }: FaultInput, kind: string, pods: readonly Pod[], settings = {}) =>
  injectFault(
    context,
    kind,
    { kind, namespace: context.namespace, pods: pods.map(nameOf), ...settings },
    holdMs + timeoutMs,
  );

export const sleep = ({ pause = delay }: FaultInput, forMs: number): Promise<void> => pause(forMs);

/** Resolves with whether the condition has come true within that time. */
export async function awaitBriefly(input: FaultInput, what: string, condition: () => boolean, limitMs: number) {
  const endsAt = performance.now() + Math.min(limitMs, input.timeoutMs / 2);
  await input.wait(() => (condition() || performance.now() > endsAt ? undefined : what));
  return condition();
}

/** For `catch`: takes another way if the cluster refuses a step for these pods. */
export const otherwise =
  (step: () => Promise<Heal> = async () => async () => {}) =>
  (error: unknown): Promise<Heal> => {
    if (!isDrillError(error, "impossible")) throw error;
    return step();
  };

/** Runs `work`, and heals only if it fails. */
export async function healOnError<T>(heal: Heal, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    await heal();
    throw error;
  }
}

export const followersOf = ({ pod, pods }: FaultInput): Pod[] => copiesOf(pod, pods());

/** Many elections prefer the first or the last name, so repetitions take turns. */
export function chooseFollower(input: FaultInput): Pod {
  const follower = followersOf(input).at((input.repetition ?? 0) % 2 === 0 ? 0 : -1);
  if (!follower) throw new DrillError("impossible", "there is no follower");
  return follower;
}

/** Kills the pods at once, and resolves when they have started again, without the kubelet's back-off. */
export async function rebootPods(input: FaultInput, killed: readonly Pod[]): Promise<void> {
  const { context } = input;
  const spec = { kind: "kill", namespace: context.namespace, pods: killed.map(nameOf), reboot: true };
  const deleteFault = await injectFault(context, "reboot", spec, undefined);
  await deleteFault();
  await awaitRestart(input, killed);
}

export function awaitRestart({ plugin, pods, waitFor }: FaultInput, killed: readonly Pod[]): Promise<void> {
  const isBack = (pod: Pod): boolean =>
    hasRestarted(
      { pod, container: plugin.container },
      pods().find((each) => nameOf(each) === nameOf(pod)),
    );
  return waitFor("the pods to start again", () => killed.every(isBack));
}

/** Records the pods' writes for `afterMs` and during `beforeStrike`. Then kills them, and drops what is not synced. */
export async function cutPower(
  input: FaultInput,
  pods: readonly Pod[],
  afterMs: number,
  beforeStrike: () => Promise<void>,
): Promise<void> {
  const { context, log, timeoutMs, random = Math.random } = input;
  const steps = { pause: (forMs: number) => sleep(input, forMs), markStart: () => input.markStart?.(), beforeStrike };
  const spec = { kind: "power-loss", pods: pods.map(nameOf), afterMs, seed: Math.floor(random() * 2 ** 32) };
  await strike({ ...context, ...steps, log, timeoutMs }, spec);
}

/** Resolves once a new pod has new claims. The caller must know that other members have the data. */
export async function deleteDisk(input: FaultInput, pod: Pod): Promise<void> {
  const { context, waitFor } = input;
  const { renewed } = await deleteClaims({ ...context, waitFor }, pod);
  await context.kube.delete(resources.pods, nameOf(pod), { namespace: context.namespace, gracePeriodSeconds: 1 });
  await renewed();
  await awaitRestart(input, [pod]);
}
