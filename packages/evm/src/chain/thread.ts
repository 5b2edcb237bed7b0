/**
 * Creates the `Backend` on the JSON-RPC thread. It reads the chain's stores directly, and calls the chain's thread over
 * a MessagePort for everything else.
 */
import { join } from "node:path";
import { MessageChannel, type MessagePort } from "node:worker_threads";
import type { Backend, BackendSource, CustomMethods } from "../backend.ts";
import type { MachineExtensions } from "../execute/machine.ts";
import { ForkSchedule, type GenesisConfig } from "../forks/schedule.ts";
import { loadFastCurves } from "../precompiles/fast.ts";
import { precompiles } from "../precompiles/precompiles.ts";
import { openStateStore } from "../state/store.ts";
import type { Address } from "../types.ts";
import { connectNode, type NodeCapabilities, type NodeService, serveNode } from "./gateway.ts";
import { StoredChain } from "./reader.ts";
import { ChainStore } from "./store.ts";

interface ThreadData extends NodeCapabilities, ThreadChain {
  readonly port: MessagePort;
}

export interface ThreadChain {
  readonly dir: string;
  readonly config: GenesisConfig;
  /**
   * The URL of a module that exports `machine`, with the same value as `ChainOptions.machine` on the chain's thread.
   * Functions can't be sent to another thread, but calls and traces must find the same precompiles there. The module
   * may also export `methods`: JSON-RPC methods that only this chain has.
   */
  readonly machine?: string;
  /**
   * Methods of this chain that read its files, and so don't wait while a block is executed. The module at this URL
   * exports `createMethods(backend, data)`, which returns `CustomMethods`.
   */
  readonly reads?: { readonly module: string; readonly data?: unknown };
}

interface ReadsModule {
  readonly createMethods: (backend: Backend, data: unknown) => CustomMethods;
}

interface MachineModule {
  readonly machine: MachineExtensions;
  readonly methods?: CustomMethods;
}

/** Creates the backend for `serveRpc`. `openChain` must have the chain in `dir` open. */
export function backendSource(service: NodeService, chain: ThreadChain): BackendSource {
  const capabilities: NodeCapabilities = {
    hasSigner: service.signer !== undefined,
    hasNetwork: service.network !== undefined,
    hasMinimumTip: service.pool.minimumTip !== undefined,
    methods: service.extension?.methods ?? [],
  };
  return {
    module: import.meta.url,
    connect: () => {
      const { port1, port2 } = new MessageChannel();
      const data: ThreadData = { ...chain, ...capabilities, port: port2 };
      return { data, transfer: [port2], close: serveNode(service, port1) };
    },
  };
}

/** Called on the thread of JSON-RPC. */
export async function createBackend(data: unknown): Promise<Backend> {
  const { dir, config, port, machine, reads, ...capabilities } = data as ThreadData;
  const store = new ChainStore(join(dir, "blocks"), { isReadOnly: true, manualRefresh: true });
  const states = openStateStore({ dir: join(dir, "state"), readOnly: true, manualRefresh: true });
  const refresh = () => {
    store.refresh();
    states.refresh();
  };
  const chain = new StoredChain(store, states, ForkSchedule.from(config));
  const storedNonce = (address: Address) => {
    const state = chain.state(chain.heads().latest);
    return state && (state.account(address)?.nonce ?? 0n);
  };
  const service = connectNode(port, capabilities, refresh, storedNonce);
  return backendOf(service, { chain, refresh }, { dir, config, ...(machine && { machine }), ...(reads && { reads }) });
}

/**
 * Creates the backend for `serveOnThisThread` on the chain's own thread. No request then waits for another thread to
 * wake up, but requests and blocks delay each other. Long queries still get a thread of their own.
 */
export const localBackend = (service: NodeService, reader: StoredChain, chain: ThreadChain): Promise<Backend> =>
  backendOf(service, { chain: reader }, chain);

async function backendOf(
  service: NodeService,
  stores: Pick<Backend, "chain" | "refresh">,
  { reads, ...chain }: ThreadChain,
): Promise<Backend> {
  const custom = chain.machine === undefined ? undefined : ((await import(chain.machine)) as MachineModule);
  await loadFastCurves();
  // The query thread needs only head events: they renew its read transaction, so that LMDB can reuse old pages.
  const subscribe: NodeService["subscribe"] = (listener) =>
    service.subscribe((event) => event.type === "head" && listener(event));
  const backend: Backend = {
    ...service,
    ...stores,
    source: backendSource({ ...service, subscribe }, chain),
    machine: { precompiles, ...custom?.machine },
    ...(custom?.methods && { methods: custom.methods }),
  };
  if (!reads) return backend;
  const { createMethods } = (await import(reads.module)) as ReadsModule;
  return { ...backend, methods: { ...backend.methods, ...createMethods(backend, reads.data) } };
}
