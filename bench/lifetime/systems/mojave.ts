/**
 * Two sequencers of mojave, a node, a prover, a signer and their Bitcoin node. The sequencers prune, so backups, restores
 * and new disks have 10,000 blocks and the records of all batches. The others keep what the manifests say.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { type DevelopmentAccount, randomAccounts } from "../../../packages/evm/dist/index.js";
import { custodyText, publicKeyOf } from "../../../systems/mojave/dist/custody/setting.js";
import { podAddress, serviceAddress, waitFor } from "../cluster.ts";
import { send } from "../http.ts";
import { adjust, type Manifest, readKustomization, type Variables } from "../manifests.ts";
import { allowing, LEASE_LOG, LEASE_LOG_LAW, YOUNG_GENERATION_BYTES } from "../resources.ts";
import type { System } from "../system.ts";
import { CHAIN_AGENT, CHAIN_LAWS, EVM_CACHES, PAYMENT_MS, paymentWorkload } from "./chain.ts";

const SEQUENCERS = "mojave-sequencer-deployment";
/** JSON-RPC has a thread. */
const NODE_CACHE_BYTES = EVM_CACHES.rowBytes + EVM_CACHES.headerBytes + YOUNG_GENERATION_BYTES;
const [payer] = randomAccounts(1) as [DevelopmentAccount];

const secret = (name: string, stringData: Variables): Manifest => ({
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name },
  stringData,
});

/** What `coracle up` generates, but with a vault of one signer. */
function generated(): Manifest[] {
  const signerKey = randomBytes(32);
  const data = {
    CUSTODY: custodyText(0, 1, [publicKeyOf(signerKey)]),
    SIGNER_URLS: "http://mojave-signer-0.mojave-signer:3910",
  };
  return [
    secret("bitcoin-rpc", { password: randomBytes(32).toString("hex") }),
    secret("sequencer-secrets", { "private-key": Buffer.from(payer.privateKey).toString("hex") }),
    secret("mojave-signer-keys", { "mojave-signer-0": signerKey.toString("hex") }),
    { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "mojave-custody" }, data },
  ];
}

export const mojave: System = {
  name: "mojave",
  namespace: "1sixtech",
  manifests({ checkout }) {
    const [namespace, ...manifests] = readKustomization(join(checkout, "systems/mojave/k8s"));
    const env = { MIN_RETAIN_BLOCKS: "10000", IDLE_BLOCK_TIME: "1000" };
    adjust(manifests, SEQUENCERS, { args: ["--block_time=20"], env });
    adjust(manifests, "mojave-signer", { replicas: 1 });
    return [namespace as Manifest, ...generated(), ...manifests];
  },
  agentSettings: CHAIN_AGENT,
  connect: async (cluster) =>
    paymentWorkload(cluster, {
      payer,
      url: `http://${await serviceAddress(cluster, "mojave-sequencer")}:18545`,
      pods: { [`${SEQUENCERS}-0`]: 18545, [`${SEQUENCERS}-1`]: 18545, "mojave-node-0": 8545 },
    }),
  // Without payments, the rollup soon becomes idle, and then makes a block a second. The next payment ends that.
  async setPace(cluster, pace) {
    const status = async () => send(`http://${await podAddress(cluster, `${SEQUENCERS}-0`)}:9595/status`);
    if (pace === "usual")
      await waitFor(cluster, "an idle rollup", async () => JSON.parse((await status()).body).isIdle);
  },
  stepMs: PAYMENT_MS,
  victim: `${SEQUENCERS}-1`,
  scaled: "mojave-node",
  leader: `${SEQUENCERS}-0`,
  lease: { name: "sequencer-leader", statefulSet: SEQUENCERS },
  laws: {
    ...CHAIN_LAWS,
    log: LEASE_LOG_LAW,
    memory: allowing(
      "memory",
      [/^mojave-sequencer/, NODE_CACHE_BYTES + LEASE_LOG.cacheBytes],
      [/^mojave-node/, NODE_CACHE_BYTES],
      // A prover executes batches on a thread.
      [/^mojave-prover/, YOUNG_GENERATION_BYTES],
      [/^mojave-signer/, EVM_CACHES.rowBytes],
    ),
    "open files": allowing("open files", [/^mojave-sequencer/, LEASE_LOG.segments]),
  },
  // Bitcoin keeps its pace, which still allows about one commitment for each batch.
  ageSeconds: ({ seconds, height }, member) => (member.includes("bitcoin") ? seconds : height),
};
