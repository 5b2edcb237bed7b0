/** Cuts on a cluster that is not the embedded one, whose API accepts every NetworkPolicy. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { promisify } from "node:util";
import { type KubeClient, KubeError } from "@coracle/kube";
import { expect, it, onTestFinished, vi } from "vitest";
import type { DrillContext } from "../src/context.ts";
import { cutOff, partitionFaults } from "../src/faults/partition.ts";
import type { FaultInput } from "../src/faults/types.ts";

const podOf = (name: string, containerPort: number) => ({
  metadata: { name, labels: { "statefulset.kubernetes.io/pod-name": name } },
  spec: { containers: [{ name: "a", ports: [{ containerPort }] }] },
  status: { phase: "Running", podIP: "127.0.0.1", conditions: [{ type: "Ready", status: "True" }] },
});

function clusterOf(port: number, exec: DrillContext["exec"], onPolicy = () => {}) {
  const pods = [podOf("a-0", port), podOf("a-1", port)];
  const changes: string[] = [];
  const kube = {
    raw: () => Promise.reject(new KubeError("not-found", "no")),
    list: async ({ plural }: { plural: string }) => ({ items: plural === "pods" ? pods : [] }),
    create: async () => void (changes.push("cut") && onPolicy()),
    delete: async () => void changes.push("healed"),
  } as unknown as KubeClient;
  const input = {
    context: { kube, namespace: "n", exec },
    leader: { name: "a-0" },
    pod: pods[0],
  } as unknown as FaultInput;
  return { changes, inject: () => partitionFaults["one-way"].inject(input) };
}

it("a one-way partition counts as injected once another pod's connection fails", async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const seen: string[] = [];
  const exec: DrillContext["exec"] = async (pod, _, [program = "", ...words]) => {
    const { stdout } = await promisify(execFile)(program, words);
    seen.push(`${pod}: ${stdout.trim()}`);
    return { code: 0, output: stdout };
  };
  const { changes, inject } = clusterOf((server.address() as AddressInfo).port, exec, () => server.close());
  await inject();
  expect([seen, changes]).toEqual([["a-1: open", "a-1: shut"], ["cut"]]);
});

it.each([
  ["the network ignores the policy", ["open"], /a-1 still connects to a-0.*Calico/, ["cut", "healed"]],
  ["the other pod's command fails after the cut", ["open", ""], /can't be checked.*Try again/, ["cut", "healed"]],
  ["no pod connects before the cut", ["shut"], /can't be checked.*Declare the pods' ports/, []],
])("a one-way partition is reported as impossible if %s", async (_, outputs, reason, expected) => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  let calls = 0;
  const { changes, inject } = clusterOf(1, async () => {
    vi.advanceTimersByTime(60_000);
    return { code: 0, output: outputs[calls++] ?? "open" };
  });
  await expect(inject()).rejects.toMatchObject({ code: "impossible", message: expect.stringMatching(reason) });
  expect(changes).toEqual(expected);
});

it("a partition changes nothing while the policy of another drill exists, and says how to remove it", async () => {
  const change = vi.fn(async () => {});
  const kube = {
    raw: () => Promise.reject(new KubeError("not-found", "no")),
    list: async () => ({ items: [{ metadata: { name: "members" } }] }),
    create: () => Promise.reject(new KubeError("already-exists", "it exists")),
    patch: change,
    delete: change,
  } as unknown as KubeClient;
  const error = await cutOff({ kube, namespace: "n" }, ["a-0"], [podOf("a-0", 1)], {}).catch((error) => error);
  expect(change).not.toHaveBeenCalled();
  expect(error).toMatchObject({ code: "impossible", message: expect.stringMatching(/NotIn.*coracle-drill-isolation/) });
});

it.each([
  ["list", []],
  ["create", ["list"]],
  ["patch", ["list", "create", "delete"]],
])("a partition is skipped, and leaves nothing behind, without the right to %s policies", async (denied, expected) => {
  const done: string[] = [];
  const verb = (name: string) => async () => {
    if (name === denied) throw new KubeError("forbidden", "no");
    done.push(name);
    return { items: [{ metadata: { name: "members" } }] };
  };
  const kube = {
    raw: () => Promise.reject(new KubeError("not-found", "no")),
    ...Object.fromEntries(["list", "create", "patch", "delete"].map((name) => [name, verb(name)])),
  } as unknown as KubeClient;
  const cut = cutOff({ kube, namespace: "n" }, ["a-0"], [podOf("a-0", 1)], {});
  await expect(cut).rejects.toMatchObject({ code: "impossible" });
  expect(done).toEqual(expected);
});
