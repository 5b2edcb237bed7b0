/** The kubelet's options: the other parts of the cluster, its folder, and its timing. */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { AddressPlan } from "../machinery/address-plan.ts";
import type { EventRecorder } from "../machinery/events.ts";
import type { IssuedToken, TokenRequest } from "../machinery/token-request.ts";
import type { Clock, Registry } from "../machinery/types.ts";
import type { PodNamespaces } from "../network/namespace/pod-namespaces.ts";
import type { ImageTable } from "./images/types.ts";

export type IsolationLevel = "namespaces" | "plain";

export const POD_NETWORK_MODES = ["auto", "own", "shared"] as const;
export type PodNetworkMode = (typeof POD_NETWORK_MODES)[number];

export interface KubeletOptions {
  readonly registry: Registry;
  readonly plan: AddressPlan;
  readonly clock: Clock;
  /** The cluster's state folder. The kubelet keeps its pods' folders and its programs in it. */
  readonly dir: string;
  /** The names of the nodes whose pods run here. The address of `nodes[i]` is `plan.node(i)`. */
  readonly nodes: readonly string[];
  readonly images: ImageTable;
  /** `auto` uses namespaces if the kernel allows them. */
  readonly isolation: IsolationLevel | "auto";
  readonly issueToken: (request: TokenRequest) => Promise<IssuedToken>;
  readonly caPem: string;
  readonly apiServer: { readonly host: string; readonly port: number };
  readonly recordEvent: EventRecorder;
  /** Makes Node programs use the cluster's DNS and the pod's address. */
  readonly preload?: {
    environment(podIp: string, pod: Pod): Record<string, string>;
    /** A host folder that every container sees at its own path, including later changes. */
    readonly liveDir?: string;
    /** Like `liveDir`, but containers can write to its files. */
    readonly journalDir?: string;
  };
  /** If absent, all pods share this machine's network. */
  readonly podNetwork?: {
    readonly mode: PodNetworkMode;
    readonly namespaces: Pick<PodNamespaces, "open">;
    filesOf(pod: Pod, podIp: string): { readonly policyFile: string; readonly faultsFile: string };
  };
  /** Called when a pod's processes have ended for good, or the kubelet has given them up. */
  readonly onPodEnded?: (pod: Pod) => void;
  readonly timing?: Partial<KubeletTiming>;
}

export interface KubeletTiming {
  /** The first delay of the back-off for restarts and images. It doubles up to `backoffMaxMs`. */
  readonly backoffBaseMs: number;
  readonly backoffMaxMs: number;
  /** A container that ran for this long is restarted without delay. */
  readonly backoffResetMs: number;
  /** How long a crash or a failed pull is shown in the status before the back-off is. */
  readonly showBackoffAfterMs: number;
  readonly nodeLeaseMs: number;
  /** How often to check whether a container that an earlier run of the cluster started is still running. */
  readonly adoptedPollMs: number;
  /** A container is ended if its program has not started after this time, for example because a mount hangs. */
  readonly startTimeoutMs: number;
  /** How often the memory of containers with a limit is measured. */
  readonly memoryCheckMs: number;
  /** How often emptyDir volumes with a size limit are measured. */
  readonly volumeCheckMs: number;
}

export const defaultTiming: KubeletTiming = {
  backoffBaseMs: 10_000,
  backoffMaxMs: 300_000,
  backoffResetMs: 600_000,
  showBackoffAfterMs: 1_000,
  nodeLeaseMs: 10_000,
  adoptedPollMs: 500,
  startTimeoutMs: 30_000,
  memoryCheckMs: 1_000,
  volumeCheckMs: 10_000,
};
