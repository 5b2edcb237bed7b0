/** Undoes the faults of a drill that could not do it itself. A step may be stale, so each first looks at what is there. */
import { isDeepStrictEqual } from "node:util";
import { ifFound, nameOf, resource, resources } from "@coracle/kube";
import type { NetworkPolicy } from "kubernetes-types/networking/v1.js";
import type { DrillContext } from "../context.ts";
import { DrillError, isDrillError } from "../errors.ts";
import type { UndoStep } from "../undo-step.ts";
import { until } from "../wait.ts";
import { findWorkload } from "../workloads.ts";
import { removeFault } from "./fault-objects.ts";

type UndoContext = Pick<DrillContext, "kube" | "exec">;
type Step<Kind> = Extract<UndoStep, { kind: Kind }>;

const policies = resource<NetworkPolicy>("networking.k8s.io/v1", "networkpolicies");

/** Can be repeated. `exec` must run in the step's namespace. */
export function undoFault(context: UndoContext, step: UndoStep): Promise<void> {
  switch (step.kind) {
    case "fault":
      return removeFault(context.kube, step.name);
    case "isolation":
      return reconnect(context, step);
    case "pause":
      return resume(context, step);
    case "replicas":
      return scaleBack(context, step);
  }
}

async function reconnect({ kube }: UndoContext, { namespace, name, pods }: Step<"isolation">): Promise<void> {
  const { items } = await kube.list(policies, { namespace });
  const [isolated] = items.find((policy) => nameOf(policy) === name)?.spec?.podSelector?.matchExpressions ?? [];
  if (!isDeepStrictEqual(isolated?.values, pods)) return;
  for (const policy of items) {
    const expressions = policy.spec?.podSelector?.matchExpressions ?? [];
    if (!isDeepStrictEqual(expressions.at(-1), { ...isolated, operator: "NotIn" })) continue;
    const matchExpressions = expressions.length > 1 ? expressions.slice(0, -1) : null;
    await kube.patch(policies, nameOf(policy), { spec: { podSelector: { matchExpressions } } }, { namespace });
  }
  await kube.delete(policies, name, { namespace }).catch(ifFound);
}

async function resume({ kube, exec }: UndoContext, step: Step<"pause">): Promise<void> {
  const pod = await kube.get(resources.pods, step.name, { namespace: step.namespace }).catch(ifFound);
  if (pod?.metadata?.uid !== step.uid) return;
  const { code, output } = await exec(step.name, step.container, step.command);
  // ESRCH: a liveness probe has ended the frozen process.
  if (code !== 0 && !output.includes("ESRCH"))
    throw new DrillError("impossible", `SIGCONT can't be sent (${output.trim()}). Delete the pod`);
}

async function scaleBack({ kube }: UndoContext, step: Step<"replicas">): Promise<void> {
  const waitFor = (what: string, condition: () => boolean | Promise<boolean>) => until(what, async () => condition());
  const found = await findWorkload({ kube, namespace: step.namespace, waitFor }, step.name).catch((error: unknown) => {
    if (!isDrillError(error, "impossible")) throw error;
  });
  if (found && found.uid === step.uid && step.during.includes(found.replicas)) await found.scaleTo(step.replicas);
}
