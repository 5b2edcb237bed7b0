/** The RuntimeClass admission plug-in: a pod gets the overhead of its class, and runs where the class says. */
import { lookup } from "@coracle/base";
import { items } from "../../defaulting.ts";
import { jsonEqual } from "../../json.ts";
import { forbiddenObject } from "../../resources/errors.ts";
import type { WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";

const reject = ({ metadata }: ApiObject, why: string) =>
  forbiddenObject({ group: "", plural: "pods" }, metadata?.name ?? "", `pod rejected: ${why}`);

export function admitRuntimeClass(pod: ApiObject, context: WriteContext): void {
  const { spec } = pod;
  const name: string | undefined = spec.runtimeClassName;
  const found = name ? context.latest("runtimeclasses.node.k8s.io", "", name) : undefined;
  if (name && !found) throw reject(pod, `RuntimeClass ${JSON.stringify(name)} not found`);
  const overhead = found?.overhead?.podFixed;
  if (spec.overhead && !jsonEqual(spec.overhead, overhead))
    throw reject(pod, "Pod's Overhead doesn't match RuntimeClass's defined Overhead");
  if (overhead) spec.overhead = { ...overhead };
  applyScheduling(pod, found?.scheduling ?? {});
}

function applyScheduling(pod: ApiObject, { nodeSelector = {}, tolerations }: ApiObject): void {
  const { spec } = pod;
  for (const [label, value] of Object.entries(nodeSelector)) {
    const own = lookup(spec.nodeSelector, label);
    if (own !== undefined && own !== value)
      throw reject(
        pod,
        `conflict: runtimeClass.scheduling.nodeSelector[${label}] = ${value}; pod.spec.nodeSelector[${label}] = ${own}`,
      );
    spec.nodeSelector = { ...spec.nodeSelector, [label]: value };
  }
  const added = items(tolerations).filter((each) => !items(spec.tolerations).some((own) => jsonEqual(own, each)));
  if (added.length > 0) spec.tolerations = [...items(spec.tolerations), ...added];
}
