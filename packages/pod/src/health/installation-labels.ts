import { INSTALLATION_VARIABLE } from "@coracle/kube";

const DEFAULT_NAMES = ["kvstore", "whitewater", "blockchain", "mezo", "mojave"];

/**
 * The label that tells the metrics of several installations in one namespace apart. One that is named after its system
 * has none. Otherwise an upgrade would split it in two for the alerts, of which one has no leader.
 */
export function installationLabels(env: Readonly<Record<string, string | undefined>> = process.env): {
  readonly installation?: string;
} {
  const installation = env[INSTALLATION_VARIABLE];
  return installation && !DEFAULT_NAMES.includes(installation) ? { installation } : {};
}
