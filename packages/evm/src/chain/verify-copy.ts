/** Checks a copy of a chain (copy.ts) item by item, by hashes that lead back to its newest block. */
import { setImmediate } from "node:timers/promises";
import { type Block, decodeBlock } from "../block/block.ts";
import { decodeHeader, type Header, hashHeader } from "../block/header.ts";
import { bodyRootsOf, requireSame } from "../block/process.ts";
import { receiptsRootOf } from "../block/receipt.ts";
import { areEqual } from "../bytes/bytes.ts";
import { toHex } from "../bytes/hex.ts";
import { toInteger } from "../bytes/integers.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, decodeRlp, type Rlp } from "../rlp/decode.ts";
import type { StateRestorer } from "../state/restore.ts";
import { snapshotVerifier } from "../state/verify-snapshot.ts";
import type { BlockId } from "../state/versions.ts";
import type { Bytes, Hash } from "../types.ts";
import { type ExecutedBlock, unpackReceipts } from "./codec.ts";
import { COPY_NAME, COPY_VERSION } from "./copy.ts";
import type { Genesis } from "./genesis.ts";
import { genesisIdOf } from "./genesis-state.ts";
import { rlpItems } from "./import.ts";

/** Takes what has passed the checks. */
export interface CopyTarget {
  readonly id?: ((id: BlockId) => void) | undefined;
  block?(block: ExecutedBlock): Promise<void>;
  header?(id: BlockId, encoded: Bytes): void;
  state(root: Hash, block: BlockId): StateRestorer;
}

/**
 * Makes the checks of a restore, without a disk and in little memory. Reads up to the copy's end, and resolves with its
 * newest block. Rejects as `Chain.restore` does. Calls `onBlock` for each block or header, newest first.
 */
export async function verifyCopy(
  chunks: AsyncIterable<Bytes>,
  genesis?: Genesis,
  onBlock?: (id: BlockId) => void,
): Promise<BlockId> {
  const reader = new CopyReader({ state: snapshotVerifier, id: onBlock }, genesis && genesisIdOf(genesis));
  for await (const item of rlpItems(chunks)) if (!(await reader.take(item))) break;
  return reader.finish().newest;
}

/** Throws unless the header commits to the block's body and to these receipts. */
export function verifiedReceipts(block: Block, packedReceipts: Bytes): ExecutedBlock["receipts"] {
  const receipts = unpackReceipts(packedReceipts);
  requireSame(block.header, { ...bodyRootsOf(block), receiptsRoot: receiptsRootOf(receipts) });
  return receipts;
}

export class CopyReader {
  readonly #target: CopyTarget;
  /** Its number is not 0 if the chain began with the state of another one. */
  readonly #genesis: BlockId | undefined;
  #hasBegun = false;
  #hasEnded = false;
  #isPruned = false;
  /** The required hash of the next block in the stream. */
  #expectedHash: Hash | undefined;
  #head: { readonly id: BlockId; readonly stateRoot: Hash } | undefined;
  #oldest: BlockId | undefined;
  #stateRestorer: StateRestorer | undefined;

  constructor(target: CopyTarget, genesis: BlockId | undefined, expected?: Hash) {
    this.#target = target;
    this.#genesis = genesis;
    this.#expectedHash = expected;
  }

  /** Takes one item, whose shape tells its kind (see copy.ts). Returns whether more must follow. */
  async take(item: Bytes): Promise<boolean> {
    const parts = asRlpList(decodeRlp(item));
    if (parts.length === 0) this.#hasEnded = true;
    else if (!this.#hasBegun) this.#begin(parts);
    else if (parts.length === 1 && Array.isArray(parts[0])) this.#takeHeader(asRlpBytes(parts[0][0]));
    else if (parts.length === 2 && !this.#stateRestorer && !this.#isPruned)
      await this.#takeBlock(asRlpBytes(parts[0]), asRlpBytes(parts[1]));
    else if (parts.length === 1) await this.#takeState(asRlpBytes(parts[0]));
    else throw new EvmError("malformed", "This copy of a chain has an item that does not belong there.");
    return !this.#hasEnded;
  }

  /** Lets any block or header come next, for a copy that leaves some out. */
  skip(): void {
    this.#expectedHash = undefined;
  }

  #begin([name, version]: readonly Rlp[]): void {
    if (!areEqual(asRlpBytes(name), COPY_NAME))
      throw new EvmError("malformed", "This is not a copy of a chain: it does not begin like one.");
    if (toInteger(asRlpBytes(version)) !== COPY_VERSION)
      throw new EvmError("unsupported", "This copy was made by a newer version. Restore it with that one.");
    this.#hasBegun = true;
  }

  async #takeBlock(encoded: Bytes, packedReceipts: Bytes): Promise<void> {
    const block = decodeBlock(encoded);
    const id = this.#follow(block.header);
    const receipts = verifiedReceipts(block, packedReceipts);
    this.#head ??= { id, stateRoot: block.header.stateRoot };
    this.#oldest = id;
    await this.#target.block?.({ block, receipts });
  }

  #takeHeader(encoded: Bytes): void {
    if (!this.#head) throw new EvmError("malformed", "This copy of a chain has no block.");
    const id = this.#follow(decodeHeader(encoded));
    this.#isPruned = true;
    this.#target.header?.(id, encoded);
  }

  /** Yields to the event loop, which reading buffered chunks never does. */
  async #takeState(chunk: Bytes): Promise<void> {
    this.#openStateRestorer().add(chunk);
    await setImmediate();
  }

  #follow(header: Header): BlockId {
    const hash = hashHeader(header);
    if (this.#expectedHash && !areEqual(hash, this.#expectedHash))
      throw new EvmError(
        "malformed",
        `Block ${toHex(this.#expectedHash)} must follow in this copy, not ${toHex(hash)}.`,
      );
    if (this.#genesis) requireGenesis(this.#genesis, header, hash);
    this.#expectedHash = header.parentHash;
    const id = { number: header.number, hash };
    this.#target.id?.(id);
    return id;
  }

  #openStateRestorer(): StateRestorer {
    if (!this.#head) throw new EvmError("malformed", "This copy of a chain has no block.");
    this.#stateRestorer ??= this.#target.state(this.#head.stateRoot, this.#head.id);
    return this.#stateRestorer;
  }

  /** Checks that the copy is complete. Returns the ends of its range of whole blocks. */
  finish(): { readonly newest: BlockId; readonly oldest: BlockId } {
    if (!this.#hasEnded || !this.#head || !this.#oldest || !this.#openStateRestorer().isComplete)
      throw new EvmError("malformed", "This copy of a chain is not whole: it was cut off.");
    return { newest: this.#head.id, oldest: this.#oldest };
  }
}

/**
 * Checks that the copy descends from this chain's genesis block. A copy that begins later can't be checked this way;
 * there the caller has to know the expected hash.
 */
function requireGenesis(genesis: BlockId, header: Header, hash: Hash): void {
  const after = header.number - genesis.number;
  const root = after === 0n ? hash : after === 1n ? header.parentHash : genesis.hash;
  if (!areEqual(root, genesis.hash))
    throw new EvmError(
      "invalid-genesis",
      `This copy's chain begins with ${toHex(root)}, this one with ${toHex(genesis.hash)}.`,
    );
}
