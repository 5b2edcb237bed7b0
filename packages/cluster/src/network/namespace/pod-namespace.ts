/** One pod's network namespace, and the relays that join it to this machine's loopback. */
import { readFile } from "node:fs/promises";
import { delayFrom, type PodFaults } from "../preload/faults/pod-faults.ts";
import { followFile } from "../preload/follow-file.ts";
import { followPolicy } from "../preload/guard.ts";
import { coalesced } from "./coalesced.ts";
import { type RelayContext, startEgress } from "./egress.ts";
import { type Listener, listenersIn } from "./listeners.ts";
import { PublishedPorts } from "./published-ports.ts";
import { baseRules, listenerRules, type PodAddresses, routes } from "./rules.ts";
import { startSandbox } from "./sandbox.ts";
import { type Conditions, TcpRelay } from "./tcp-relay.ts";

export interface NamespaceSpec extends PodAddresses {
  /** The command that runs a program in the namespace, which it makes or enters. */
  readonly prefix: readonly string[];
  readonly declaredPorts: readonly number[];
  readonly policyFile: string;
  readonly faultsFile: string;
}

const LOW_PORTS = "/proc/sys/net/ipv4/ip_unprivileged_port_start";
/** What a pod sent just before its end has this long to arrive. */
const DRAIN_MS = 1000;

export class PodNamespace {
  readonly context: RelayContext;
  readonly ports: PublishedPorts;
  readonly #closing = new AbortController();
  readonly #hostListeners: () => readonly Listener[];
  readonly #podListeners: () => readonly Listener[];
  readonly #ownPorts: Set<number>;
  #rules = "";

  constructor(spec: NamespaceSpec, hostListeners: () => readonly Listener[], warn: (message: string) => void) {
    const { signal } = this.#closing;
    const sandbox = startSandbox(spec.prefix);
    const conditions = followConditions(spec, signal);
    this.context = { ...spec, sandbox, conditions, tcp: new TcpRelay(conditions), signal };
    this.ports = new PublishedPorts(this.context, warn);
    this.#hostListeners = hostListeners;
    this.#podListeners = listenersIn(`/proc/${sandbox.pid}/net`);
    this.#ownPorts = new Set(spec.declaredPorts);
  }

  /** Rejects with NetworkError if this machine does not allow it. Call `close` then, too. */
  async open(): Promise<void> {
    const { sandbox, podIp, conditions } = this.context;
    await sandbox.call("ip", routes(podIp));
    await sandbox.call("nft", baseRules(this.context));
    // The pod may use just the ports that can be published. Where /proc/sys is read-only, Linux's default stays.
    await sandbox.call("write", LOW_PORTS, await readFile(LOW_PORTS, "latin1")).catch(() => undefined);
    await startEgress(this.context);
    await this.sync();
    // After a failure, the next poll tries again.
    conditions.onChange(() => this.sync().catch(() => undefined));
  }

  /** Makes the listeners on each side reachable from the other. */
  readonly sync = coalesced(async () => {
    const { podIp, sandbox, conditions, signal } = this.context;
    if (signal.aborted) return await this.ports.update([]);
    const listeners = this.#podListeners();
    for (const { port } of listeners) this.#ownPorts.add(port);
    await this.ports.update(listeners);
    const { permits } = conditions;
    const rules = listenerRules({ podIp, hostListeners: this.#hostListeners(), ownPorts: this.#ownPorts, permits });
    if (rules !== this.#rules) await sandbox.call("nft", rules);
    this.#rules = rules;
  });

  async close(): Promise<void> {
    this.#closing.abort();
    await this.context.sandbox.stop();
    await this.sync();
    setTimeout(() => this.context.tcp.resetAll(), DRAIN_MS);
  }
}

/** As for Node.js programs, cluster DNS is subject only to the faults of DNS. */
function followConditions({ podIp, dns, policyFile, faultsFile }: NamespaceSpec, signal: AbortSignal): Conditions {
  const guard = followPolicy(policyFile, podIp, signal);
  const faults = followFile<PodFaults>(faultsFile, {}, signal);
  return {
    ...guard,
    permits: (flow) => flow.peer === dns || guard.permits(flow),
    delayMs: (peer) => (peer === dns ? 0 : delayFrom(faults.current().network, peer)),
  };
}
