/**
 * Passes the methods of `methods.ts` from a node to the sequencers, over the block feed. The nodes in between are not
 * trusted, and any of them could answer with an address of its own. So a sequencer seals the result together with the
 * request, which has a nonce, and each node checks that seal.
 */
import { randomBytes } from "node:crypto";
import { areEqual, type Bytes, decodeRlp, EMPTY, encodeRlp, type NodeService, RpcError } from "@coracle/evm";
import { MojaveError, messageOf } from "../errors.ts";
import { type KeyHistory, makeSeal, verifySeal } from "../leader/key-history.ts";
import { sealingOf } from "../leader/rotation.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { rlpReaders } from "../rlp.ts";
import { DEPOSIT_METHODS, LIMIT_EXCEEDED, UNAVAILABLE } from "./methods.ts";

type Extension = NonNullable<NodeService["extension"]>;
/** Takes and returns the payloads of the feed's request `deposits`. */
export type Relay = (payload: Bytes) => Promise<Bytes>;

/** How many nodes may pass a request on. It ends loops between nodes that follow each other. */
const MAX_HOPS = 4;
const MAX_REQUEST_BYTES = 512;
const MAX_WAITING = 50;

const malformed = () => new MojaveError("invalid", "This is no request for a deposit address, and no answer to one.");
const { bytesOf, listOf } = rlpReaders(malformed);
const jsonOf = (value: unknown): Bytes => Buffer.from(JSON.stringify(value));
const parse = (bytes: Bytes) => JSON.parse(Buffer.from(bytes).toString());
const sealedFields = (chainId: bigint, request: Bytes, answer: Bytes) => [
  Buffer.from("mojave deposit answer"),
  chainId,
  request,
  answer,
];

/** A payload is one byte with the hops that are left, and the request in JSON. */
function requestIn(payload: Bytes): Bytes {
  if (payload.length > MAX_REQUEST_BYTES) throw malformed();
  return payload.subarray(1);
}

/** A sequencer's end. Errors have no seal: they cost nobody coins, and anybody can cause many. */
export const answerRelayed =
  (methods: Extension, records: Records, chainId: bigint): Relay =>
  async (payload) => {
    const request = requestIn(payload);
    const { method, parameters } = parse(request);
    const firstKey = records.get(recordNames.key);
    if (!DEPOSIT_METHODS.includes(method) || !Array.isArray(parameters) || !firstKey) throw malformed();
    try {
      const answer = jsonOf({ result: await methods.call(method, parameters) });
      const { key, keyHistory } = sealingOf({ records, key: firstKey });
      return encodeRlp([answer, makeSeal(sealedFields(chainId, request, answer), key, keyHistory)]);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      return encodeRlp([jsonOf({ error: { code: error.code, message: error.message } }), EMPTY]);
    }
  };

export interface RelaySources {
  readonly chainId: bigint;
  /** The peers that have valid blocks. */
  readonly peers: () => readonly Relay[];
  /** Whose blocks this node takes. Undefined before the first, and once signers have named others. */
  readonly sequencers: () => { readonly first: Bytes; readonly keyHistory: KeyHistory | undefined } | undefined;
}

/** A node's end. */
export class DepositRelay {
  readonly #sources: RelaySources;
  #waiting = 0;

  constructor(sources: RelaySources) {
    this.#sources = sources;
  }

  /** Adds the methods to a node's JSON-RPC. */
  extend(others: Extension): Extension {
    return {
      methods: [...others.methods, ...DEPOSIT_METHODS],
      call: (method, parameters) =>
        DEPOSIT_METHODS.includes(method) ? this.#call(method, parameters) : others.call(method, parameters),
    };
  }

  /** Asks one peer after the other. Rejects with the last one's failure. */
  readonly pass: Relay = async (payload) => {
    const [request, hops = 0] = [requestIn(payload), payload[0]];
    let failure: unknown = new MojaveError("unreachable", "This node reaches no sequencer.");
    if (this.#waiting >= MAX_WAITING)
      throw new RpcError(LIMIT_EXCEEDED, "too many requests: try again in a few seconds");
    this.#waiting++;
    try {
      for (const ask of hops > 0 ? this.#sources.peers() : [])
        try {
          return this.#checked(request, await ask(Buffer.concat([Buffer.of(Math.min(hops, MAX_HOPS) - 1), request])));
        } catch (error) {
          failure = error;
        }
      throw failure;
    } finally {
      this.#waiting--;
    }
  };

  async #call(method: string, parameters: readonly unknown[]): Promise<unknown> {
    const request = jsonOf({ method, parameters, nonce: randomBytes(16).toString("hex") });
    const payload = await this.pass(Buffer.concat([Buffer.of(MAX_HOPS), request])).catch((error: unknown) => {
      throw error instanceof RpcError
        ? error
        : new RpcError(UNAVAILABLE, `no sequencer has answered: ${messageOf(error)}`);
    });
    const { result, error } = parse(partsOf(payload).answer);
    if (error) throw new RpcError(Number(error.code), String(error.message));
    return result;
  }

  #checked(request: Bytes, payload: Bytes): Bytes {
    const [{ answer, seal }, { chainId, sequencers }] = [partsOf(payload), this.#sources];
    if (parse(answer).error) return payload;
    const [sealer, known] = [verifySeal(sealedFields(chainId, request, answer), chainId, seal), sequencers()];
    const isSameKey = areEqual(sealer?.keyHistory?.encoded ?? EMPTY, known?.keyHistory?.encoded ?? EMPTY);
    if (sealer && known && areEqual(sealer.first, known.first) && isSameKey) return payload;
    throw new MojaveError("invalid", "The answer is not from the rollup's present sequencers.");
  }
}

function partsOf(payload: Bytes): { readonly answer: Bytes; readonly seal: Bytes } {
  const [answer, seal] = listOf(decodeRlp(Uint8Array.from(payload), { maxDepth: 2 }), 2);
  return { answer: bytesOf(answer), seal: bytesOf(seal) };
}
