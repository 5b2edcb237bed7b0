/**
 * One validator of mezo, which keeps everything as in the manifests, and one node that follows it, prunes, and joins by
 * state sync. Losing a validator without a halt would take four, each executing every block.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { resources } from "@coracle/kube";
import { type DevelopmentAccount, mnemonicAccounts } from "../../../packages/evm/dist/index.js";
import { type Cluster, serviceAddress } from "../cluster.ts";
import { adjust, type Manifest, parseManifests, readKustomization, readManifests } from "../manifests.ts";
import { allowing, YOUNG_GENERATION_BYTES } from "../resources.ts";
import type { Pace, System } from "../system.ts";
import { CHAIN_AGENT, CHAIN_LAWS, EVM_CACHES, PAYMENT_MS, paymentWorkload } from "./chain.ts";

const [VALIDATOR, FOLLOWER, SPARE] = ["mezo-node-0", "mezo-node-1", "mezo-node-2"];
const BLOCK_SECONDS = 3;
const PAUSE_VARIABLE = "MEZOD_CONSENSUS_TIMEOUT_COMMIT";
/** Without any pause, a follower that is behind could not catch up. */
const SHORT_PAUSE = "10ms";
const FOLLOWER_SETTINGS = {
  [PAUSE_VARIABLE]: SHORT_PAUSE,
  MEZOD_PRUNING: "default",
  MEZOD_MIN_RETAIN_BLOCKS: "5000",
  MEZOD_STATESYNC_ENABLE: "true",
  // On a busy machine, a node that gave up sooner would execute all blocks instead.
  MEZOD_STATESYNC_DISCOVERY_TIME: "120s",
};
/** JSON-RPC and CometBFT's RPC each have a thread. */
const NODE_CACHE_BYTES = EVM_CACHES.rowBytes + EVM_CACHES.headerBytes + 2 * YOUNG_GENERATION_BYTES;

const testnetDir = ({ home }: Cluster): string => join(home, "testnet");
const manifestsDir = ({ checkout }: Cluster): string => join(checkout, "systems/mezo/k8s");

function follower(cluster: Cluster, name: string, replicas: number): Manifest[] {
  const [home, keyring] = [join(testnetDir(cluster), name), join(testnetDir(cluster), name, "keyring-file")];
  const keys = ["config/node_key.json", "config/priv_validator_key.json", "keyring_password.txt"];
  const files = [...keys.map((file) => join(home, file)), ...readdirSync(keyring).map((file) => join(keyring, file))];
  const stringData = Object.fromEntries(files.map((file) => [basename(file), readFileSync(file, "utf8")]));
  const manifests = readManifests(join(manifestsDir(cluster), `${name}.yaml`));
  adjust(manifests, name, { replicas, env: FOLLOWER_SETTINGS });
  return [{ apiVersion: "v1", kind: "Secret", metadata: { name: `${name}-keystore` }, stringData }, ...manifests];
}

async function setPace({ kube, namespace }: Cluster, pace: Pace): Promise<void> {
  const value = pace === "fast" ? SHORT_PAUSE : `${BLOCK_SECONDS}s`;
  const containers = [{ name: "mezo-node", env: [{ name: PAUSE_VARIABLE, value }] }];
  const patch = { spec: { template: { spec: { containers } } } };
  await kube.patch(resources.statefulSets, VALIDATOR, patch, { namespace, type: "strategic" });
}

export const mezo: System = {
  name: "mezo",
  namespace: "default",
  async manifests(cluster) {
    const testnet = (...args: string[]) => cluster.run("systems/mezo/bin/mezod.js", "testnet", ...args).done;
    await testnet("init-files", "--v", "1", "--output-dir", testnetDir(cluster));
    for (const name of [FOLLOWER, SPARE]) await testnet("add-node", testnetDir(cluster), name);
    const generated = parseManifests(await testnet("manifests", testnetDir(cluster)));
    const manifests = readKustomization(manifestsDir(cluster), (file) => !/^mezo-node-[1-9]/.test(file));
    adjust(manifests, VALIDATOR, {
      env: { [PAUSE_VARIABLE]: SHORT_PAUSE, MEZOD_STATE_SYNC_SNAPSHOT_INTERVAL: "1000" },
    });
    return [...generated, ...manifests, ...follower(cluster, FOLLOWER, 1)];
  },
  agentSettings: CHAIN_AGENT,
  async connect(cluster) {
    const mnemonic = readFileSync(join(testnetDir(cluster), "mezo-faucet/mnemonic.txt"), "utf8").trim();
    return paymentWorkload(cluster, {
      payer: (await mnemonicAccounts(mnemonic, 1))[0] as DevelopmentAccount,
      url: `http://${await serviceAddress(cluster, VALIDATOR)}:8545`,
      pods: { [`${VALIDATOR}-0`]: 8545, [`${FOLLOWER}-0`]: 8545 },
    });
  },
  setPace,
  stepMs: PAYMENT_MS,
  victim: `${FOLLOWER}-0`,
  scaled: SPARE,
  spare: (cluster) => follower(cluster, SPARE, 0),
  laws: { ...CHAIN_LAWS, memory: allowing("memory", [/^mezo-node-/, NODE_CACHE_BYTES]) },
  // Ethereum has no setting for its pace.
  ageSeconds: ({ seconds, height }, member) => (member.includes("ethereum") ? seconds : height * BLOCK_SECONDS),
};
