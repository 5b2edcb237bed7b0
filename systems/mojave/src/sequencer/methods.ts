/**
 * The JSON-RPC calls between sequencers, and the client for them. They bring transactions to the leader, whichever
 * sequencer received them.
 */
import { jsonRpc } from "@coracle/base/json-rpc";
import { type Bytes, fromHex, invalidParameters, type NodeService, RpcError, toHex } from "@coracle/evm";
import { MojaveError, messageOf } from "../errors.ts";
import type { SubmitResult } from "../feed/source.ts";
import type { Submission } from "./submission.ts";

const TAKE = "moj_takeTransactions";
export const TIME = "moj_time";
/** This sequencer does not lead. Try again, or try another one. */
const NOT_LEADER = -32010;
const MAX_TRANSACTIONS = 1000;
const TIMEOUT_MS = 10_000;
/** Short, because a block waits for the answer. */
export const TIME_TIMEOUT_MS = 500;

export const submissionMethods = (submission: Pick<Submission, "take">): NonNullable<NodeService["extension"]> => ({
  methods: [TAKE],
  call: async (_, [given]) => {
    if (!Array.isArray(given) || given.length > MAX_TRANSACTIONS || !given.every((raw) => typeof raw === "string"))
      throw invalidParameters(`a list of at most ${MAX_TRANSACTIONS} raw transactions is expected`);
    const raw = given.map((each: string) => fromHex(each));
    const submitted = await submission.take(raw).catch((error: unknown) => {
      throw new RpcError(NOT_LEADER, messageOf(error));
    });
    return submitted.map((each) => ("hash" in each ? { hash: toHex(each.hash) } : each));
  },
});

type TakeResult = { readonly hash: string } | Extract<SubmitResult, { error: unknown }>;

/** `addressOf` returns the address of a sequencer's JSON-RPC, such as `http://host:18545`. */
export const forwardTo =
  (addressOf: (id: string) => string | undefined) =>
  async (leader: string, raw: readonly Bytes[]): Promise<readonly SubmitResult[]> => {
    const submitted: SubmitResult[] = [];
    for (let at = 0; at < raw.length; at += MAX_TRANSACTIONS) {
      const taken = await call<readonly TakeResult[]>(addressOf(leader), TAKE, [
        raw.slice(at, at + MAX_TRANSACTIONS).map(toHex),
      ]);
      submitted.push(...taken.map((each) => ("hash" in each ? { hash: fromHex(each.hash) } : each)));
    }
    return submitted;
  };

/** The clocks of the sequencers that answer quickly. */
export async function timesOf(addresses: readonly (string | undefined)[]): Promise<readonly number[]> {
  const answers = addresses.map((address) => call<number>(address, TIME, [], TIME_TIMEOUT_MS));
  return (await Promise.allSettled(answers)).flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
}

/** Rejects with `unreachable`. */
async function call<T>(
  address: string | undefined,
  method: string,
  params: object,
  timeoutMs = TIMEOUT_MS,
): Promise<T> {
  if (address === undefined) throw new MojaveError("unreachable", "That sequencer's address is not known.");
  return jsonRpc(address, { timeoutMs })
    .call<T>(method, params)
    .catch((cause: unknown) => {
      throw new MojaveError("unreachable", `${address} gave no result: ${messageOf(cause)}`, { cause });
    });
}
