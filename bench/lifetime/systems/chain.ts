/** What the chains share: their laws, and for those with an EVM, payments between two accounts. */
import { setTimeout as sleep } from "node:timers/promises";
import { type DevelopmentAccount, randomAccounts, toHex } from "../../../packages/evm/dist/index.js";
import { signTransfer } from "../../parts/transfers.ts";
import { type Cluster, podAddress } from "../cluster.ts";
import { callRpc } from "../http.ts";
import { MIB } from "../resources.ts";
import type { System, Workload } from "../system.ts";

export const CHAIN_AGENT = { BACKUP_SCHEDULE: "*/5 * * * *", BACKUP_RETENTION: "60s" };

export const CHAIN_LAWS: System["laws"] = {
  files: { follows: "history", noise: 64 * MIB },
  archive: { follows: "history", noise: 256 * MIB },
  "objects in the archive": { follows: "history", noise: 100 },
};

/** The EVM caches 32,768 rows of the state, and on the thread of JSON-RPC 1,024 headers of at most 4,000 bytes. */
export const EVM_CACHES = { rowBytes: 10 * MIB, headerBytes: 1024 * 4000 };

export const PAYMENT_MS = 500;

interface Payments {
  readonly payer: DevelopmentAccount;
  /** Where payments are sent. */
  readonly url: string;
  /** The pods that must all have them, with their ports of JSON-RPC. */
  readonly pods: Readonly<Record<string, number>>;
}

/** Each payment moves one wei, so the recipient's balance must always equal the payer's nonce. */
export async function paymentWorkload(cluster: Cluster, { payer, url, pods }: Payments): Promise<Workload> {
  const [{ address: to }] = randomAccounts(1) as [DevelopmentAccount];
  const chainId = BigInt(await callRpc<string>(url, "eth_chainId"));
  const countAt = async (at: string) =>
    Number(await callRpc(at, "eth_getTransactionCount", toHex(payer.address), "latest"));
  const height = async () => Number(await callRpc(url, "eth_blockNumber"));
  let confirmed = 0;
  const step = async (): Promise<void> => {
    const nonce = await countAt(url);
    confirmed = Math.max(confirmed, nonce);
    const { raw, hash } = signTransfer(payer, nonce, chainId, { to, value: 1n });
    if (!(await callRpc(url, "eth_getTransactionByHash", hash))) await callRpc(url, "eth_sendRawTransaction", raw);
  };
  return {
    step,
    height,
    async growTo(blocks) {
      while ((await height()) < blocks)
        await step().then(() => sleep(PAYMENT_MS, undefined, { signal: cluster.signal }));
    },
    async check() {
      if (confirmed === 0) await step().then(() => Promise.reject(new RangeError("No payment is in a block.")));
      for (const [pod, port] of Object.entries(pods)) {
        const at = `http://${await podAddress(cluster, pod)}:${port}`;
        const count = await countAt(at);
        const balance = Number(await callRpc(at, "eth_getBalance", toHex(to), "latest"));
        if (count < confirmed) throw new RangeError(`${pod} has only ${count} of ${confirmed} confirmed payments.`);
        if (count !== (await countAt(at))) throw new RangeError(`${pod} has got a payment meanwhile.`);
        if (balance !== count) return `on ${pod}, ${count} payments of one wei have brought ${balance}`;
      }
      return undefined;
    },
  };
}
