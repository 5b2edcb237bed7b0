/** What the guard watches over. */
import { setting } from "../config/settings.ts";
import { PodError } from "../errors.ts";

export const SETTINGS = {
  labelSelector: setting.string({ help: "selects the members' pods and their StatefulSets", required: true }),
  statefulsets: setting.list({ help: "StatefulSets whose pods replicate each other", default: [] }),
  validators: setting.string({ help: "NAME, if each member has a StatefulSet NAME-0, NAME-1 and so on" }),
  orderedStatefulset: setting.string({ help: "one with OrderedReady and no quorum: only its stuck pods are replaced" }),
  shardsLease: setting.string({ help: "the Lease of shard 0, if the first StatefulSet can have shards" }),
  shardsConfigMap: setting.string({ help: "the ConfigMap with their settings" }),
  volumeSizes: setting.list({ help: "NAME=SIZE: enlarge the PVCs NAME-0, NAME-1 and so on", default: [] }),
  checkReplicas: setting.list({ help: "STATEFULSET=REPLICAS: only check that the store survives these, and exit" }),
};

export function pairsIn(list: readonly string[]): [name: string, value: string][] {
  return list.map((text) => {
    const [, name, value] = /^([^=]+)=([\d.].*)$/.exec(text) ?? [];
    if (!name || !value) throw new PodError("config", `"${text}" is not of the form NAME=NUMBER.`);
    return [name, value];
  });
}
