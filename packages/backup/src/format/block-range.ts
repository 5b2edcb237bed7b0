/**
 * A range's name follows from its blocks. So a listing tells an agent without a private key which blocks it need not
 * upload, and a lost range that is uploaded again serves every backup that names it. Since its bytes may then differ, a
 * manifest has no checksum of it. The envelope has one, and a restore checks every block against the tip's hash.
 *
 * @format backups: A range of a chain's blocks, `blocks/FIRST-LAST.PARENT.HASH.KEY.LEVEL.SIZE.blocks`
 * FIRST and LAST are heights. PARENT and HASH are digests of two block hashes, and KEY is a digest of the public keys.
 * LEVEL counts the range's merges, and SIZE is its size. The object is an envelope (see below) of the kind `CBLK`. The
 * body contains the blocks, oldest first, each prefixed with its length (uint32, big-endian).
 *
 * blockchain's blocks use the wire format. A mezo block is an RLP list of block and receipts, as in a backup's `chain`.
 * A mojave block is an RLP list of three items: that same block-and-receipts list, the seal, and the seal's CRC-32.
 * @since 0.3.0: the ranges. Release 0.2.0 refuses backups that refer to ranges.
 */
import { createHash } from "node:crypto";

export interface BlockRange {
  readonly first: number;
  readonly last: number;
  /** The `blockId` of the block before the first, and of the last. */
  readonly parent: string;
  readonly hash: string;
  /** The `keyId` of its public keys. */
  readonly key: string;
  /** How often smaller ranges were merged to make it. */
  readonly level: number;
  /** As it is stored. */
  readonly sizeBytes: number;
}

export const RANGE_NAME =
  /^(\d{10,16})-(\d{10,16})\.([0-9a-f]{32})\.([0-9a-f]{32})\.([0-9a-f]{16}|plain)\.(\d{1,2})\.(\d{1,10})\.blocks$/;

const digestOf = (text: string, digits: number) => createHash("sha256").update(text).digest("hex").slice(0, digits);
const pad = (height: number) => String(height).padStart(10, "0");

export const blockId = (hash: string): string => digestOf(hash, 32);
export const keyId = (recipients: readonly string[]): string =>
  recipients.length > 0 ? digestOf(recipients.toSorted().join(), 16) : "plain";

export const rangesFolder = (root: string): string => `${root}blocks/`;
export const rangeKey = (root: string, range: BlockRange): string => rangesFolder(root) + rangeName(range);
export const rangeName = ({ first, last, parent, hash, key, level, sizeBytes }: BlockRange): string =>
  [`${pad(first)}-${pad(last)}`, parent, hash, key, level, sizeBytes, "blocks"].join(".");

export function parseRangeName(name: string): BlockRange | undefined {
  const [, first, last, parent, hash, key, level, size] = RANGE_NAME.exec(name) ?? [];
  if (!parent || !hash || !key || Number(first) > Number(last)) return undefined;
  return { first: Number(first), last: Number(last), parent, hash, key, level: Number(level), sizeBytes: Number(size) };
}
