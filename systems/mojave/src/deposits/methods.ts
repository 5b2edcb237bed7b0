/** The JSON-RPC methods with which users get a deposit address, and point out a payment that the bridge has missed. */
import { createSerialQueue, pause } from "@coracle/base/async";
import { JsonRpcError, jsonRpc } from "@coracle/base/json-rpc";
import { invalidParameters, type NodeService, RpcError } from "@coracle/evm";
import { BitcoinError } from "../bitcoin/errors.ts";
import { MojaveError } from "../errors.ts";
import type { DepositService } from "./service.ts";

type Extension = NonNullable<NodeService["extension"]>;
type Service = Pick<DepositService, "addressFor" | "findOne">;

const METHODS = new Map<string, (service: Service, parameters: readonly unknown[]) => Promise<unknown>>([
  ["moj_getDepositAddress", (service, [account]) => service.addressFor(account)],
  ["moj_findDeposit", (service, [account, outpoint]) => service.findOne(account, outpoint)],
]);

export const DEPOSIT_METHODS: readonly string[] = [...METHODS.keys()];

/** Each call does curve arithmetic on the chain's thread. At this pace, an unpaid address is watched for 6 hours or more. */
const GAP_MS = 100;
/**
 * @limit mojave: queued calls of `moj_getDepositAddress` and `moj_findDeposit`, from all clients | further calls get
 * error -32005. Rate-limit each client in a proxy
 */
const MAX_WAITING = 50;
const LEADER_TIMEOUT_MS = 15_000;
/** Of EIP-1474. */
export const UNAVAILABLE = -32002;
export const LIMIT_EXCEEDED = -32005;

/** `leaderUrl` returns the address of the leader's JSON-RPC, if another sequencer leads. */
export function withDeposits(others: Extension, service: Service, leaderUrl: () => string | undefined): Extension {
  const serially = createSerialQueue();
  let [waiting, nextAt] = [0, 0];
  const paced = (work: () => Promise<unknown>) =>
    serially(async () => {
      await pause(Math.max(0, nextAt - performance.now()));
      nextAt = performance.now() + GAP_MS;
      return work();
    });
  return {
    methods: [...others.methods, ...DEPOSIT_METHODS],
    async call(method, parameters) {
      const run = METHODS.get(method);
      if (!run) return others.call(method, parameters);
      if (waiting >= MAX_WAITING) throw new RpcError(LIMIT_EXCEEDED, "too many requests: try again in a few seconds");
      waiting++;
      try {
        const url = leaderUrl();
        if (url) return await jsonRpc(url, { timeoutMs: LEADER_TIMEOUT_MS }).call(method, parameters);
        return await paced(() => run(service, parameters));
      } catch (error) {
        throw rpcErrorOf(error);
      } finally {
        waiting--;
      }
    },
  };
}

/** Users don't learn the address of the Bitcoin node or of the leader. */
function rpcErrorOf(error: unknown): unknown {
  if (error instanceof BitcoinError) return new RpcError(UNAVAILABLE, "the Bitcoin node gave no answer: try again");
  if (error instanceof JsonRpcError)
    return error.rpcCode === undefined
      ? new RpcError(UNAVAILABLE, "the leader gave no answer: try again")
      : new RpcError(error.rpcCode, error.message);
  if (!(error instanceof MojaveError)) return error;
  return error.code === "usage" ? invalidParameters(error.message) : new RpcError(UNAVAILABLE, error.message);
}
