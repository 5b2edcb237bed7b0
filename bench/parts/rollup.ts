/** Starts mojave's sequencers in the pods of a separate cluster, and gives coins to some accounts. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { root } from "@coracle/testing";
import { type DevelopmentAccount, randomAccounts, toHex } from "../../packages/evm/dist/index.js";
import { type BenchCluster, podProcesses, startBenchCluster } from "./cluster.ts";
import { sendAll, signTransfer } from "./transfers.js";

export const CHAIN_ID = 1729n;
const COIN = 10n ** 18n;

/** A server to measure, on which the payers have coins, and its processes. */
export interface Target {
  readonly url: string;
  readonly pids: readonly number[];
}

/** Resolves with the leader's name once there are `count` sequencers, all in sync. */
async function waitForLeader(kubectl: BenchCluster["kubectl"], count: number): Promise<string> {
  const holder = ["--ignore-not-found", "-o", "jsonpath={.spec.holderIdentity}"];
  for (;;) {
    const pods = (await kubectl("get", "pods", "-l", "app=mojave-sequencer", "-o", "name")).split("\n").filter(Boolean);
    const leader = await kubectl("get", "lease", "sequencer-leader", ...holder);
    if (leader && pods.length === count) {
      const members = JSON.parse(await kubectl("exec", leader, "--", "mojave-sequencer", "members", "--json"));
      if (members.filter(({ isInSync }: { isInSync: boolean }) => isInSync).length === count) return leader;
    }
    await sleep(500);
  }
}

export async function startRollup(
  count: number,
  payers: readonly DevelopmentAccount[],
): Promise<Target & { readonly cluster: BenchCluster }> {
  const cluster = await startBenchCluster({});
  const kubectl = (...args: string[]) => cluster.kubectl("-n", "1sixtech", ...args);
  for (const file of ["namespace", "secret.sequencer", "rbac.sequencer", "service.sequencer", "deploy.sequencer"])
    await kubectl("apply", "-f", join(root, `systems/mojave/k8s/${file}.yaml`));
  await kubectl("scale", "statefulset/mojave-sequencer-deployment", `--replicas=${count}`);
  const leader = await waitForLeader(kubectl, count);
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
