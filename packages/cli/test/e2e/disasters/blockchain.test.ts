/** A mark is a wallet with coins. So it is served only if both its keys and its blocks are there. */
import { nameOf, resource, resources } from "@coracle/kube";
import { eventually, poll } from "@coracle/testing";
import type { Pod } from "kubernetes-types/core/v1.js";
import { type Site, TIMEOUT_MS } from "./site.ts";
import { describeDisasters } from "./table.ts";

const KEEPER = "webserver-0";

async function ask({ world, namespace }: Site, { status }: Pod, path: string, body?: object) {
  const { data } = await world.kube.get(resources.secrets, "blockchain-secrets", { namespace });
  const response = await fetch(`http://${status.podIP}:8080/api/${path}`, {
    headers: { "x-api-key": atob(data.BITCOIN_API_WALLET_KEY), "content-type": "application/json" },
    signal: AbortSignal.timeout(body ? TIMEOUT_MS : 15_000),
    ...(body && { method: "POST", body: JSON.stringify(body) }),
  });
  if (!response.ok) throw new TypeError(`${path}: ${response.status} ${await response.text()}`);
  return (await response.json()).data;
}

/** One miner that hardly works, and one webserver that does not wait a minute for a miner without data. */
const SMALLER = {
  miner: {
    containers: [{ name: "blockchain-node", env: [{ name: "MINING_CPU_PERCENT", value: "2", valueFrom: null }] }],
  },
  webserver: { initContainers: [{ name: "wait-for-miner", $patch: "delete" }] },
};
const autoscalers = resource("autoscaling/v2", "horizontalpodautoscalers");

/** Runs beside `coracle up`, so that the nodes of the manifests hardly start. The autoscalers are applied last. */
async function shrink(site: Site): Promise<void> {
  const { world, namespace } = site;
  const isApplied = async () => (await world.kube.list(autoscalers, { namespace })).items.length === 2;
  await poll(isApplied, Boolean, TIMEOUT_MS);
  await site.kubectl("delete hpa --all");
  for (const [set, spec] of Object.entries(SMALLER))
    await site.kubectl(`patch sts ${set} -p '${JSON.stringify({ spec: { replicas: 1, template: { spec } } })}'`);
  await site.kubectl("delete pod -l component=blockchain-node");
  await site.kubectl("delete pvc miner-data-miner-1 miner-wallets-miner-1 --ignore-not-found");
}

let shrinking: Promise<void>;

describeDisasters({
  name: "blockchain",
  program: "blockchain",
  sets: /^(miner|webserver)$/,
  canStartEmpty: true,
  async beforeUp(site) {
    shrinking = shrink(site);
  },
  async afterUp(site) {
    await shrinking;
    await site.untilServing();
  },
  async write(site, mark) {
    const keeper = (await site.members()).find((pod) => nameOf(pod) === KEEPER);
    await ask(site, keeper, "wallet/wallets", { name: mark });
    const { address } = await ask(site, keeper, `wallet/wallets/${mark}/addresses`, {});
    const rpc = (pod: string, words: string) => site.kubectl(`exec ${pod} -- blockchain rpc ${words}`);
    const tips = () => Promise.all([KEEPER, "miner-0"].map((pod) => rpc(pod, "getbestblockhash")));
    // Any of these blocks may lose a race against the miner, which then never asks for it.
    const mine = async () => {
      const { block_hashes: hashes } = await ask(site, keeper, "v1/mining/generatetoaddress", { nblocks: 3, address });
      await eventually(tips, ([ours, miners]) => ours === miners, TIMEOUT_MS);
      return JSON.parse(await rpc(KEEPER, `getblockheader ${hashes[0]}`)).confirmations;
    };
    await poll(mine, (confirmations) => confirmations > 0, TIMEOUT_MS);
  },
  async read(site, member) {
    if (nameOf(member) !== KEEPER) throw new TypeError("Miners serve no clients.");
    const wallets = await ask(site, member, "wallet/wallets");
    return wallets.filter(({ balance, immature }) => balance + immature > 0).map(({ name }) => name);
  },
});
