/** Assembles the cluster. The parts start in an order in which each can use those before it. */

import { join } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";
import { openTokens } from "./apiserver/auth/tokens.ts";
import { openModels } from "./apiserver/discovery/models.ts";
import { kubeconfig } from "./apiserver/kubeconfig.ts";
import { openPki, type Pki } from "./apiserver/pki/pki.ts";
import { startApiServer } from "./apiserver/server.ts";
import { startControllers } from "./controllers/start.ts";
import type { Faults } from "./faults/faults.ts";
import { type FaultInjection, openFaultInjection } from "./faults/injection.ts";
import { type Nodes, openNodes } from "./faults/nodes.ts";
import { ineffectiveFaults } from "./faults/preflight.ts";
import { hostRegistry } from "./host-registry.ts";
import { createKubelet, type LocalKubelet } from "./kubelet/kubelet.ts";
import type { KubeletOptions } from "./kubelet/options.ts";
import type { AddressPlan } from "./machinery/address-plan.ts";
import type { ApiRegistry } from "./machinery/api-registry.ts";
import { reportError } from "./machinery/background.ts";
import { systemClock } from "./machinery/clock.ts";
import { createEventRecorder, type EventRecorder } from "./machinery/events.ts";
import { schemasOfModels } from "./machinery/fields/models.ts";
import { openRegistry } from "./machinery/open-registry.ts";
import type { Clock, Registry } from "./machinery/types.ts";
import { addressPlan } from "./network/addresses.ts";
import { startDns } from "./network/dns/server.ts";
import { startIngress } from "./network/ingress/ingress.ts";
import { PodNamespaces } from "./network/namespace/pod-namespaces.ts";
import { startNetworkPolicies } from "./network/policy/network-policies.ts";
import { isSingleAddress } from "./network/ports/detect.ts";
import { maintainPortMap } from "./network/ports/maintain.ts";
import { preloadEnvironment } from "./network/preload/environment.ts";
import { type ServiceProxy, startServiceProxy } from "./network/proxy/service-proxy.ts";
import { type ClusterOptions, checkImages, type ResolvedOptions, resolveOptions } from "./options.ts";
import { reach } from "./ports.ts";
import { startReaper } from "./reaper/start.ts";
import { preparePortMap, refuseNamespaces } from "./single-address.ts";
import { claimClusterNetwork, openStateDir } from "./state-dir.ts";
import { loadPodStream } from "./streams/load.ts";
import { type UndoStack, undoStack } from "./undo-stack.ts";
import { workspacePrograms, workspacePuller } from "./workspace-images.ts";

export const API_PORT = 6443;
/** The port of the Service `kubernetes`. */
const HTTPS_PORT = 443;

/**
 * How much later DNS learns of changed endpoints. On a real node, the kubelet checks its containers once a second and
 * only then reports the address of a new pod.
 */
const ENDPOINT_DELAY_MS = 1000;

/** A running cluster. */
export interface Cluster {
  /** In the form `https://127.x.0.1:6443`; with a single address, `https://127.0.0.1:PORT`. */
  readonly url: string;
  /** The text of a kubeconfig with an administrator's context named `coracle`. */
  readonly kubeconfig: string;
  readonly caPem: string;
  readonly adminToken: string;
  /** The virtual nodes. They can be stopped and started. */
  readonly nodes: Nodes;
  /** Injects faults into the cluster. */
  readonly faults: Faults;
  /** The isolation that is in use. */
  readonly isolation: "namespaces" | "plain";
  /**
   * Whether the addresses of pods and Services are virtual and mapped to ports of 127.0.0.1, as on macOS. Pods and the
   * thread that started the cluster can use them like addresses. Other programs need `reach`.
   */
  readonly isSingleAddress: boolean;
  /**
   * Where any program of this machine reaches a TCP port of a pod, a Service or an Ingress. That is the same address,
   * unless `isSingleAddress`. Then it is undefined while nothing listens there.
   */
  reach(host: string, port: number): { readonly host: string; readonly port: number } | undefined;
  /** Replaces the programs that `images` maps. Containers that start from now on use them. */
  mapImages(images: NonNullable<ClusterOptions["images"]>): void;
  /** Access to the cluster's objects from this process. */
  readonly registry: Registry;
  /**
   * Ends all pods (with TERM, then with KILL after their grace period) and then the cluster. Removes a temporary
   * folder. Idempotent.
   */
  stop(): Promise<void>;
}

/**
 * Starts a cluster in this process. Resolves when its API responds and its nodes are ready.
 * @throws ClusterError, NetworkError, WalError (`locked`: another process uses the folder; `corrupt`)
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const resolved = resolveOptions(options);
  const undo = undoStack();
  try {
    return await assemble(resolved, undo);
  } catch (error) {
    await undo.run();
    throw error;
  }
}

interface ClusterCore {
  readonly dir: string;
  readonly clock: Clock;
  readonly plan: AddressPlan;
  readonly pki: Pki;
  readonly registry: ApiRegistry;
  readonly recordEvent: EventRecorder;
}

async function openCore({ dir: wantedDir, net, isolation }: ResolvedOptions, undo: UndoStack): Promise<ClusterCore> {
  const clock = systemClock;
  // The reaper is a process that cleans up a temporary cluster if this one dies. It is dismissed last, so that it also
  // finishes a stop that is interrupted.
  let dismissReaper: (() => Promise<void>) | undefined;
  undo.push(() => dismissReaper?.());
  const isSingle = await isSingleAddress();
  if (isSingle) refuseNamespaces(isolation);
  const dir = await openStateDir(wantedDir);
  undo.push(() => dir.release());
  const claim = await claimClusterNetwork(dir, net, isSingle);
  undo.push(() => claim.release());
  if (!dir.isKept) dismissReaper = await startReaper(dir.path, claim.lock);
  const ports = await preparePortMap(dir.path, claim.net, isSingle);
  const plan: AddressPlan = { ...addressPlan(claim.net, { dnsPort: claim.dnsPort }), ...(ports && { ports }) };
  const pki = await openPki({ ...(dir.isKept && { dir: join(dir.path, "pki") }), addresses: [plan.apiServer] });
  const schemas = schemasOfModels(openModels());
  const registry = await openRegistry({ ...(dir.isKept && { dir: join(dir.path, "state") }), plan, clock, schemas });
  undo.push(() => registry.close());
  if (ports) undo.push(await maintainPortMap(ports, plan, registry));
  return { dir: dir.path, clock, plan, pki, registry, recordEvent: createEventRecorder({ registry, clock }) };
}

async function assemble(options: ResolvedOptions, undo: UndoStack): Promise<Cluster> {
  const core = await openCore(options, undo);
  const { dir, clock, plan, pki, registry } = core;
  const tokens = openTokens({ pki, registry, clock });
  const injection = openFaultInjection({ registry, clock, plan, dir });
  const images = {
    system: workspacePrograms(options.workspace),
    pull: workspacePuller(options),
    extra: options.images,
  };
  const apiServer = { host: plan.apiServer, port: API_PORT };
  // A copy that the kubelet keeps. Its port changes below, if the API server can also listen on 443.
  const apiForPods = { ...apiServer };
  const { issueToken } = tokens;
  const kubelet = openKubelet(options, core, { images, injection, issueToken, apiServer: apiForPods }, undo);
  let proxy: ServiceProxy | undefined;
  const api = await startApiServer({
    registry,
    kubelet,
    pki,
    tokens,
    plan,
    clock,
    ...apiServer,
    secondPort: HTTPS_PORT,
    podStreams: (stream) => loadPodStream({ ...stream, freeLocalPorts: () => proxy?.yieldLoopback() }),
    faults: injection.api,
    ineffectiveFaults: () => ineffectiveFaults({ registry, processes: kubelet }),
  });
  undo.push(() => api.stop());
  if (api.hasSecondPort) apiForPods.port = HTTPS_PORT;
  proxy = await startNetwork(options, core, injection, undo);
  // Pods must end while the API still responds, so that leaders can release their Leases. This is registered before the
  // start, because the start may fail after it has started some pods.
  undo.push(() => kubelet.stop());
  // Start the kubelet first, so that the controllers never see a cluster without nodes.
  await kubelet.start();
  const controllers = startControllers({
    registry,
    clock,
    caPem: pki.caPem,
    issueToken,
    options: {
      volumesDir: join(dir, "volumes"),
      apiServer,
      metrics: kubelet,
      discoverApi: api.discoverApi,
      nodeGracePeriodMs: options.nodeGracePeriodMs,
      evictionTolerationMs: options.evictionTolerationMs,
    },
  });
  undo.push(() => controllers.stop());
  const faults = await injection.start(kubelet);
  // Clear faults before anything else stops: paused pods can't end, and clients of a hanging API would wait.
  undo.push(() => injection.stop());
  const { host, port } = reach(apiServer.host, apiServer.port) ?? apiServer;
  const url = `https://${host}:${port}`;
  return {
    url,
    kubeconfig: kubeconfig({ url, caPem: pki.caPem, token: pki.adminToken }),
    caPem: pki.caPem,
    adminToken: pki.adminToken,
    nodes: openNodes(nodeNames(options), faults),
    faults,
    isolation: kubelet.isolation,
    isSingleAddress: plan.ports !== undefined,
    reach,
    mapImages(extra) {
      checkImages(extra);
      images.extra = extra;
    },
    registry: hostRegistry(registry),
    stop: () => undo.run(),
  };
}

const nodeNames = ({ nodes }: ResolvedOptions): readonly string[] =>
  Array.from({ length: nodes }, (_, index) => `node-${index + 1}`);

type KubeletDependencies = Pick<KubeletOptions, "images" | "issueToken" | "apiServer"> & {
  readonly injection: FaultInjection;
};

/** The kubelet of all nodes. Its pods get their network policies and faults from files named in their environment. */
function openKubelet(
  options: ResolvedOptions,
  core: ClusterCore,
  parts: KubeletDependencies,
  undo: UndoStack,
): LocalKubelet {
  const { registry, clock, plan, pki, dir, recordEvent } = core;
  const { injection, ...rest } = parts;
  const liveDir = join(dir, "live");
  const policies = startNetworkPolicies({ registry, dir: join(liveDir, "policies") });
  undo.push(() => policies.stop());
  const namespaces = new PodNamespaces();
  undo.push(() => namespaces.stop());
  const filesOf = (pod: Pod, podIp: string) => ({
    policyFile: policies.fileFor(pod, podIp),
    faultsFile: injection.fileFor(pod),
  });
  return createKubelet({
    ...rest,
    registry,
    plan,
    clock,
    dir,
    nodes: nodeNames(options),
    isolation: plan.ports ? "plain" : options.isolation,
    caPem: pki.caPem,
    recordEvent,
    preload: {
      liveDir,
      journalDir: injection.journalDir,
      environment: (podIp, pod) => preloadEnvironment({ plan, podIp, pod, ...filesOf(pod, podIp) }),
    },
    podNetwork: { mode: options.podNetwork, namespaces, filesOf },
    onPodEnded: (pod) => policies.ended(pod),
    timing: { backoffBaseMs: options.restartBackoffMs, nodeLeaseMs: Math.min(10_000, options.nodeGracePeriodMs / 4) },
  });
}

/** Starts DNS, Services and Ingress. */
async function startNetwork(options: ResolvedOptions, core: ClusterCore, injection: FaultInjection, undo: UndoStack) {
  const { registry, plan, pki, recordEvent } = core;
  const { dnsCacheSeconds: cacheSeconds, loopbackLoadBalancers } = options;
  const dns = await startDns({
    registry,
    plan,
    intercept: injection.dns,
    cacheSeconds,
    endpointDelayMs: ENDPOINT_DELAY_MS,
  });
  undo.push(() => dns.stop());
  // A failure of the proxy's thread fails the start. Later it is only logged, since the API and the pods still work.
  let failure: Error | undefined;
  const onFailure = (error: Error): void => {
    failure = error;
    reportError(error);
  };
  const proxy = await startServiceProxy({
    registry,
    plan,
    loopbackLoadBalancer: loopbackLoadBalancers,
    recordEvent,
    onFailure,
  });
  undo.push(() => proxy.stop());
  const ingress = await startIngress({
    registry,
    plan,
    thread: proxy.thread,
    isOnLoopback: loopbackLoadBalancers,
    issueCertificate: pki.issue,
    recordEvent,
  });
  undo.push(() => ingress.stop());
  if (failure) throw failure;
  return proxy;
}
