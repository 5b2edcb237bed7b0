/** The facts that `coracle doctor` collects, and its findings. */
import type { KubeObject } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { DeployedObject } from "../deployment/deployment.ts";

export interface Finding {
  /** `fault`: something will not work. `warning`: it works, but with limitations. */
  readonly level: "fault" | "warning";
  /** What was found, such as "there is no storage class". */
  readonly what: string;
  /** Its consequence for the user. */
  readonly means: string;
  /** The command that solves the problem, or what to change. */
  readonly fix: string;
}

/** Derives findings from facts. Returns none, or false, if everything is fine or nothing is known. */
export type Rule<Facts> = (facts: Facts) => Finding | readonly Finding[] | false;

export interface NodeFacts {
  readonly name: string;
  readonly isReady: boolean;
  readonly isSchedulable: boolean;
  readonly architecture: string;
  /** Not every network plug-in records them. */
  readonly podRanges?: readonly string[] | undefined;
  /** A kubelet lists only its 50 largest images. */
  readonly images: readonly string[];
  /** The resources that no pod has requested yet. */
  readonly free: ResourceAmounts;
}

/** `cpu` is in thousandths of a core. */
export interface ResourceAmounts {
  readonly cpu: number;
  readonly memoryBytes: number;
}

/** A system's manifests and its state on the cluster. */
export interface SystemFacts {
  readonly name: string;
  readonly items: readonly DeployedObject[];
  /** Whether any of its pods exist. */
  readonly isUp: boolean;
  /** Why existing pods are not ready. */
  readonly unready: readonly string[];
  /** Why the server would refuse its pods, found with a dry run. Only known if the namespace exists. */
  readonly refusals: readonly { readonly workload: string; readonly namespace: string; readonly message: string }[];
  /** Only for a system that is up. */
  readonly data?: DataFacts;
}

/** How well a running system's data is protected. */
export interface DataFacts {
  readonly namespace: string;
  /** As they run, which may differ from the manifests. */
  readonly statefulSets: readonly StatefulSet[];
  /** The PersistentVolumes with the reclaim policy Delete. */
  readonly unretainedVolumes: readonly string[];
  /** Whether it could have a backup agent, and has none. */
  readonly lacksBackups: boolean;
}

/** Fields are undefined if the user may not read them. */
export interface ClusterFacts {
  /** The `kubectl` command for this cluster, including its options. */
  readonly kubectl: string;
  readonly isEmbedded: boolean;
  readonly version: { readonly major: number; readonly minor: number };
  readonly systems: readonly SystemFacts[];
  /** Systems with kinds that this cluster does not know, and the cluster's error message. */
  readonly unknownKinds: readonly { readonly system: string; readonly message: string }[];
  readonly missingRights: readonly string[];
  readonly storageClasses: readonly KubeObject[] | undefined;
  readonly nodes: readonly NodeFacts[] | undefined;
  /** The names of DaemonSets and Deployments. They show which network plug-in and load balancers are installed. */
  readonly controllers: readonly string[] | undefined;
  readonly hasLoadBalancer: boolean | undefined;
  readonly ingressClasses: readonly KubeObject[] | undefined;
  readonly hasMetrics: boolean;
  /** The number of ready endpoints of the cluster's DNS. */
  readonly dnsEndpoints: number | undefined;
  /** The ports of the API server's endpoints, behind its Service. */
  readonly apiPorts: readonly number[];
}

export interface MachineFacts {
  readonly nodeVersion: string;
  readonly platform: string;
  readonly kubectl: string | undefined;
  readonly home: string;
  readonly freeBytes: number;
  readonly freeMemoryBytes: number;
  /** Whether the cluster gives pods addresses such as 127.10.16.1, and not only names for ports of 127.0.0.1. */
  readonly hasLoopbackRange: boolean;
  /** Whether programs can listen on 127.0.0.1. */
  readonly hasLoopback: boolean;
  readonly hasProc: boolean;
  readonly hasNamespaces: boolean;
  /** AppArmor denies user namespaces their capabilities, as on Ubuntu 24.04. */
  readonly isRestrictedByAppArmor: boolean;
  /** Ports on 127.0.0.1 that the systems would use, but that other programs already use. */
  readonly takenPorts: readonly number[];
}
