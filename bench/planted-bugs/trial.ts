/** Runs the default drill once, as a user does, on a cluster of its own. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { type DrillOutcome, upAndDrill, withCluster } from "../harness/drill.ts";
import { writeFolder } from "./folder.ts";
import { VARIANTS, type VariantName } from "./variants.ts";

const MAX_SECONDS = 120;

export interface Trial extends DrillOutcome {
  readonly variant: VariantName;
  readonly seed: number;
}

export function isRight({ variant, verdict, seconds }: Trial): boolean {
  const { anomalies } = VARIANTS[variant];
  return anomalies.length === 0 ? verdict === "pass" : anomalies.includes(verdict) && seconds <= MAX_SECONDS;
}

/** `compiled` is the output of `compileService`. The drill's report is kept in `out`, if that is given. */
export const runTrial = (compiled: string, variant: VariantName, seed: number, out?: string): Promise<Trial> =>
  withCluster(join(root, "packages/cli/dist/main.js"), async (cluster) => {
    const { home } = cluster;
    const folder = join(home, `${variant}-${seed}`);
    writeFolder(compiled, folder, variant);
    // Otherwise the members would find a new pod only after half a minute.
    writeFileSync(join(home, "config.yaml"), "dnsCacheSeconds: 0\n");
    return { variant, seed, ...(await upAndDrill(cluster, folder, [`--seed=${seed}`, `--out=${out ?? home}`])) };
  });
