/**
 * The sidecar's second gRPC service, `coracle.mezo.EthereumReader`, whose messages are JSON. It reports on deposits,
 * and passes on requests that only read Ethereum: the bridge's audit runs next to a validator, which has no API key for
 * the Ethereum RPC provider and may not reach it. A "lock" is a deposit (an `AssetsLocked` event).
 */
import { type Client, type Server, type ServiceError, status } from "@grpc/grpc-js";
import { MezoError, refuse } from "../errors.ts";
import { type Deposit, type DepositReport, type DepositSource, isHash } from "./deposits.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import { callError, unaryHandler } from "./grpc-errors.ts";
import { isIdentity } from "./identity.ts";

export interface EthereumReader {
  readonly deposits: DepositSource;
  readonly node: Pick<EthereumNode, "request">;
}

const READ_METHODS = new Set(["eth_chainId", "eth_getCode", "eth_call", "eth_getBlockByNumber", "eth_getLogs"]);
const MAX_DEPOSITS = 1000;
const READ_TIMEOUT_MS = 60_000;

const isNumber = (text: unknown): text is string => typeof text === "string" && /^[1-9]\d{0,77}$/.test(text);

const HANDLERS = {
  Report: ({ deposits }, [first, limit]) =>
    isNumber(first) && Number.isInteger(limit)
      ? deposits.report(BigInt(first), Math.max(0, Math.min(Number(limit), MAX_DEPOSITS)))
      : refuse("A report needs a lock's number and a limit."),
  Find: ({ deposits }, [id]) =>
    isNumber(id) || isHash(String(id)) ? deposits.find(String(id)) : refuse("A deposit has a number or a hash."),
  Read: ({ node }, [method, params]) =>
    READ_METHODS.has(String(method)) && Array.isArray(params)
      ? node.request(String(method), params, AbortSignal.timeout(READ_TIMEOUT_MS))
      : refuse(`The sidecar passes on only ${[...READ_METHODS].join(", ")}.`),
} satisfies Record<string, (reader: EthereumReader, values: readonly unknown[]) => Promise<unknown>>;
type Name = keyof typeof HANDLERS;

const pathOf = (name: string): string => `/coracle.mezo.EthereumReader/${name}`;
/** Every message is a list. */
const encode = (values: readonly unknown[]): Buffer => Buffer.from(JSON.stringify(values));
const decode = (bytes: Buffer): readonly unknown[] => JSON.parse(bytes.toString());

export function addReader(server: Server, reader: EthereumReader): void {
  for (const [name, work] of Object.entries(HANDLERS)) {
    const handle = unaryHandler(async (values: readonly unknown[]) => [await work(reader, values)]);
    server.register(pathOf(name), handle, encode, decode, "unary");
  }
}

export interface ReaderClient extends DepositSource {
  /** Like `EthereumNode.request`. */
  read(method: string, params: readonly unknown[]): Promise<unknown>;
}

/** `address` is for messages. Methods reject with MezoError `invalid` after a refusal, and otherwise `unreachable`. */
export function readerClient(client: Client, address: string, timeoutMs: number): ReaderClient {
  const call = <T>(name: Name, values: readonly unknown[], limitMs = timeoutMs): Promise<T> =>
    new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + limitMs };
      client.makeUnaryRequest(pathOf(name), encode, decode, values, options, (error, answer) => {
        if (answer) resolve(answer[0] as T);
        else if (name === "Report" && error?.code === status.UNIMPLEMENTED) resolve(undefined as T);
        else reject(errorOf(error, address));
      });
    });
  return {
    async report(first, limit) {
      const report = await call<DepositReport | undefined>("Report", [String(first), limit]);
      if (report === undefined || isValidReport(report, first, limit)) return report;
      return refuse(`The Ethereum sidecar did not return the requested ${limit} locks from ${first} on.`);
    },
    find: (id) => call<readonly Deposit[]>("Find", [id]),
    read: (method, params) => call("Read", [method, params], READ_TIMEOUT_MS),
  };
}

function errorOf(cause: ServiceError | null, address: string): MezoError {
  if (cause?.code === status.INVALID_ARGUMENT || cause?.code === status.RESOURCE_EXHAUSTED)
    return new MezoError("invalid", cause.details, { cause });
  return callError(cause, address);
}

/** The deposits become part of votes, so everything that can be checked is checked. */
const isValidReport = ({ identity, sequence, held, deposits }: DepositReport, first: bigint, limit: number): boolean =>
  isIdentity(identity) &&
  [sequence, held].every((text) => text === "0" || isNumber(text)) &&
  deposits.length <= limit &&
  deposits.every(
    ({ id, to, amount, isFinal }, index) =>
      id === String(first + BigInt(index)) && isFinal && isNumber(amount) && /^0x[0-9a-f]{40}$/.test(to),
  );
