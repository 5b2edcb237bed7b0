/**
 * Finds the pods of a rollup during a drill. Their addresses change when they are replaced, and the API server may be
 * unavailable.
 */
import { DrillError, type ScenarioContext } from "@coracle/drill";
import { type ChainPeer, type CheckedPeer, type PeerAddress, peerAt } from "@coracle/evm/drill";
import { nameOf, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { ownName } from "../names.ts";

/** By the value of the pods' label `app`. */
export const RPC_PORTS = { "mojave-sequencer": 18_545, "mojave-node": 8545 } as const;
type App = keyof typeof RPC_PORTS;
export const PORTS = Object.values(RPC_PORTS);

const LEASE = "sequencer-leader";
const SERVICE = "mojave-node";

export interface Member extends CheckedPeer {
  readonly pod: Pod;
}

export interface Leader {
  readonly name: string;
  readonly epoch: number;
  readonly leaseMs: number;
}

type MembersContext = Pick<ScenarioContext, "pods" | "reach" | "kube" | "namespace" | "installation">;

export class Members {
  readonly #context: MembersContext;
  #pods: readonly Pod[] = [];
  /** The address of the nodes' Service, if it can be reached from here. */
  #balancer: PeerAddress | undefined;

  constructor(context: MembersContext) {
    this.#context = context;
  }

  /** Finds the pods again. Keeps the known ones while the API server does not answer. */
  async refresh(): Promise<void> {
    this.#pods = await this.#context.pods().catch(() => this.#pods);
  }

  get sequencers(): readonly Member[] {
    return this.#membersOf("mojave-sequencer");
  }

  get nodes(): readonly Member[] {
    return this.#membersOf("mojave-node");
  }

  get all(): readonly Member[] {
    return [...this.sequencers, ...this.nodes];
  }

  /** What a wallet would use: the nodes' Service, or the first node if only pods can be reached. */
  readonly wallet: ChainPeer = peerAt(
    SERVICE,
    () => this.#balancer ?? this.#addressOf(this.nodes[0]?.pod, "mojave-node"),
  );

  /** Rejects with `impossible` if there is no node. */
  async findWallet(): Promise<void> {
    await this.refresh();
    const [node] = this.nodes;
    if (!node) throw new DrillError("impossible", "payments go through a mojave-node, but none is running here");
    const service = await this.#context.kube.get(resources.services, ownName(this.#context, SERVICE), {
      namespace: this.#context.namespace,
    });
    const [ingress] = service.status?.loadBalancer?.ingress ?? [];
    const isDirect = this.#addressOf(node.pod, "mojave-node")?.host === node.pod.status?.podIP;
    if (isDirect && ingress?.ip) this.#balancer = { host: ingress.ip, port: RPC_PORTS["mojave-node"] };
  }

  /** Undefined while there is no leader. */
  async leader(): Promise<Leader | undefined> {
    const { spec } = await this.#context.kube.get(resources.leases, ownName(this.#context, LEASE), {
      namespace: this.#context.namespace,
    });
    if (!spec?.holderIdentity) return undefined;
    return {
      name: spec.holderIdentity,
      epoch: spec.leaseTransitions ?? 0,
      leaseMs: (spec.leaseDurationSeconds ?? 0) * 1000,
    };
  }

  #membersOf(app: App): readonly Member[] {
    return this.#pods
      .filter(({ metadata }) => metadata?.labels?.app === ownName(this.#context, app))
      .map((pod) => ({ ...peerAt(nameOf(pod), () => this.#addressOf(pod, app)), pod }));
  }

  #addressOf(pod: Pod | undefined, app: App): PeerAddress | undefined {
    const address = pod?.status?.podIP;
    return address ? this.#context.reach({ name: nameOf(pod as Pod), address }, RPC_PORTS[app]) : undefined;
  }
}
