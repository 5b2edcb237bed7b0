import type { Pod } from "kubernetes-types/core/v1.js";
import { expect, it } from "vitest";
import { type DrillOptions, runDrill } from "../src/drill.ts";
import { heavy } from "../src/faults/heavy.ts";
import type { FaultInput } from "../src/faults/types.ts";

const podOf = (uid: string, container: object = {}): Pod =>
  ({
    metadata: { name: "kv-1", uid },
    status: { containerStatuses: [{ name: "kv", restartCount: 2, state: { running: {} }, ...container }] },
  }) as Pod;

interface Effect {
  readonly pod?: Pod;
  readonly leaders?: readonly string[];
  readonly error?: string;
}

/** Runs the fault with two requests, of which the first has this effect. */
async function findingsOf({ pod = podOf("a"), leaders = [], error }: Effect) {
  const calls: string[] = [];
  const call = (name: string) => async () => {
    calls.push(name);
    if (name === "first" && error !== undefined) throw new RangeError(error);
  };
  const requests = ["first", "second"].map((name) => ({ name, send: call(name) }));
  const injection = await heavy.inject({
    plugin: { heavy: () => ({ requests, cleanUp: call("clean up") }) },
    context: {},
    leader: { name: "kv-0" },
    pods: () => [calls.length > 0 ? pod : podOf("a")],
    newLeaders: () => leaders,
    waitFor: async () => {},
    log: () => {},
  } as unknown as FaultInput);
  await injection.completed?.();
  await injection.heal?.();
  return { calls, ...injection.findings?.() };
}

it("the heavy fault sends its requests in order and cleans up; re-electing the same leader is allowed", async () => {
  expect(await findingsOf({ leaders: ["kv-0"] })).toMatchObject({
    calls: ["first", "second", "clean up"],
    requests: [{ name: "first" }, { name: "second" }],
    broken: [],
  });
});

const killed = { terminated: { reason: "OOMKilled" } };

it.each<[Effect, string]>([
  [{ error: "no answer" }, "first failed: no answer"],
  [{ pod: podOf("b") }, "kv-1 was replaced."],
  [{ pod: podOf("a", { restartCount: 3, lastState: killed }) }, "kv-1 restarted (OOMKilled)."],
  [{ pod: podOf("a", { state: killed }) }, "kv-1 restarted (OOMKilled)."],
  [{ leaders: ["kv-2", "kv-0"] }, "kv-2 took the lead from kv-0."],
])(
  "the heavy fault reports a failed request, a restart or a leader change as a violation: %#",
  async (effect, promise) => {
    const { broken, calls } = await findingsOf(effect);
    expect([broken, calls.at(-1)]).toEqual([[promise], "clean up"]);
  },
);

it("a drill refuses the heavy fault for a system that defines no heavy requests", async () => {
  const options = { system: "notes", faults: ["kill", "heavy"], plugin: {} } as unknown as DrillOptions;
  await expect(runDrill(options)).rejects.toThrow("There is no fault heavy for notes");
});
