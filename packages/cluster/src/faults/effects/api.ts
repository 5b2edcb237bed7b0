/** Faults of the API server, limited to chosen clients. Each is a rule that resolves with whether a call goes on. */

import { serviceAccountUsername } from "../../apiserver/auth/user.ts";
import type { ApiCall } from "../../apiserver/context.ts";
import { StatusError, type StatusReason } from "../../machinery/errors.ts";
import type { errorCodes } from "../../machinery/fault-spec/common-parameters.ts";
import type { Registry } from "../../machinery/types.ts";
import { type ApiFaultRule, clientDisconnected, dropConnection, loseAnswer } from "../api-faults.ts";
import { namespaceOf, type PodTarget, podsOf, targetsPods } from "../targets.ts";
import { createTrigger, type TriggerLimits } from "../trigger.ts";
import type { ActiveFault, FaultEnvironment, FaultRef } from "../types.ts";

export interface ClientTarget extends PodTarget, TriggerLimits {
  readonly user?: string | undefined;
  readonly serviceAccount?: string | undefined;
  readonly userAgent?: string | undefined;
  readonly verbs?: readonly string[] | undefined;
  readonly resources?: readonly string[] | undefined;
}

export function hang(target: ClientTarget, environment: FaultEnvironment): ActiveFault {
  const cleared = new AbortController();
  const whenCleared = new Promise<void>((resolve) => cleared.signal.addEventListener("abort", () => resolve()));
  const injected = addRule(target, environment, async ({ response }) => {
    await Promise.race([clientDisconnected(response), whenCleared]);
    dropConnection(response);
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
  environment: FaultEnvironment,
  { name }: FaultRef,
): ActiveFault {
  return addRule(target, environment, async ({ info }) => {
    const details = { name: info.name, ...(info.group && { group: info.group }), kind: info.resource };
    throw new StatusError(reasons[target.code] ?? "InternalError", `injected by the fault ${name}`, details);
  });
}

export const loseAnswers = (target: ClientTarget, environment: FaultEnvironment): ActiveFault =>
  addRule(target, environment, async ({ response }) => {
    loseAnswer(response);
    return true;
  });

export function delayCalls(
  target: ClientTarget & { readonly delayMs: number },
  environment: FaultEnvironment,
): ActiveFault {
  return addRule(target, environment, async ({ response }) => {
    await Promise.race([sleep(environment, target.delayMs), clientDisconnected(response)]);
    return !response.destroyed;
  });
}

const DEFAULT_WATCH_MS = 1000;

export function dropWatches(
  target: ClientTarget & { readonly afterMs?: number | undefined },
  environment: FaultEnvironment,
): ActiveFault {
  const { afterMs = DEFAULT_WATCH_MS } = target;
  const isWatch = ({ info }: ApiCall): boolean => info.verb === "watch";
  const injected = addRule(
    target,
    environment,
    async ({ response }) => {
      const cancel = environment.clock.after(afterMs, () => dropConnection(response));
      void clientDisconnected(response).then(cancel);
      return true;
    },
    isWatch,
  );
  environment.api.cutWatches(clientFilter(target, environment.registry));
  return injected;
}

const sleep = ({ clock }: FaultEnvironment, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.after(ms, resolve));

function addRule(
  target: ClientTarget,
  { api, registry }: FaultEnvironment,
  apply: ApiFaultRule["apply"],
  extraCondition: ApiFaultRule["matches"] = () => true,
): ActiveFault & { undo(): void } {
  const isClient = clientFilter(target, registry);
  const shouldTrigger = createTrigger(target);
  const undo = api.add({ matches: (call) => isClient(call) && extraCondition(call) && shouldTrigger(), apply });
  return { affected: [], undo };
}

/** Tests whether a call matches the target. All given parameters must match. */
export function clientFilter(target: ClientTarget, registry: Pick<Registry, "list">): (call: ApiCall) => boolean {
  const { user, userAgent, verbs, resources } = target;
  const named = accountNameOf(target);
  const account = named && serviceAccountUsername(named.namespace, named.name);
  return ({ info, user: { username, extra }, request }) =>
    (user === undefined || username === user) &&
    (account === undefined || username === account) &&
    (userAgent === undefined || (request.headers["user-agent"] ?? "").startsWith(userAgent)) &&
    (verbs === undefined || verbs.includes(info.verb)) &&
    (resources === undefined || resources.includes(info.resource)) &&
    (!targetsPods(target) ||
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
