import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createHealth } from "@coracle/pod";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { registerFirstLoadMetric, registerMetrics } from "../../../backup/src/agent/metrics.ts";
import { registerStandbyMetrics } from "../../../backup/src/standby/metrics.ts";
import { systemNames } from "../../src/deployment/systems.ts";

const read = (path: string): string => readFileSync(join(root, path), "utf8");

it.each(await systemNames())("alerts and panels of %s name its agent's series", async (system) => {
  const { metrics } = await createHealth({ defaultMetrics: false });
  await registerMetrics(metrics, () => ({ system }), { gaps: 0, losses: 0, uploadedBytes: 0, failures: {} }, 1);
  (await registerFirstLoadMetric(metrics, system))(false);
  await registerStandbyMetrics(metrics, () => ({ system, state: "following", members: [] }));
  const exported = await metrics.metrics();
  const files = ["alerts.yaml", "dashboard.json"].map((name) => read(`systems/${system}/monitoring/${name}`));
  for (const text of files)
    for (const series of text.replaceAll("\\", "").match(/coracle_(backup|standby)_\w+\{system="\w+"/g) ?? [
      "any series",
    ])
      expect(exported).toContain(series);
});
