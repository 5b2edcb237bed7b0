/** The network of one pod: opens its namespace if it gets one, and opens it again for containers that outlive it. */
import { messageOf } from "@coracle/base";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { OpenNamespace } from "../../network/namespace/pod-namespaces.ts";
import { containersOf } from "../containers.ts";
import { ContainerError } from "../errors.ts";
import type { KubeletHost } from "../host.ts";
import { inNetworkOfContainer, inNewNetwork, whyNoNetworkNamespaces } from "../isolation/network.ts";
import { chooseNetwork } from "./network-choice.ts";
import type { RunningContainer } from "./running-container.ts";

export class PodNetwork {
  readonly #host: KubeletHost;
  readonly #containers: ReadonlyMap<string, RunningContainer>;
  #namespace: OpenNamespace | undefined;
  #opening: Promise<void> | undefined;
  #whyShared = "it started without one";
  #isClosed = false;

  constructor(host: KubeletHost, containers: ReadonlyMap<string, RunningContainer>) {
    this.#host = host;
    this.#containers = containers;
  }

  get namespace(): OpenNamespace | undefined {
    return this.#namespace;
  }

  /** Why the pod has no network of its own. Undefined if it has one. */
  get whyShared(): string | undefined {
    return this.#namespace ? undefined : this.#whyShared;
  }

  /** Call this before each start of a container, since its image may have been mapped only now. Throws ContainerError. */
  async prepare(pod: Pod, podIP: string): Promise<OpenNamespace | undefined> {
    this.#opening ??= this.#openIfWanted(pod, podIP).finally(() => {
      this.#opening = undefined;
    });
    await this.#opening;
    await this.#namespace?.sync();
    return this.#namespace;
  }

  /** Reconnects running containers. If that fails, they are killed: otherwise nothing would ever reach them again. */
  async rejoin(pod: Pod, podIP: string): Promise<void> {
    if (this.#containers.size === 0) return;
    await this.prepare(pod, podIP).catch((error: unknown) => {
      this.#record(pod, "Warning", "SandboxChanged", `The containers are killed, because ${messageOf(error)}`);
      for (const running of this.#containers.values()) running.kill();
    });
  }

  async #openIfWanted(pod: Pod, podIP: string): Promise<void> {
    const { options, images, isolation } = this.#host;
    const [running] = this.#containers.values();
    if (this.#namespace || this.#isClosed || (running && !running.spec.hasOwnNetwork)) return;
    const choice = running ? { isRequired: true } : chooseNetwork(pod, options.podNetwork?.mode ?? "shared", images);
    if ("whyShared" in choice) {
      this.#whyShared = isolation.level === "plain" ? (whyNoNetworkNamespaces(isolation) ?? "") : choice.whyShared;
      return;
    }
    const prefix = running ? inNetworkOfContainer(running.process.identity.pid) : inNewNetwork();
    const failure = whyNoNetworkNamespaces(isolation) ?? (await this.#open(pod, podIP, prefix).catch(messageOf));
    if (failure === undefined) return;
    if (choice.isRequired)
      throw new ContainerError("CreateContainerError", `the pod can't have a network of its own: ${failure}`);
    if (failure !== this.#whyShared)
      this.#record(pod, "Normal", "SharedNetwork", `The pod has no network of its own: ${failure}`);
    this.#whyShared = failure;
  }

  async #open(pod: Pod, podIp: string, prefix: readonly string[]): Promise<undefined> {
    const { podNetwork, plan } = this.#host.options;
    const ports = containersOf(pod).flatMap(({ container }) => container.ports ?? []);
    const declaredPorts = ports.map(({ containerPort }) => containerPort);
    this.#namespace = await podNetwork?.namespaces.open(
      { podIp, prefix, declaredPorts, dns: plan.dns, dnsPort: plan.dnsPort, ...podNetwork.filesOf(pod, podIp) },
      (message) => this.#record(pod, "Warning", "PortUnreachable", message),
    );
    void this.#namespace?.closed.then(() => {
      this.#namespace = undefined;
      return this.rejoin(pod, podIp);
    });
  }

  #record({ metadata }: Pod, type: "Normal" | "Warning", reason: string, message: string): void {
    const { namespace = "", name = "", uid = "" } = metadata ?? {};
    const pod = { apiVersion: "v1", kind: "Pod", namespace, name, uid };
    this.#host.options.recordEvent(pod, type, reason, message, "kubelet");
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#opening?.catch(() => undefined);
    await this.#namespace?.close();
  }
}
