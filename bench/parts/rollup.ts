/** Starts mojave's sequencers in the pods of a separate cluster, and gives coins to some accounts. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { poll, root } from "@coracle/testing";
import { type DevelopmentAccount, randomAccounts, toHex } from "../../packages/evm/dist/index.js";
import { tempDir } from "../harness/cleanup.ts";
import { type BenchCluster, podProcesses, startBenchCluster } from "./cluster.ts";
import { sendAll, signTransfer } from "./transfers.js";

export const CHAIN_ID = 1729n;
const COIN = 10n ** 18n;
const START_TIMEOUT_MS = 180_000;

/** A server to measure, on which the payers have coins, and its processes. */
export interface Target {
  readonly url: string;
  readonly pids: readonly number[];
}

/** The leader's name if there are `count` sequencers, all in sync; otherwise empty. */
async function leaderOf(kubectl: BenchCluster["kubectl"], count: number): Promise<string> {
  const holder = ["--ignore-not-found", "-o", "jsonpath={.spec.holderIdentity}"];
  const leader = await kubectl("get", "lease", "sequencer-leader", ...holder);
  if (!leader) return "";
  const members = JSON.parse(await kubectl("exec", leader, "--", "mojave-sequencer", "members", "--json"));
  return members.filter(({ isInSync }: { isInSync: boolean }) => isInSync).length === count ? leader : "";
}

const manifestPath = (name: string): string => join(root, `systems/mojave/k8s/${name}.yaml`);

/** Scaling down afterwards would leave a PVC behind, and a new rollup waits to hear what that holds. */
function statefulSetOf(count: number): string {
  const file = join(tempDir(), "sequencers.yaml");
  writeFileSync(file, readFileSync(manifestPath("deploy.sequencer"), "utf8").replace(/(?<=replicas: )\d+/, `${count}`));
  return file;
}

export async function startRollup(
  count: number,
  payers: readonly DevelopmentAccount[],
): Promise<Target & { readonly cluster: BenchCluster }> {
  const cluster = await startBenchCluster({});
  const kubectl = (...args: string[]) => cluster.kubectl("-n", "1sixtech", ...args);
  const manifests = ["namespace", "secret.sequencer", "rbac.sequencer", "service.sequencer"].map(manifestPath);
  for (const file of [...manifests, statefulSetOf(count)]) await kubectl("apply", "-f", file);
  const leader = await poll(() => leaderOf(kubectl, count), Boolean, START_TIMEOUT_MS);
  // Each `pay` waits for a block, so one account is paid, and passes the coins on.
  const bank = randomAccounts(1)[0] as DevelopmentAccount;
  await kubectl("exec", leader, "--", "mojave-sequencer", "pay", toHex(bank.address), String(5 * payers.length + 1));
  const ip = await kubectl("get", "pod", leader, "-o", "jsonpath={.status.podIP}");
  const pids = podProcesses(cluster, ([program = ""]) => program.endsWith("mojave-sequencer.js"));
  const url = `http://${ip}:18545`;
  const funds = payers.map(({ address }, nonce) =>
    signTransfer(bank, nonce, CHAIN_ID, { to: address, value: 5n * COIN }),
  );
  await sendAll([url], pids, [funds]);
  return { url, pids, cluster };
}
