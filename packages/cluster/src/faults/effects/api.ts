/** Faults of the API server. Each can be limited to the calls of some clients. */

import { serviceAccountUsername } from "../../apiserver/auth/user.ts";
import type { Call } from "../../apiserver/context.ts";
import { StatusError, type StatusReason } from "../../machinery/errors.ts";
import type { errorCodes } from "../../machinery/fault-spec/common-parameters.ts";
import type { Registry } from "../../machinery/types.ts";
import { type ApiRule, cut, gone, loseAnswer } from "../api-faults.ts";
import { type Budget, striker } from "../budget.ts";
import { isAimedAtPods, namespaceOf, type PodTarget, podsOf } from "../targets.ts";
import type { FaultWorld, Injected, Named } from "../types.ts";

export interface ClientTarget extends PodTarget, Budget {
  readonly user?: string | undefined;
  readonly serviceAccount?: string | undefined;
  readonly userAgent?: string | undefined;
  readonly verbs?: readonly string[] | undefined;
  readonly resources?: readonly string[] | undefined;
}

export function hang(target: ClientTarget, world: FaultWorld): Injected {
  const cleared = new AbortController();
  const over = new Promise<void>((resolve) => cleared.signal.addEventListener("abort", () => resolve()));
  const injected = meet(target, world, async ({ response }) => {
    await Promise.race([gone(response), over]);
    cut(response);
    return false;
  });
  return {
    ...injected,
    undo: () => {
      injected.undo();
      cleared.abort();
    },
  };
}

const reasons: Readonly<Record<number, StatusReason>> = {
  409: "Conflict",
  410: "Expired",
  429: "TooManyRequests",
  500: "InternalError",
  503: "ServiceUnavailable",
  504: "Timeout",
};

export function refuse(
  target: ClientTarget & { readonly code: (typeof errorCodes)[number] },
  world: FaultWorld,
  { name }: Named,
): Injected {
  return meet(target, world, async ({ info }) => {
    const details = { name: info.name, ...(info.group && { group: info.group }), kind: info.resource };
    throw new StatusError(reasons[target.code] ?? "InternalError", `injected by the fault ${name}`, details);
  });
}

export const loseAnswers = (target: ClientTarget, world: FaultWorld): Injected =>
  meet(target, world, async ({ response }) => {
    loseAnswer(response);
    return true;
  });

export function delayCalls(target: ClientTarget & { readonly delayMs: number }, world: FaultWorld): Injected {
  return meet(target, world, async ({ response }) => {
    await Promise.race([after(world, target.delayMs), gone(response)]);
    return !response.destroyed;
  });
}

const DEFAULT_WATCH_MS = 1000;

export function dropWatches(
  target: ClientTarget & { readonly afterMs?: number | undefined },
  world: FaultWorld,
): Injected {
  const { afterMs = DEFAULT_WATCH_MS } = target;
  const isWatch = ({ info }: Call): boolean => info.verb === "watch";
  const injected = meet(
    target,
    world,
    async ({ response }) => {
      const cancel = world.clock.after(afterMs, () => cut(response));
      void gone(response).then(cancel);
      return true;
    },
    isWatch,
  );
  world.api.cutWatches(clientFilter(target, world.registry));
  return injected;
}

const after = ({ clock }: FaultWorld, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.after(ms, resolve));

function meet(
  target: ClientTarget,
  { api, registry }: FaultWorld,
  strike: ApiRule["strike"],
  also: ApiRule["meets"] = () => true,
): Injected & { undo(): void } {
  const isClient = clientFilter(target, registry);
  const strikes = striker(target);
  const undo = api.add({ meets: (call) => isClient(call) && also(call) && strikes(), strike });
  return { affected: [], undo };
}

/** Tests whether a call matches the target. All given parameters must match. */
export function clientFilter(target: ClientTarget, registry: Pick<Registry, "list">): (call: Call) => boolean {
  const { user, userAgent, verbs, resources } = target;
  const named = accountNameOf(target);
  const account = named && serviceAccountUsername(named.namespace, named.name);
  return ({ info, user: { username, extra }, request }) =>
    (user === undefined || username === user) &&
    (account === undefined || username === account) &&
    (userAgent === undefined || (request.headers["user-agent"] ?? "").startsWith(userAgent)) &&
    (verbs === undefined || verbs.includes(info.verb)) &&
    (resources === undefined || resources.includes(info.resource)) &&
    (!isAimedAtPods(target) ||
      isFromPod(target, registry, extra?.["authentication.kubernetes.io/pod-uid"]?.[0], request.socket.remoteAddress));
}

export function accountNameOf(target: ClientTarget): { readonly namespace: string; readonly name: string } | undefined {
  if (target.serviceAccount === undefined) return undefined;
  const [first = "", second] = target.serviceAccount.split("/");
  return second === undefined ? { namespace: namespaceOf(target), name: first } : { namespace: first, name: second };
}

/** A pod is recognized by its token. If it uses another identity, it is recognized by its address. */
const isFromPod = (
  target: PodTarget,
  registry: Pick<Registry, "list">,
  uid: string | undefined,
  address: string | undefined,
): boolean =>
  podsOf(registry, target).some(({ metadata, status }) =>
    uid === undefined ? status?.podIP === address : metadata.uid === uid,
  );
