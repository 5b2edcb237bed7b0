/** The YAML files that are alike in all systems. The charts have their own templates, in charts/common. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { releaseOf } from "../../release/version.mjs";
import { root, SYSTEMS } from "../tables.mjs";
import { withSharedAlerts } from "./alerts.mjs";
import { backupAgent } from "./backup-agent.mjs";
import { GUARDS, guard } from "./guard.mjs";

const version = releaseOf(root);

const INSTALLATIONS = {
  kvstore: { namespace: "kvstore", image: `coracle/kvstore:${version}` },
  whitewater: { namespace: "default", image: `whitewater:${version}` },
  blockchain: { namespace: "blockchain", image: "blockchain-node:latest" },
  mezo: { namespace: "default", image: `coracle/mezo:${version}` },
  mojave: { namespace: "1sixtech", image: `coracle/mojave-sequencer:${version}` },
};

/** Each file's path and text. */
export function* yamlFiles() {
  for (const system of SYSTEMS) {
    const installation = { system, ...INSTALLATIONS[system] };
    yield [`systems/${system}/backup-agent.yaml`, backupAgent(installation)];
    if (system in GUARDS) yield [`systems/${system}/rollout-guard/guard.yaml`, guard(installation)];
    const alerts = `systems/${system}/monitoring/alerts.yaml`;
    yield [alerts, withSharedAlerts(system, readFileSync(join(root, alerts), "utf8"))];
  }
}
