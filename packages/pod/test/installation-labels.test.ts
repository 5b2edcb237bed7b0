import { Gauge } from "prom-client";
import { expect, it } from "vitest";
import { createHealth } from "../src/index.ts";

it.each([
  ["cache", 'keys{installation="cache"} 0'],
  ["kvstore", "keys 0"],
  [undefined, "keys 0"],
])("the installation %s exports %s", async (name, series) => {
  const { metrics } = await createHealth({ defaultMetrics: false, env: { CORACLE_INSTALLATION: name } });
  new Gauge({ name: "keys", help: "Keys", registers: [metrics] });
  expect((await metrics.metrics()).split("\n")).toContain(series);
});
