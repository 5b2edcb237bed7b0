/**
 * Listens to what validators sign, and detects two different signatures of one key for the same height, round and type.
 * They prove fraud or a defect. The monitor takes no part in consensus, and trusts nothing but the signatures. It
 * serves fault-injection tests and operators.
 */
import { connect } from "node:net";
import { createEndpoint, type WireEndpoint } from "@coracle/wire";
import { hashHeader, proposalSignBytes, voteSignBytes } from "../core/sign-bytes.ts";
import type { Block, Commit, Message } from "../core/types.ts";
import { BftError } from "../errors.ts";
import { decodeMessage, encodeMessage } from "./codec.ts";
import { createKey, crypto, identityOf, nodeIdOf } from "./keys.ts";
import { PROTOCOL } from "./peers.ts";

export interface EquivocationMonitorOptions {
  readonly chainId: string;
  /** Public keys of the validators whose signatures count. */
  readonly validators: readonly string[];
  /** Ids of the nodes to listen to. Name every validator's node, since each sends only its own votes. */
  readonly peers: readonly string[];
  /** Returns a peer's current address. Called at every attempt to connect. */
  readonly locate: (peer: string) => { readonly host: string; readonly port: number } | undefined;
}

export interface Equivocation {
  readonly validator: string;
  /** The two signed texts: lines with the chain's id, the type, height, round and the block's hash. */
  readonly texts: readonly [string, string];
}

export interface EquivocationMonitor {
  readonly contradictions: readonly Equivocation[];
  /** The number of signatures heard from each validator. */
  readonly heard: ReadonlyMap<string, number>;
  /** When each validator's last signature was heard, by `performance.now()`. */
  readonly heardAt: ReadonlyMap<string, number>;
  /**
   * Asks a peer for the decided blocks from `from` to `to`. Returns fewer if it does not answer in time. The signatures
   * in these blocks count as heard.
   */
  decided(peer: string, from: number, to: number): Promise<readonly DecidedBlock[]>;
  stop(): Promise<void>;
}

export interface DecidedBlock {
  readonly block: Block;
  readonly commit: Commit;
}

/** How many signed texts to remember; the oldest are forgotten first. Five validators sign 11 per round. */
const MAX_SIGNED_TEXTS = 200_000;
const ANSWER_TIMEOUT_MS = 1000;
const MAX_TRIES = 20;

/** Keeps connecting to all peers until `stop`. */
export function watchValidators(options: EquivocationMonitorOptions): EquivocationMonitor {
  return new Monitor(options);
}

class Monitor implements EquivocationMonitor {
  readonly contradictions: Equivocation[] = [];
  readonly heard = new Map<string, number>();
  readonly heardAt = new Map<string, number>();
  readonly #options: EquivocationMonitorOptions;
  readonly #endpoint: WireEndpoint;
  /** The signed texts, by validator, type, height and round. */
  readonly #signed = new Map<string, string>();
  readonly #blocks = new Map<string, Map<number, DecidedBlock>>();

  constructor(options: EquivocationMonitorOptions) {
    this.#options = options;
    const key = createKey();
    this.#endpoint = createEndpoint({
      protocol: PROTOCOL,
      cluster: options.chainId,
      id: nodeIdOf(key.publicKey),
      listen: false,
      proof: identityOf(key),
      connect: async ({ id }) => {
        const address = options.locate(id);
        if (!address) throw new BftError("failed", `nobody knows where ${id} is`);
        return connect(address);
      },
      // Reconnect quickly, so that no signature of a restarted validator is missed.
      limits: { retryMaxMs: 100 },
      handlers: { message: (from, bytes) => this.#onMessage(from, decodeMessage(bytes)) },
    });
    this.#endpoint.setPeers(options.peers.map((id) => ({ id, host: "", port: 0 })));
  }

  stop(): Promise<void> {
    return this.#endpoint.stop();
  }

  async decided(peer: string, from: number, to: number): Promise<readonly DecidedBlock[]> {
    const blocks = new Map<number, DecidedBlock>();
    this.#blocks.set(peer, blocks);
    let height = from;
    for (let tries = 0; height <= to && tries < MAX_TRIES; tries++) {
      this.#endpoint.send(peer, encodeMessage({ type: "ask-decided", height }));
      const end = performance.now() + ANSWER_TIMEOUT_MS;
      while (!blocks.has(height) && performance.now() < end) await new Promise((resolve) => setTimeout(resolve, 20));
      if (blocks.has(height)) tries = 0;
      while (blocks.has(height)) height++;
    }
    this.#blocks.delete(peer);
    return [...blocks.values()].filter(({ commit }) => commit.height >= from && commit.height <= to);
  }

  #onMessage(from: string, message: Message): void {
    const { chainId, validators } = this.#options;
    if (message.type === "vote") {
      const { vote } = message;
      this.#recordSignature(
        vote.validator,
        `${vote.type} ${vote.height}/${vote.round}`,
        voteSignBytes(chainId, vote),
        vote.signature,
      );
    } else if (message.type === "proposal") {
      const { proposal } = message;
      const text = proposalSignBytes(chainId, proposal);
      // A block can be proposed again by another validator than the one that created it, so find out who signed.
      const proposer = validators.find((key) => crypto.verify(key, text, proposal.signature));
      if (proposer)
        this.#recordSignature(proposer, `proposal ${proposal.height}/${proposal.round}`, text, proposal.signature);
    } else if (message.type === "decided") this.#takeBlock(from, message);
  }

  #takeBlock(from: string, { block, commit }: DecidedBlock): void {
    const { height, round, hash, signatures } = commit;
    if (hash !== hashHeader(crypto, block.header) || height !== block.header.height) return;
    this.#blocks.get(from)?.set(height, { block, commit });
    const text = voteSignBytes(this.#options.chainId, { type: "precommit", height, round, hash });
    for (const { validator, signature } of signatures)
      this.#recordSignature(validator, `precommit ${height}/${round}`, text, signature);
  }

  #recordSignature(validator: string, position: string, text: string, signature: string): void {
    const name = `${validator} ${position}`;
    const before = this.#signed.get(name);
    if (!this.#options.validators.includes(validator) || before === text) return;
    if (!crypto.verify(validator, text, signature)) return;
    this.heard.set(validator, (this.heard.get(validator) ?? 0) + 1);
    this.heardAt.set(validator, performance.now());
    if (before !== undefined) this.contradictions.push({ validator, texts: [before, text] });
    this.#signed.set(name, text);
    if (this.#signed.size > MAX_SIGNED_TEXTS) this.#signed.delete(this.#signed.keys().next().value as string);
  }
}
