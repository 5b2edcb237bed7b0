/** Admission of pods, in the order of kube-apiserver's default plug-ins. */
import { items } from "../../defaulting.ts";
import { admitPodSecurity } from "../../pod-spec/security.ts";
import type { WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { applyLimitDefaults } from "../limit-range/bounds.ts";
import { preservePriority, resolvePriority } from "./priority.ts";
import { admitRuntimeClass } from "./runtime-class.ts";
import { admitServiceAccount } from "./service-account.ts";

export function admitPod(pod: ApiObject, context: WriteContext, old?: ApiObject): void {
  // Also for updates: a manifest that is applied again lacks the tolerations that admission added.
  tolerateLostNodes(pod.spec);
  if (old) {
    preservePriority(pod, old);
    admitPodSecurity(pod, context, old);
    return;
  }
  admitServiceAccount(pod, context);
  for (const range of context.listLatest("limitranges", pod.metadata?.namespace ?? "")) applyLimitDefaults(pod, range);
  resolvePriority(pod, context);
  admitRuntimeClass(pod, context);
  admitPodSecurity(pod, context);
}

export const lostNodeTaints = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"];
const TOLERATION_SECONDS = 300;

/** Unless the pod says otherwise, it stays on a lost node for five minutes. */
function tolerateLostNodes(spec: ApiObject): void {
  const present = items(spec.tolerations);
  const tolerates = (key: string) =>
    present.some(
      (toleration) =>
        (!toleration.key || toleration.key === key) && (!toleration.effect || toleration.effect === "NoExecute"),
    );
  const added = lostNodeTaints
    .filter((key) => !tolerates(key))
    .map((key) => ({ key, operator: "Exists", effect: "NoExecute", tolerationSeconds: TOLERATION_SECONDS }));
  if (added.length > 0) spec.tolerations = [...present, ...added];
}
