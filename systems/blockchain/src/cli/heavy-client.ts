/**
 * A load generator for `coracle drill`: sends one expensive JSON-RPC request, and small ones meanwhile. It runs in the
 * node's pod, since only that reaches JSON-RPC. It discards responses, because its memory counts towards the pod's
 * limit.
 */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { setTimeout } from "node:timers/promises";
import { HEAVY_CALLS, type HeavyCall, type HeavyFigures } from "../drill/heavy-requests.ts";
import { BlockchainError } from "../errors.ts";
import { callRpc, type RpcTarget } from "./rpc-client.ts";

const PROBE_EVERY_MS = 20;

/** Rejects if a response is not the expected result or error. */
export async function sendHeavyCall(target: RpcTarget, name: string): Promise<HeavyFigures> {
  const heavy = Object.hasOwn(HEAVY_CALLS, name) ? HEAVY_CALLS[name] : undefined;
  if (!heavy)
    throw new BlockchainError("bad-request", `The heavy requests are: ${Object.keys(HEAVY_CALLS).join("; ")}`);
  const tip = (await callRpc(target, "getbestblockhash", [])) as string;
  const body = Buffer.from(JSON.stringify(heavy.body(tip)));
  let [isOver, silenceMs] = [false, 0];
  const probe = async (): Promise<void> => {
    for (; !isOver; await setTimeout(PROBE_EVERY_MS)) {
      const startMs = performance.now();
      await callRpc(target, "getmemoryinfo", []);
      silenceMs = Math.max(silenceMs, performance.now() - startMs);
    }
  };
  const sent = sendAll(target, body, heavy).finally(() => {
    isOver = true;
  });
  await Promise.all([sent, probe()]);
  return { silenceMs };
}

async function sendAll(target: RpcTarget, body: Buffer, { clients = 1, isUnread, refusal }: HeavyCall): Promise<void> {
  if (!isUnread) {
    await Promise.all(Array.from({ length: clients }, async () => check(await post(target, body), refusal)));
    return;
  }
  const unread: IncomingMessage[] = [];
  try {
    while (unread.length < clients) unread.push(await post(target, body));
  } finally {
    for (const response of unread) response.destroy();
  }
}

async function post({ host, port, credentials: auth }: RpcTarget, body: Buffer): Promise<IncomingMessage> {
  const outgoing = request({ host, port, auth, method: "POST", agent: false }).end(body);
  const [response] = (await once(outgoing, "response")) as [IncomingMessage];
  // The node disconnects clients that don't read.
  outgoing.on("error", () => undefined);
  if (response.statusCode === 200 || response.statusCode === 500) return response;
  response.destroy();
  throw new BlockchainError("refused", `HTTP ${response.statusCode}`);
}

const ERROR = /"error":\{"code":(-\d+),"message":"([^"]*)/;

async function check(response: IncomingMessage, refusal: number | undefined): Promise<void> {
  let [found, rest]: [RegExpExecArray | null, string] = [null, ""];
  for await (const chunk of response.setEncoding("latin1") as AsyncIterable<string>) {
    found ??= ERROR.exec(rest + chunk);
    rest = chunk.slice(-100);
  }
  if (found?.[1] !== refusal?.toString()) throw new BlockchainError("refused", found?.[2] ?? "it was not refused");
}
