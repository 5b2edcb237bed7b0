/** Validates blocks from peers and adds them to the chain. It trusts only the sequencers' signatures (seals). */
import {
  type Address,
  areEqual,
  type Bytes,
  type Chain,
  decodeBlock,
  EvmError,
  type Hash,
  hashHeader,
  keccak256,
  splitRlpList,
  toHex,
} from "@coracle/evm";
import type { Checker } from "../checks/checker.ts";
import { type BlockRejectedError, ConflictingChainError, MojaveError } from "../errors.ts";
import type { SealedBlock } from "../feed/protocol.ts";
import { bitcoinReferenceOf, epochOf } from "../leader/epoch.ts";
import type { Sealer } from "../leader/key-history.ts";
import { firstHeight } from "../records/first-height.ts";
import { recordNames } from "../records/names.ts";
import type { RecordStore } from "../records/records.ts";
import { oldSeals } from "../records/seals.ts";
import { Lookahead } from "./lookahead.ts";
import { type BlockOptions, rememberKeyHistory, requireSealer, SEALER } from "./sealers.ts";

export class SealedChain {
  readonly #chain: Chain;
  readonly #records: RecordStore;
  readonly #options: BlockOptions;
  readonly #lookahead = new Lookahead({
    head: () => ({ height: this.#chain.head.number, hash: this.#chain.headHash }),
    requireSeal: (number, hash, seal) => void this.#requireSealer(number, hash, seal),
  });
  #next = 0n;
  /** Set it to check the blocks against Bitcoin too. */
  checker: Checker | undefined;

  constructor(options: BlockOptions) {
    this.#chain = options.chain;
    this.#records = options.records;
    this.#options = options;
    this.resume();
  }

  /**
   * Finds the first missing block. After the machine has crashed, a block may be here without its seal. It is then
   * requested again, because other nodes that follow this one need the seal.
   */
  resume(): void {
    const [chain, records] = [this.#chain, this.#records];
    this.#next = chain.head.number + 1n;
    const first = firstHeight(chain);
    while (this.#next > first && !records.get(recordNames.seal(this.#next - 1n))) this.#next--;
  }

  get next(): bigint {
    return this.#next;
  }

  /** Resolves once everything is on disk. Call this regularly when adding many blocks, so that the disk can keep up. */
  flush(): Promise<void> {
    return this.#chain.flush();
  }

  get sealer(): Address | undefined {
    return this.#options.sealer ?? this.#records.get(SEALER);
  }

  /** Whether there is a block at this height, with which `add` would compare another. */
  has(number: bigint): boolean {
    return number > 0n && this.#chain.reader.hashAt(number) !== undefined;
  }

  /**
   * Throws `invalid` if the block can't be at this height of this chain, and `BlockRejectedError` if it fails
   * validation against Bitcoin for now. `highest` is the height of the peer that sent it.
   */
  add(number: bigint, { block: encoded, seal }: SealedBlock, highest = number): void {
    try {
      this.#add(number, encoded, seal, highest);
    } catch (error) {
      throw asBlockError(error, `Block ${number}`);
    }
    if (number === this.#next) this.#next++;
  }

  /** Fetches what may clear a rejection: newer Bitcoin blocks, or a later block with the forced transaction. */
  async investigate(
    { forcedId }: BlockRejectedError,
    fetch: (from: bigint) => Promise<readonly SealedBlock[]>,
  ): Promise<void> {
    if (!forcedId) return this.checker?.update();
    await this.#lookahead.find(forcedId, fetch).catch((error) => Promise.reject(asBlockError(error, "A later block")));
  }

  #add(number: bigint, encoded: Bytes, seal: Bytes, highest: bigint): void {
    // A block's hash is that of its header, the first item in its RLP list.
    const hash = keccak256(splitRlpList(encoded)[0] ?? encoded);
    const sealer = this.#requireSealer(number, hash, seal);
    const present = this.#chain.reader.hashAt(number);
    if (present && !areEqual(present, hash))
      throw new ConflictingChainError(
        `The sequencers have signed two blocks ${number}: ${toHex(present)}, which is here, and ${toHex(hash)}.`,
      );
    const name = recordNames.seal(number);
    this.#lookahead.requireSameHash(number, hash);
    if (!present) this.#execute(number, encoded, highest);
    if (!this.#records.get(name)) this.#records.write([...oldSeals(this.#records, this.#chain), [name, seal]]);
    if (!this.sealer) this.#records.write([[SEALER, sealer.first]]);
    rememberKeyHistory(this.#records, sealer);
  }

  #requireSealer(number: bigint, hash: Hash, seal: Bytes): Sealer {
    return requireSealer(this.#options, number, hash, seal);
  }

  #execute(number: bigint, encoded: Bytes, highest: bigint): void {
    const block = decodeBlock(encoded);
    const [epoch, headEpoch] = [epochOf(block.header), epochOf(this.#chain.head)];
    if (block.header.number !== number)
      throw new MojaveError("invalid", `Expected block ${number}, but received block ${block.header.number}.`);
    if (number === this.#chain.head.number + 1n && !areEqual(block.header.parentHash, this.#chain.headHash))
      throw new ConflictingChainError(`The sequencers' block ${number} has another parent than the newest block here.`);
    if (epoch < headEpoch)
      throw new MojaveError(
        "invalid",
        `Block ${number} (${toHex(hashHeader(block.header))}) is of epoch ${epoch}, and the chain is in epoch ${headEpoch}.`,
      );
    // Only the next block can be imported, and the checker must see no other.
    const isNext = number === this.#chain.head.number + 1n;
    const onAdded = isNext
      ? this.checker?.admit(block, { highest, isHandledLater: this.#lookahead.isHandledLater })
      : undefined;
    this.#chain.import(block);
    onAdded?.();
    this.#lookahead.onBlockAdded(number, bitcoinReferenceOf(block.header).forcedId);
  }
}

const asBlockError = (error: unknown, block: string): unknown =>
  error instanceof EvmError && INVALID_BLOCK_CODES.includes(error.code)
    ? new MojaveError("invalid", `${block} is not valid: ${error.message}`, { cause: error })
    : error;

/** The errors that are the block's fault. Others, such as a full disk, are this node's own. */
const INVALID_BLOCK_CODES: readonly EvmError["code"][] = [
  "malformed",
  "too-large",
  "invalid-block",
  "invalid-transaction",
  "unsupported",
];
