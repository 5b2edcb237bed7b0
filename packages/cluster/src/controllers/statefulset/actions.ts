/** Carries out the actions that `plan.ts` chose for a StatefulSet, and records the same events as Kubernetes. */
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import type { ControllerContext } from "../harness/controller.ts";
import { type Revision, templateOf } from "../revisions/revisions.ts";
import { createClaims } from "./claims.ts";
import { newPod, POD_INDEX_LABEL, POD_NAME_LABEL, podNameOf } from "./identity.ts";
import type { Action } from "./plan.ts";

const NAME = "statefulset-controller";

/** The set, and the templates of the revisions that its pods can have. */
export interface SetWithHistory {
  readonly set: Stored<StatefulSet>;
  readonly revisions: readonly Revision[];
}

type ActionOf<Verb extends Action["do"]> = Extract<Action, { do: Verb }>;
type ActionHandler<A> = (context: ControllerContext, view: SetWithHistory, action: A) => Promise<void>;

const actionHandlers: { readonly [Verb in Action["do"]]: ActionHandler<ActionOf<Verb>> } = {
  create: createPod,
  delete: deletePod,
  "restore-claims": (context, { set }, { ordinal }) => createClaims(context, set, ordinal),
  "restore-labels": restoreLabels,
};

export const performAction: ActionHandler<Action> = (context, view, action) =>
  (actionHandlers[action.do] as ActionHandler<Action>)(context, view, action);

async function restoreLabels(
  { registry }: ControllerContext,
  _: SetWithHistory,
  { pod, ordinal }: ActionOf<"restore-labels">,
) {
  const { namespace = "", name: podName } = pod.metadata;
  await registry.modify("pods", namespace, podName, ({ metadata }) => {
    metadata!.labels = { ...metadata?.labels, [POD_NAME_LABEL]: podName, [POD_INDEX_LABEL]: String(ordinal) };
  });
}

async function createPod(context: ControllerContext, view: SetWithHistory, { ordinal, revision }: ActionOf<"create">) {
  const { registry, record } = context;
  const { set, revisions } = view;
  await createClaims(context, set, ordinal);
  const matching = revisions.find(({ metadata }) => metadata.name === revision);
  const template = matching ? templateOf(matching) : set.spec!.template;
  const message = `Create Pod ${podNameOf(set, ordinal)} in StatefulSet ${set.metadata.name}`;
  try {
    await registry.create("pods", newPod(set, template, ordinal, revision));
    record(set, "Normal", "SuccessfulCreate", `${message} successful`, NAME);
  } catch (error) {
    record(set, "Warning", "FailedCreate", `${message} failed error: ${(error as Error).message}`, NAME);
    throw error;
  }
}

async function deletePod(context: ControllerContext, { set }: SetWithHistory, { pod, why }: ActionOf<"delete">) {
  const { registry, record } = context;
  if (why === "ended") reportEnded(context, set, pod);
  const { namespace = "", name: podName, uid } = pod.metadata;
  await registry.delete("pods", namespace, podName, { preconditions: { uid } });
  record(
    set,
    "Normal",
    "SuccessfulDelete",
    `Delete Pod ${podName} in StatefulSet ${set.metadata.name} successful`,
    NAME,
  );
}

function reportEnded({ record }: ControllerContext, set: Stored<StatefulSet>, pod: Stored<Pod>) {
  const { namespace, name: setName } = set.metadata;
  const message = (state: string) =>
    `StatefulSet ${namespace}/${setName} is recreating ${state} Pod ${pod.metadata.name}`;
  if (pod.status?.phase === "Failed") record(set, "Warning", "RecreatingFailedPod", message("failed"), NAME);
  else record(set, "Normal", "RecreatingTerminatedPod", message("terminated"), NAME);
}
