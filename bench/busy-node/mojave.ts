/** mojave under a CPU quota. Each client has an account, and sends a transfer again until it is acknowledged. */
import { Agent, request } from "node:http";
import { json } from "node:stream/consumers";
import { type DevelopmentAccount, randomAccounts } from "../../packages/evm/dist/index.js";
import { CHAIN_ID, startRollup } from "../parts/rollup.ts";
import { signTransfer } from "../parts/transfers.js";
import type { Contender } from "./contenders.ts";

/** Resolves with the kind of failure, or with undefined for an acknowledgement. */
function send(url: string, agent: Agent, transaction: string): Promise<string | undefined> {
  return new Promise<unknown>((resolve, reject) => {
    request(url, { agent, method: "POST", headers: { "content-type": "application/json" } })
      .on("response", (response) => resolve(json(response)))
      .on("error", reject)
      .end(JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_sendRawTransaction", params: [transaction] }));
  }).then(
    (answer) => (answer as { error?: { code: number } }).error?.code.toString(),
    (error: NodeJS.ErrnoException) => error.code ?? error.message,
  );
}

/** Two sequencers. The clients stay with the first leader, which forwards their transfers after a switchover. */
export async function mojave(clients: number): Promise<Contender> {
  const payers = randomAccounts(clients);
  const { url, pids, cluster } = await startRollup(2, payers);
  const senders = payers.map((payer) => senderOf(url, payer));
  return {
    pids,
    async connect(client) {
      const agent = new Agent({ keepAlive: true, maxSockets: 1 });
      return { write: () => senders[client]!(agent), close: () => agent.destroy() };
    },
    switchover: () => cluster.coracle("switchover", "mojave"),
  };
}

function senderOf(url: string, payer: DevelopmentAccount): (agent: Agent) => Promise<string | undefined> {
  let nonce = 0;
  let transaction = signTransfer(payer, nonce, CHAIN_ID);
  return async (agent) => {
    const failure = await send(url, agent, transaction.raw);
    if (!failure) transaction = signTransfer(payer, ++nonce, CHAIN_ID);
    return failure;
  };
}
