import { expect, it } from "vitest";
import { CONTAINER } from "../src/drill/nodes.ts";
import { scenario } from "../src/drill/scenario.ts";

const pod = {
  metadata: { name: "miner-0" },
  spec: { containers: [{ name: CONTAINER }] },
  status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
};

it.each([
  [0, ["payments"]],
  [50, undefined],
])("a drill with %i coins to spend leaves unchecked: %j", async (trusted, unchecked) => {
  const answers = { getblockcount: 7, getblockhash: "tip", listwallets: [], getbalances: { mine: { trusted } } };
  const context = {
    pods: async () => [pod],
    exec: async (_pod, _container, [, , method]) => ({ code: 0, output: JSON.stringify(answers[method] ?? {}) }),
    waitFor: async (_what, condition) => expect(await condition()).toBe(true),
    pause: async () => {},
    log: () => {},
    random: () => 0,
  };
  const verdict = await scenario("no fault", async () => undefined).run(context as never, undefined);
  expect([verdict.broken, verdict.unchecked]).toEqual([[], unchecked]);
});
