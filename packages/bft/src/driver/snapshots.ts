/**
 * State sync: a node without blocks takes the application's state from a peer. It trusts the validators' signatures,
 * not the peer.
 *
 * A snapshot holds the state after one height, and the next block's header has the hash of that state. So the next
 * block comes with the snapshot, together with its commit and the chain's state before it. The joining node checks all
 * of this, restores the snapshot, compares the hash, and stores that block as its first. From then on it starts like
 * any other node.
 */

import { whileReading } from "@coracle/base/readers";
import type { WireEndpoint } from "@coracle/wire";
import { blockProblem, isCommitted, isSignedByTrustedThird, type ValidationConfig } from "../core/check.ts";
import { hashHeader, hashValidators } from "../core/sign-bytes.ts";
import type { Header } from "../core/types.ts";
import type { ValidatorSet } from "../core/validators.ts";
import { BftError } from "../errors.ts";
import type { Application, StoredBlock } from "../types.ts";
import type { BlockStore } from "./block-store.ts";
import { pack, unpack } from "./codec.ts";

/** The proof sent with a snapshot: the next block, and the header before it, which names that block's last signers. */
export interface SnapshotOffer extends StoredBlock {
  readonly previous: Header;
}

/** A header, and the validators that its hash vouches for. */
export interface TrustedHeader {
  readonly header: Header;
  readonly validators: ValidatorSet;
}

const encodeOffer = (offer: SnapshotOffer): Buffer => pack(offer);

/** Throws BftError `invalid` if the offer proves nothing to a node that trusts the validators in `trusted`. */
export function readOffer(rules: ValidationConfig, trusted: ValidatorSet, bytes: Buffer): SnapshotOffer {
  const { block, commit, previous, ...offered } = parseProof<SnapshotOffer>(bytes);
  const { validators, lastValidators } = offered.before;
  const before = {
    ...offered.before,
    validators: withTotalPower(validators),
    lastValidators: withTotalPower(lastValidators),
  };
  const checks: readonly (readonly [problem: string, isValid: () => boolean])[] = [
    ["its commit is for another block", () => commit.hash === hashHeader(rules.crypto, block.header)],
    ["its commit has another height", () => commit.height === block.header.height],
    ["too few have signed", () => isCommitted(rules, before.validators, commit)],
    ["those who signed are strangers", () => isSignedByTrustedThird(trusted, commit)],
    ["the header before is another", () => before.hash === hashHeader(rules.crypto, previous)],
    ["the time before is another", () => before.time === previous.time && before.height === previous.height],
    [
      "the validators before are others",
      () => previous.validators === hashValidators(rules.crypto, before.lastValidators),
    ],
    ["its block does not fit", () => blockProblem(rules, before, block) === undefined],
  ];
  refuseUnless(checks);
  return { block, commit, before, previous };
}

/** Returns the validators of the block that `trust` names. Throws BftError `invalid` if the peer sent another. */
export function readTrustedHeader(
  rules: ValidationConfig,
  trust: { readonly height: number; readonly hash: string },
  bytes: Buffer,
): ValidatorSet {
  const { header, validators } = parseProof<TrustedHeader>(bytes);
  refuseUnless([
    ["the trusted block has another hash", () => hashHeader(rules.crypto, header) === trust.hash],
    ["the trusted block has another height", () => header.height === trust.height],
    ["its validators are others", () => header.validators === hashValidators(rules.crypto, validators)],
  ]);
  return withTotalPower(validators);
}

/** Calculates the total power. It is not part of the set's hash, so a peer's value can't be trusted. */
const withTotalPower = ({ members }: ValidatorSet): ValidatorSet => ({
  members,
  total: members.reduce((total, { power }) => total + power, 0),
});

function refuseUnless(checks: readonly (readonly [problem: string, isValid: () => boolean])[]): void {
  for (const [problem, isValid] of checks)
    if (!isValid()) throw new BftError("invalid", `a peer's proof was refused: ${problem}`);
}

/** Does not check the fields. A missing one makes a later check throw a TypeError, which also refuses the proof. */
function parseProof<T>(bytes: Buffer): T {
  try {
    return unpack(bytes) as T;
  } catch (cause) {
    throw new BftError("invalid", "a peer's proof is malformed", { cause });
  }
}

type SendStream = WireEndpoint["stream"];

const EMPTY = Buffer.alloc(0);

/** Sends snapshots to joining nodes. Sends only one at a time, so that they don't slow this node down. */
export class SnapshotSource {
  readonly #application: Application;
  readonly #store: BlockStore;
  readonly #stream: SendStream;
  #isSending = false;

  constructor(application: Application, store: BlockStore, stream: SendStream) {
    this.#application = application;
    this.#store = store;
    this.#stream = stream;
  }

  /**
   * Answers the method `anchor` with the trusted block's header and validators, and `proof` with the whole block and
   * its signers. Answers `snapshot` with a stream and an empty response. `snapshot-height` only asks whether there
   * is one. Rejects if this node does not have what was asked for.
   */
  async answer(from: string, method: string, payload: Buffer): Promise<Uint8Array> {
    if (method === "anchor") return this.#anchor(Number(payload.toString()));
    if (method === "proof") return this.#proof(Number(payload.toString()));
    if (method === "snapshot-height") return this.#snapshotHeight();
    if (method !== "snapshot") throw new BftError("invalid", `there is no method ${method}`);
    if (this.#isSending) throw new BftError("invalid", "another node is copying a snapshot now: try again later");
    this.#isSending = true;
    try {
      await this.#send(from);
    } finally {
      this.#isSending = false;
    }
    return EMPTY;
  }

  async #snapshotHeight(): Promise<Buffer> {
    const height = await this.#application.snapshots?.prepare?.(BigInt(this.#store.firstHeight));
    if (height === undefined) throw new BftError("invalid", "there is no snapshot here yet");
    return Buffer.from(String(height));
  }

  async #anchor(height: number): Promise<Buffer> {
    const { block, before } = await this.#read(height);
    return pack({ header: block.header, validators: before.validators });
  }

  async #proof(height: number): Promise<Buffer> {
    const { block: previous } = await this.#read(height - 1);
    return encodeOffer({ ...(await this.#read(height)), previous: previous.header });
  }

  async #read(height: number): Promise<StoredBlock> {
    const [stored] = Number.isSafeInteger(height) ? await this.#store.read(height, 0) : [];
    if (!stored) throw new BftError("invalid", `block ${height} is not here`);
    return stored;
  }

  async #send(to: string): Promise<void> {
    // After a restore there is none, and the next regular one may be hours away. The peer asks again.
    await this.#application.snapshots?.prepare?.(BigInt(this.#store.firstHeight));
    const snapshot = await this.#application.snapshots?.latest();
    if (!snapshot) throw new BftError("invalid", "there is no snapshot here yet");
    const height = Number(snapshot.height);
    await this.#store.joiningNodes.whileSendingSnapshot(to, height, () =>
      whileReading({ owner: `a snapshot for ${to}` }, snapshot.chunks, async (chunks, deadline) =>
        this.#stream(to, await this.#proof(height + 1), chunks, deadline),
      ),
    );
  }
}
