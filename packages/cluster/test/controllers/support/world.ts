import { ManualClock } from "@coracle/testing";
import { onTestFinished } from "vitest";
import { type ControllerSettings, resolveOptions } from "../../../src/controllers/options.ts";
import { type RunningControllers, startControllers } from "../../../src/controllers/start.ts";
import type { ApiRegistry } from "../../../src/machinery/api-registry.ts";
import { createEventRecorder } from "../../../src/machinery/events.ts";
import { openRegistry } from "../../../src/machinery/open-registry.ts";
import { apiVersionOf, keyOfResource } from "../../../src/machinery/resources/resource-info.ts";
import type { ApiObject, Stored } from "../../../src/machinery/types.ts";
import { addressPlan } from "../../../src/network/addresses.ts";
import { tempDir } from "../../temp-dir.ts";
import { FakeKubelet, nodeObject } from "./fake-kubelet.ts";

export interface World {
  readonly registry: ApiRegistry;
  readonly clock: ManualClock;
  readonly kubelet: FakeKubelet;
  readonly controllers: RunningControllers;
  readonly volumesDir: string;
  /** The errors of failed reconciles. */
  readonly failures: string[];
  /** Waits until nothing more can be done at the present time. */
  settle(): Promise<void>;
  /** Moves the clock. Waits at each timer until everything that it causes is done. */
  advance(ms: number): Promise<void>;
  /** Creates objects from manifests, in order. */
  apply(...manifests: ApiObject[]): Promise<void>;
  /** Like the registry's methods, but these then wait until the controllers have reacted. */
  modify(...args: Parameters<ApiRegistry["modify"]>): Promise<void>;
  delete(...args: Parameters<ApiRegistry["delete"]>): Promise<void>;
  podNames(namespace?: string): string[];
  /** The events about an object, as `reason: message`. */
  events(name: string): string[];
  object(resource: string, namespace: string, name: string): Stored<ApiObject>;
}

export interface WorldOptions extends Partial<ControllerSettings> {
  /** The names of the nodes. Default: one node. */
  readonly nodes?: readonly string[];
  /** Keeps the objects on disk, so that a change becomes visible only after a while. */
  readonly dir?: string;
}

const maxRounds = 1000;

/** A cluster in memory: the registry, the controllers, a fake kubelet and a stepped clock. It ends with the test. */
export async function openWorld({ nodes = ["node-1"], dir, ...settings }: WorldOptions = {}): Promise<World> {
  const clock = new ManualClock();
  const volumesDir = tempDir();
  const registry = await openRegistry({ plan: addressPlan(10, { dnsPort: 5353 }), clock, ...(dir && { dir }) });
  const failures: string[] = [];
  const logFailure = (controller: string, key: string, error: unknown) =>
    void failures.push(`${controller} ${key}: ${(error as Error).message}`);
  const options = { volumesDir, logFailure, replacementDelayMs: 0, ...settings };
  for (const name of nodes) await registry.create("nodes", nodeObject(name));
  const issueToken = async ({ serviceAccount }) => ({ token: `token of ${serviceAccount}`, expiresAt: "" });
  const controllers = startControllers({ registry, clock, caPem: "PEM", issueToken, options });
  const record = createEventRecorder({ registry, clock });
  const context = { registry, clock, record, caPem: "PEM", options: resolveOptions(options) };
  const kubelet = new FakeKubelet(context);
  onTestFinished(async () => {
    await Promise.all([controllers.stop(), kubelet.stop()]);
    await registry.close();
  });

  async function settle(): Promise<void> {
    for (let round = 0; round < maxRounds; round += 1) {
      const before = registry.resourceVersion;
      await controllers.idle();
      await kubelet.idle();
      await new Promise((resolve) => setImmediate(resolve));
      await controllers.idle();
      if (kubelet.isIdle && registry.resourceVersion === before) return;
    }
    throw new RangeError(`not settled after ${maxRounds} rounds: something writes in a circle`);
  }

  async function advance(ms: number): Promise<void> {
    await settle();
    for (let left: number | undefined = ms; left !== undefined;) {
      left = clock.step(left);
      await settle();
    }
  }

  await settle();
  return {
    registry,
    clock,
    kubelet,
    controllers,
    volumesDir,
    failures,
    settle,
    advance,
    async apply(...manifests) {
      for (const manifest of manifests) await registry.create(resourceOf(registry, manifest), manifest);
      await settle();
    },
    modify: (...args) => registry.modify(...args).then(settle),
    delete: (...args) => registry.delete(...args).then(settle),
    podNames: (namespace = "default") => registry.list("pods", { namespace }).map(({ metadata }) => metadata.name),
    events: (name) =>
      registry
        .list("events")
        .filter(({ involvedObject }) => involvedObject.name === name)
        .map(({ reason, message }) => `${reason}: ${message}`),
    object(resource, namespace, name) {
      const found = registry.get<string>(resource, namespace, name);
      if (!found) throw new TypeError(`there is no ${resource} ${namespace}/${name}`);
      return found;
    },
  };
}

/** A world with one node, in which these objects have been created. */
export async function worldWith(...manifests: ApiObject[]): Promise<World> {
  const world = await openWorld();
  await world.apply(...manifests);
  return world;
}

function resourceOf(registry: ApiRegistry, { apiVersion = "v1", kind }: ApiObject): string {
  const row = registry.descriptors().find((each) => each.kind === kind && apiVersionOf(each) === apiVersion);
  if (!row) throw new TypeError(`${apiVersion} ${kind} is not served`);
  return keyOfResource(row);
}
