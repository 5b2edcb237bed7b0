/** Acts on the objects that `coracle fault` makes, so that the same steps run here and on the embedded cluster. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Pod } from "kubernetes-types/core/v1.js";
import { findFaultRow } from "../../packages/cluster/dist/faults/kinds.js";
import { type PodTarget, podFilter, podsOf, refOf } from "../../packages/cluster/dist/faults/targets.js";
import type { ActiveFault, FaultEnvironment, FaultRef } from "../../packages/cluster/dist/faults/types.js";
import type { PodRef } from "../../packages/cluster/dist/kubelet/types.js";
import { FAULT_RESOURCE } from "../../packages/cluster/dist/machinery/fault-spec/api.js";
import type { PodFaults } from "../../packages/cluster/dist/network/preload/faults/pod-faults.js";
import { kernel } from "../kernel.ts";
import type { Directory, File } from "../machine/files.ts";
import type { Host } from "../machine/network.ts";
import type { SimulatedKubelet } from "./kubelet.ts";
import type { RunningPod } from "./pod.ts";

type Spec = PodTarget & { readonly kind: string; readonly afterMs?: number; readonly keepApi?: boolean };
type Effect = (pods: readonly RunningPod[], spec: Spec) => Promise<ActiveFault["undo"]>;

const { network, random } = kernel.machine;

/** Those of a pod that has just ended may be deleted by now. */
const volumesOf = ({ mounts }: RunningPod): Directory[] =>
  mounts.flatMap(({ hostPath, isReadOnly }) => (isReadOnly ? [] : ((kernel.entryAt(hostPath) as Directory) ?? [])));

/** The faults whose effects in the embedded cluster need a real machine. The others are its own. */
const EFFECTS: Readonly<Record<string, Effect>> = {
  async partition(pods, { keepApi }) {
    const hosts = pods.map(({ host }) => host);
    const reachable = keepApi ? [...hosts, kernel.process.launch.host] : hosts;
    const cuts = (a: Host, b: Host) => hosts.includes(a) && !reachable.includes(b);
    network.partitions.add(cuts);
    return () => void network.partitions.delete(cuts);
  },
  async "power-loss"(pods, { afterMs = 0 }) {
    await sleep(afterMs + random.between(0, 200));
    const boot = sleep(random.between(500, 5000));
    for (const pod of pods) {
      [pod.host.isOff, pod.mayStart] = [true, boot];
      pod.signal("SIGKILL");
      const lost = volumesOf(pod).reduce((sum, volume) => sum + kernel.losePower(volume), 0);
      kernel.record("fault", `${pod.host.name} has lost ${lost} unsynced changes`);
    }
    await boot;
    for (const { host } of pods) host.isOff = false;
  },
  async "bit-flip"([pod]) {
    pod?.signal("SIGKILL");
    const files = volumesOf(pod as RunningPod).flatMap((volume) => [...volume.walk()]);
    const [path, file] = random.pick(
      files.filter(([name, entry]) => /\.wal$|snap/.test(name) && "size" in entry && entry.size > 0),
    ) as [string, File];
    const at = random.int(file.read().findLastIndex((byte) => byte !== 0) + 1);
    file.sync([file.write(at, Buffer.of((file.read(at, 1)[0] ?? 0) ^ (1 << random.int(8))))]);
    kernel.record("fault", `a bit of ${path} is flipped at ${at}`);
  },
};

export function followFaults(
  parts: Pick<FaultEnvironment, "registry" | "clock" | "plan" | "api">,
  kubelet: SimulatedKubelet,
): void {
  const { registry } = parts;
  const rules = new Set<(pod: Pod) => PodFaults | undefined>();
  kubelet.onPod = () => {
    for (const { host, object } of kubelet.pods.values())
      host.faults = Object.assign({}, ...[...rules].map((rule) => rule(object)));
  };
  const live = {
    add(rule: (pod: Pod) => PodFaults | undefined) {
      rules.add(rule);
      kubelet.onPod();
      return () => rules.delete(rule) && kubelet.onPod();
    },
  };
  const sender = (name: NodeJS.Signals) => (pod: PodRef) => kubelet.find(pod)?.signal(name) ?? false;
  const processes = { killPod: sender("SIGKILL"), freezePod: sender("SIGSTOP"), thawPod: sender("SIGCONT") };
  const environment = { ...parts, live, processes } as unknown as FaultEnvironment;
  const inject = async (spec: Spec, name: string): Promise<ActiveFault["undo"]> => {
    const pods = podsOf(registry, spec)
      .filter(podFilter(spec))
      .flatMap((pod) => kubelet.find(refOf(pod)) ?? []);
    const own = EFFECTS[spec.kind];
    return own
      ? own(pods, spec)
      : (await findFaultRow(spec.kind)?.inject(spec as never, environment, { name } as FaultRef))?.undo;
  };
  const undoers = new Map<string, Promise<ActiveFault["undo"]>>();
  registry.subscribe(FAULT_RESOURCE, async ({ type, object: { metadata, spec } }) => {
    const { name, uid } = metadata;
    if (type === "DELETED") await (await undoers.get(uid)?.catch(() => undefined))?.();
    if (type !== "ADDED") return;
    undoers.set(uid, inject(spec as Spec, name));
    const status = await undoers.get(uid)?.then(
      () => ({ phase: "Active" }),
      ({ message }: Error) => ({ phase: "Failed", message }),
    );
    await registry.modify(FAULT_RESOURCE, "", name, (draft) => void Object.assign(draft, { status }), {
      subresource: "status",
    });
  });
}
