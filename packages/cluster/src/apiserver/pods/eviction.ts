/**
 * Eviction: a deletion that first checks the pod's disruption budget
 * (https://kubernetes.io/docs/concepts/scheduling-eviction/api-eviction/).
 */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Eviction, PodDisruptionBudget } from "kubernetes-types/policy/v1.js";
import { markDisrupted } from "../../controllers/harness/disruption.ts";
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { StatusError } from "../../machinery/errors.ts";
import { hasCondition } from "../../machinery/kinds/pod/summary.ts";
import { matchesSelector, selectorOf } from "../../machinery/selectors.ts";
import { timestamp } from "../../machinery/time.ts";
import type { Clock, DeleteOptions, Registry, Stored } from "../../machinery/types.ts";
import { checkPreconditions } from "../../machinery/write/deletion.ts";
import { type ResourceHandler, requireObject } from "../handler.ts";
import { parseBody, readBody } from "../http/body.ts";
import { refuseTable } from "../http/negotiate.ts";
import { deleteOptions } from "../http/options.ts";
import { sendJson } from "../http/respond.ts";

const BUDGETS = "poddisruptionbudgets.policy";
const MAX_DISRUPTED_PODS = 2000;
const EVICTION_MESSAGE = "Eviction API: evicting";

export const serveEviction: ResourceHandler = async (context, call, resource) => {
  const { request, response, info } = call;
  refuseTable(request.headers.accept);
  const body = (await parseBody(
    await readBody(request),
    request.headers["content-type"],
    "Eviction",
  )) as Eviction | null;
  if (body?.metadata?.name && body.metadata.name !== info.name) throw nameDiffers();
  const pod = requireObject(context, call, resource) as Stored<Pod>;
  const options = deleteOptions(info.query, body?.deleteOptions);
  if (!isExemptFromBudgets(pod)) await checkAndDecrementBudget(context, pod, options.dryRun === true);
  const deletionOptions = options.dryRun ? options : await markEvicted(context, pod, resource, options);
  await context.registry.remove(resource, info.namespace, info.name, { ...deletionOptions, user: call.user });
  sendJson(response, 201, { kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", code: 201 });
};

/** Marks the pod as disrupted. Returns `options`, with a resourceVersion precondition moved past that write. */
async function markEvicted(
  context: EvictionContext,
  pod: Stored<Pod>,
  resource: ResourceDescriptor,
  options: DeleteOptions,
): Promise<DeleteOptions> {
  const check = (present: Stored<Pod>) => checkPreconditions(resource, present, options);
  const marked = await markDisrupted(context, pod, "EvictionByEvictionAPI", EVICTION_MESSAGE, "kube-apiserver", check);
  const { preconditions } = options;
  if (preconditions?.resourceVersion === undefined || marked === undefined) return options;
  return { ...options, preconditions: { ...preconditions, resourceVersion: marked.metadata.resourceVersion } };
}

/** Budgets don't protect pods that are pending, have ended, or are being deleted. */
const isExemptFromBudgets = ({ metadata, status }: Pod): boolean =>
  metadata?.deletionTimestamp !== undefined || ["Succeeded", "Failed", "Pending"].includes(status?.phase ?? "");

interface EvictionContext {
  readonly registry: Registry;
  readonly clock: Clock;
}

async function checkAndDecrementBudget(
  { registry, clock }: EvictionContext,
  pod: Stored<Pod>,
  isDryRun: boolean,
): Promise<void> {
  const namespace = pod.metadata.namespace ?? "";
  const matching = registry
    .list(BUDGETS, { namespace })
    .filter(({ spec }) => matchesSelector(selectorOf(spec?.selector), pod.metadata.labels));
  const [budget, ...others] = matching;
  if (budget === undefined) return;
  if (others.length > 0) throw severalBudgets();
  if (canIgnoreBudget(budget, pod)) return;
  const spend = (draft: PodDisruptionBudget) => consumeDisruption(draft, pod.metadata.name, clock.now());
  await registry.modify(BUDGETS, namespace, budget.metadata.name, spend, { subresource: "status", dryRun: isDryRun });
}

/** Whether the budget can be ignored. Evicting a pod that is not ready does no harm to a healthy application. */
function canIgnoreBudget({ spec, status }: PodDisruptionBudget, pod: Pod): boolean {
  if (hasCondition(pod, "Ready")) return false;
  if (spec?.unhealthyPodEvictionPolicy === "AlwaysAllow") return true;
  return (status?.desiredHealthy ?? 0) > 0 && (status?.currentHealthy ?? 0) >= (status?.desiredHealthy ?? 0);
}

/** Uses one of the disruptions that the budget allows. Throws TooManyRequests if none is left. */
export function consumeDisruption(budget: PodDisruptionBudget, podName: string, now: number): void {
  const { metadata, status } = budget;
  const name = metadata?.name ?? "";
  if ((status?.observedGeneration ?? 0) < (metadata?.generation ?? 0)) {
    throw budgetViolation(`The disruption budget ${name} is still being processed by the server.`, 10);
  }
  if (status === undefined || status.disruptionsAllowed <= 0) {
    const { desiredHealthy = 0, currentHealthy = 0 } = status ?? {};
    throw budgetViolation(
      `The disruption budget ${name} needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`,
    );
  }
  if (Object.keys(status.disruptedPods ?? {}).length > MAX_DISRUPTED_PODS)
    throw budgetViolation("DisruptedPods map too big - too many evictions not confirmed by PDB controller");
  status.disruptionsAllowed -= 1;
  status.disruptedPods = { ...status.disruptedPods, [podName]: timestamp(now) };
}

const budgetViolation = (message: string, retryAfterSeconds?: number) =>
  new StatusError("TooManyRequests", "Cannot evict pod as it would violate the pod's disruption budget.", {
    causes: [{ reason: "DisruptionBudget", message }],
    ...(retryAfterSeconds !== undefined && { retryAfterSeconds }),
  });

const severalBudgets = () =>
  new StatusError(
    "InternalError",
    "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.",
  );

const nameDiffers = () => new StatusError("BadRequest", "name in URL does not match name in Eviction object");
