/** Tests containers and volumes that exceed their limits. */
import type { Pod } from "kubernetes-types/core/v1.js";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { heapOption } from "../../src/kubelet/pod/memory-limit.ts";
import { type Fixture, isolationLevels, openFixture, phaseIs, sh } from "../kubelet/cluster-fixture.ts";

const lastEnd = (pod: Pod | undefined) => pod?.status?.containerStatuses?.[0]?.lastState?.terminated;

describe.each(isolationLevels)("resource limits with isolation %s", (level) => {
  let fixture: Fixture;
  beforeAll(async () => {
    fixture = await openFixture(level, { timing: { memoryCheckMs: 50, volumeCheckMs: 50 } });
  });
  afterAll(() => fixture.close());

  const eater = (megabytes: number) => [
    {
      name: "main",
      image: "node",
      command: ["node", "-e", `const held = Buffer.alloc(${megabytes} << 20, 1); setInterval(() => held, 1000)`],
      resources: { limits: { memory: "64Mi" } },
    },
  ];

  it("a container over its memory limit is OOMKilled", async () => {
    await fixture.run("greedy", { containers: eater(200) });
    const pod = await fixture.until("greedy", (each) => lastEnd(each) !== undefined);
    expect(lastEnd(pod)).toMatchObject({ exitCode: 137, reason: "OOMKilled" });
    await fixture.registry.delete("pods", "default", "greedy");
  });

  it("orphaned processes count towards the memory limit", async () => {
    const [{ command, ...main }] = eater(200);
    const script = `setsid "$0" -e "$1" & sleep 0.1; exit`;
    const text = `(sh -c '${script}' "$0" "$1"); exec sleep 1000`;
    await fixture.run("orphans", { containers: [{ ...main, command: ["sh", "-c", text, "node", command[2]] }] });
    const pod = await fixture.until("orphans", (each) => lastEnd(each) !== undefined);
    expect(lastEnd(pod)).toMatchObject({ exitCode: 137, reason: "OOMKilled" });
    await fixture.registry.delete("pods", "default", "orphans");
  });

  it("a pod over its own memory limit has its largest container OOMKilled", async () => {
    const [{ resources, ...main }] = eater(200);
    const small = { ...main, name: "small", command: ["node", "-e", "setInterval(() => {}, 1000)"] };
    await fixture.run("crowd", { resources, containers: [main, small] });
    const pod = await fixture.until("crowd", (each) =>
      (each.status?.containerStatuses ?? []).some(({ lastState }) => lastState?.terminated !== undefined),
    );
    const ends = pod.status?.containerStatuses?.map(({ name, lastState }) => [name, lastState?.terminated?.reason]);
    expect(ends).toEqual([
      ["main", "OOMKilled"],
      ["small", undefined],
    ]);
    await fixture.registry.delete("pods", "default", "crowd");
  });

  it("a container within its memory limit is not restarted", async () => {
    await fixture.run("modest", { containers: eater(20) });
    const ready = await fixture.until("modest", phaseIs("Running"));
    // Once another pod has been measured and killed, this one has been measured too.
    await fixture.run("other", { containers: eater(200) });
    await fixture.until("other", (each) => lastEnd(each)?.reason === "OOMKilled");
    expect(ready.status?.containerStatuses?.[0]?.restartCount).toBe(0);
    expect(fixture.registry.get("pods", "default", "modest")?.status?.containerStatuses?.[0]?.restartCount).toBe(0);
  });

  it("a pod whose emptyDir grows over its limit is evicted", async () => {
    await fixture.run("hoarder", {
      volumes: [{ name: "cache", emptyDir: { sizeLimit: "1Mi" } }],
      containers: [
        {
          ...sh("main", "dd if=/dev/zero of=/cache/file bs=1M count=3 2>/dev/null; exec sleep 100"),
          volumeMounts: [{ name: "cache", mountPath: "/cache" }],
        },
      ],
    });
    const pod = await fixture.until("hoarder", phaseIs("Failed"));
    const message = 'Usage of EmptyDir volume "cache" exceeds the limit "1Mi". ';
    expect(pod.status).toMatchObject({ reason: "Evicted", message });
    expect(fixture.events).toContainEqual(expect.objectContaining({ reason: "Evicted", message }));
  });
});

describe("the heap size option for Node.js", () => {
  it.each([
    [undefined, "", undefined],
    [512 * 2 ** 20, "", "--max-old-space-size=256"],
    [16 * 2 ** 20, "", "--max-old-space-size=32"],
    [512 * 2 ** 20, "--max-old-space-size=100", undefined],
  ])("a limit of %s bytes and NODE_OPTIONS %j give %s", (bytes, options, option) =>
    expect(heapOption(bytes, options)).toBe(option),
  );
});
