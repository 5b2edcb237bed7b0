/**
 * A dishonest validator, which changes its messages before they are sent. It only has its own key, and everything that
 * it has ever received.
 */
import type { Random } from "@coracle/sim";
import { createBlock, hashHeader, proposalSignBytes, voteSignBytes } from "../../src/core/sign-bytes.ts";
import type { Block, ChainState, Message, Vote } from "../../src/core/types.ts";
import { signAs, simCrypto } from "./crypto.ts";

export const CHAIN_ID = "sim";

export interface Sent {
  readonly message: Message;
  readonly delayMs: number;
}

export type Manner = "equivocating" | "silent" | "lying" | "late";
export const MANNERS: readonly Manner[] = ["equivocating", "equivocating", "silent", "lying", "late"];

export class Dishonest {
  readonly manner: Manner;
  readonly #key: string;
  readonly #random: Random;
  /** The block hashes of the current height. */
  #hashes: readonly string[] = [];
  #height = 0;

  constructor(manner: Manner, key: string, random: Random) {
    this.manner = manner;
    this.#key = key;
    this.#random = random;
  }

  /** Called once for each peer, so that each can receive something different. */
  tamper(message: Message, chain: ChainState): readonly Sent[] {
    this.#remember(message, chain);
    const random = this.#random;
    if (this.manner === "silent") return random.chance(0.7) ? [] : [{ message, delayMs: 0 }];
    if (this.manner === "late") return [{ message, delayMs: random.between(0, 150) }];
    const forged =
      this.manner === "lying" && random.chance(0.3) ? this.#lie(message, chain) : this.#contradict(message, chain);
    return [{ message: forged, delayMs: 0 }];
  }

  #remember(message: Message, chain: ChainState): void {
    if (chain.height !== this.#height) this.#hashes = [];
    this.#height = chain.height;
    const hash = message.type === "vote" ? message.vote.hash : undefined;
    this.hear(hash);
  }

  hear(hash: string | undefined): void {
    if (hash !== undefined && !this.#hashes.includes(hash)) this.#hashes = [...this.#hashes, hash].slice(-4);
  }

  #contradict(message: Message, chain: ChainState): Message {
    if (message.type === "vote" && message.vote.validator === this.#key)
      return {
        type: "vote",
        vote: this.#vote({ ...message.vote, hash: this.#random.pick([undefined, ...this.#hashes]) }),
      };
    if (message.type !== "proposal" || message.proof.length > 0 || this.#random.chance(0.5)) return message;
    return this.#propose(chain, message.proposal.round, message.block);
  }

  #vote(vote: Omit<Vote, "signature" | "validator">): Vote {
    return { ...vote, validator: this.#key, signature: signAs(this.#key, voteSignBytes(CHAIN_ID, vote)) };
  }

  #propose(chain: ChainState, round: number, like: Block): Message {
    const block = this.#block(chain, like);
    const hash = hashHeader(simCrypto, block.header);
    this.hear(hash);
    const proposal = { height: block.header.height, round, validRound: -1, hash };
    const signature = signAs(this.#key, proposalSignBytes(CHAIN_ID, proposal));
    return { type: "proposal", proposal: { ...proposal, signature }, block, proof: [] };
  }

  #block(chain: ChainState, { lastCommit, header }: Block): Block {
    const payload = Uint8Array.of(this.#random.int(256));
    const { time } = header;
    return createBlock(simCrypto, chain, { lastCommit, evidence: [], payload, time, proposer: this.#key });
  }

  /**
   * Sends a commit that nobody else signed, a vote in another validator's name, or a round or height that is out of
   * reach.
   */
  #lie(message: Message, chain: ChainState): Message {
    const random = this.#random;
    const height = chain.height + 1;
    const other = random.pick(chain.validators.members).publicKey;
    const vote = this.#vote({
      type: "precommit",
      height,
      round: random.int(3),
      hash: random.pick([undefined, ...this.#hashes]),
    });
    const lies: readonly (() => Message)[] = [
      () => ({ type: "vote", vote: { ...vote, validator: other } }),
      () => ({ type: "vote", vote: this.#vote({ ...vote, round: 2 ** random.int(40) }) }),
      () => ({ type: "vote", vote: { ...vote, extension: { data: "x".repeat(random.int(2000)), signature: "none" } } }),
      () => ({
        type: "status",
        height: height + random.int(1000),
        round: 7,
        hasProposal: true,
        blocks: [],
        prevotes: "",
        precommits: "11",
      }),
      () => this.#forgeCommit(chain),
      () => message,
    ];
    return random.pick(lies)();
  }

  #forgeCommit(chain: ChainState): Message {
    const like = { lastCommit: chain.commit, header: { time: chain.time + 5 } } as Block;
    const block = this.#block(chain, like);
    const { height } = block.header;
    const hash = hashHeader(simCrypto, block.header);
    const { signature } = this.#vote({ type: "precommit", height, round: 0, hash });
    const signatures = chain.validators.members.map(({ publicKey }) => ({ validator: publicKey, signature }));
    return { type: "decided", block, commit: { height, round: 0, hash, signatures } };
  }
}
