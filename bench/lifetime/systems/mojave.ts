/**
 * Two sequencers of mojave, a node, a prover, a signer and their Bitcoin node. The sequencers prune, and the others keep
 * what the manifests say.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { type DevelopmentAccount, randomAccounts } from "../../../packages/evm/dist/index.js";
import { custodyText, publicKeyOf } from "../../../systems/mojave/dist/custody/setting.js";
import { serviceAddress } from "../cluster.ts";
import { adjust, type Manifest, readKustomization, type Variables } from "../manifests.ts";
import { LEASE_LOG_LAW } from "../resources.ts";
import type { System } from "../system.ts";
import { CHAIN_AGENT, CHAIN_LAWS, PAYMENT_MS, paymentWorkload } from "./chain.ts";

const SEQUENCERS = "mojave-sequencer-deployment";
/** The Bitcoin node makes a block each second, and with the manifests one in five. */
const BITCOIN_SPEEDUP = 5;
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
    adjust(manifests, "bitcoin", { env: { MINING_INTERVAL_SECONDS: "1" } });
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
  stepMs: PAYMENT_MS,
  victim: `${SEQUENCERS}-1`,
  scaled: "mojave-node",
  leader: `${SEQUENCERS}-0`,
  lease: { name: "sequencer-leader", statefulSet: SEQUENCERS },
  laws: { ...CHAIN_LAWS, log: LEASE_LOG_LAW },
  ageSeconds: ({ seconds, height }, member) => (member.includes("bitcoin") ? seconds * BITCOIN_SPEEDUP : height),
};
