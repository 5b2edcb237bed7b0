/**
 * The validators of a deployment during `coracle drill`. Restarted pods have new addresses, and the API server may be
 * unavailable.
 */

import type { ScenarioContext } from "@coracle/drill";
import { type CheckedPeer, type PeerAddress, peerAt } from "@coracle/evm/drill";
import { nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";

export const RPC_PORT = 8545;
const PEER_PORT = 26656;
export const PORTS = [RPC_PORT, PEER_PORT];
export const CONTAINER = "mezo-node";

export interface Validator extends CheckedPeer {
  readonly pod: Pod;
}

export class Validators {
  readonly #context: Pick<ScenarioContext, "pods" | "reach">;
  #pods: readonly Pod[] = [];

  constructor(context: Pick<ScenarioContext, "pods" | "reach">) {
    this.#context = context;
  }

  /** Updates the list of validators. If the API server does not answer, the old list stays. */
  async refresh(): Promise<readonly Validator[]> {
    const pods = await this.#context.pods().catch(() => undefined);
    if (pods) this.#pods = pods.filter(isValidator).sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
    return this.all;
  }

  get all(): readonly Validator[] {
    return this.#pods.map((pod) => ({ ...peerAt(nameOf(pod), () => this.#addressOf(pod, RPC_PORT)), pod }));
  }

  /** Returns the peer address of the validator whose Service has this name. Undefined while its pod has no address. */
  peerAt(service: string): PeerAddress | undefined {
    const pod = this.#pods.find((each) => nameOf(each).replace(/-\d+$/, "") === service);
    return pod && this.#addressOf(pod, PEER_PORT);
  }

  #addressOf(pod: Pod, port: number): PeerAddress | undefined {
    const address = pod.status?.podIP;
    return address ? this.#context.reach({ name: nameOf(pod), address }, port) : undefined;
  }
}

export const statefulSetOf = ({ pod }: Validator): string => pod.metadata?.ownerReferences?.[0]?.name ?? "";

const isValidator = ({ spec }: Pod): boolean => spec?.containers.some(({ name }) => name === CONTAINER) ?? false;
