/**
 * A wallet's key pool: all its scripts, by descriptor ("branch"), to recognise payments to it. A ranged descriptor is
 * derived up to the gap limit beyond the last address that was handed out or paid. So the wallet also sees payments to
 * addresses that a copy of it handed out.
 */

import type { Descriptor } from "../../descriptors/descriptor.ts";
import { keysOf } from "../../descriptors/expression.ts";
import type { Expansion } from "../../descriptors/scripts.ts";
import { limits } from "../../limits/limits.ts";
import { isPayToScriptHash } from "../../script/programs.ts";
import { xOnly } from "../../signing/taproot-keys.ts";
import { inSlices, runToEnd, type Steps } from "../../time-slices.ts";
import { WalletError } from "../../wallet-error.ts";
import type { AddressType } from "../types.ts";
import type { AccountBranch } from "./account.ts";
import { isHardened } from "./hardened.ts";

/** BIP 44 requires at least 20. A shop needs more, since it hands out many addresses that are never paid. */
export const GAP_LIMIT = 100;

export interface BranchOptions {
  /** Without private keys. */
  readonly descriptor: Descriptor;
  /** The descriptor as text, with its checksum. No two branches of a wallet have the same. */
  readonly text: string;
  /** Undefined for an imported descriptor. */
  readonly account?: AccountBranch | undefined;
  /** Whether new addresses of its type come from here. */
  readonly isActive: boolean;
  /** Whether its scripts are for change. */
  readonly isChange: boolean;
  /** The height from which the chain is searched for its scripts. */
  readonly birthday: number;
  /** The height from which this node has read its history before. Pruning has kept that history since. */
  readonly keptFrom?: number | undefined;
  /** In seconds since 1970, as the user gave it. */
  readonly timestamp?: number | undefined;
  /** The first index, and the first index after all that were handed out or paid. */
  readonly start?: number | undefined;
  readonly next: number;
  /** The end of the range to derive (exclusive). Payments near it extend the range. */
  readonly end?: number | undefined;
  /** How many addresses to watch after the last used one. */
  readonly lookAhead: number;
}

export interface Branch
  extends Readonly<Omit<BranchOptions, "isActive" | "isChange" | "birthday" | "keptFrom" | "next" | "lookAhead">> {
  isActive: boolean;
  isChange: boolean;
  birthday: number;
  keptFrom?: number | undefined;
  next: number;
  lookAhead: number;
  readonly start: number;
  /** The first index that has not been derived. */
  end: number;
  /** In ascending order of their indexes. */
  readonly scripts: OwnedScript[];
}

export interface OwnedScript {
  readonly branch: Branch;
  readonly index: number;
  readonly script: Buffer;
  /** The script's public key. Undefined unless it has exactly one. */
  readonly publicKey: Buffer | undefined;
}

const sameType = (a: Branch, b: Branch): boolean => a.descriptor.outputType === b.descriptor.outputType;

const emptyBranch = (options: BranchOptions): Branch => {
  const start = options.start ?? 0;
  return { ...options, start, end: start, scripts: [] };
};

const endOf = ({ end = 0, next, lookAhead }: BranchOptions): number => Math.max(end, next + lookAhead);
/** BIP 32 has no further indexes without the private key. */
const MAX_END_INDEX = 2 ** 31;

const keyCount = ({ descriptor, start = 0 }: BranchOptions, end: number): number =>
  (descriptor.isRange ? end - start : 1) * Math.max(1, keysOf(descriptor.expression).length);

const scriptKey = (script: Buffer): string => script.toString("latin1");

export class KeyPool {
  readonly #branches: Branch[] = [];
  readonly #byScript = new Map<string, OwnedScript>();
  readonly #byPublicKey = new Map<string, OwnedScript[]>();
  /** The lengths of all our scripts. Most scripts of a block can be ruled out by length alone. */
  readonly #scriptLengths = new Set<number>();
  #size = 0;
  #version = 0;

  constructor(branches: readonly BranchOptions[] = []) {
    for (const branch of branches) this.add(branch);
  }

  get branches(): readonly Branch[] {
    return this.#branches;
  }

  get size(): number {
    return this.#size;
  }

  /** Increases with each new script. */
  get version(): number {
    return this.#version;
  }

  /** Replaces the branch with the same descriptor, if there is one. */
  add(options: BranchOptions): Branch {
    const branch = emptyBranch(options);
    this.#derive(branch, endOf(options));
    this.#put(branch);
    return branch;
  }

  /** As `add`, but yields to the event loop while it derives a long range. */
  async addInSlices(options: BranchOptions): Promise<Branch> {
    const branch = emptyBranch(options);
    await inSlices(this.#deriveSteps(branch, endOf(options)));
    this.#put(branch);
    return branch;
  }

  remove(branch: Branch): void {
    this.#branches.splice(this.#branches.indexOf(branch), 1);
    this.#unindex(branch);
  }

  #unindex(branch: Branch): void {
    this.#size -= branch.scripts.length;
    const indexedScripts = branch.scripts.filter(
      ({ script }) => this.#byScript.get(scriptKey(script))?.branch === branch,
    );
    for (const { script } of indexedScripts) this.#byScript.delete(scriptKey(script));
    // Other descriptors may have some of the same scripts.
    for (const { scripts } of indexedScripts.length > 0 ? this.#branches : [])
      for (const owned of scripts)
        if (!this.#byScript.has(scriptKey(owned.script))) this.#byScript.set(scriptKey(owned.script), owned);
    // If each script has exactly one key, only those keys need a visit. Otherwise search the whole index.
    const singleKeys = branch.scripts.flatMap(({ publicKey }) =>
      publicKey ? xOnly(publicKey).toString("latin1") : [],
    );
    for (const key of singleKeys.length === branch.scripts.length ? singleKeys : [...this.#byPublicKey.keys()]) {
      const others = (this.#byPublicKey.get(key) ?? []).filter((owned) => owned.branch !== branch);
      if (others.length > 0) this.#byPublicKey.set(key, others);
      else this.#byPublicKey.delete(key);
    }
  }

  #put(branch: Branch): void {
    const at = this.#branches.findIndex(({ text }) => text === branch.text);
    if (at < 0) return void this.#branches.push(branch);
    const replaced = this.#branches[at]!;
    this.#branches[at] = branch;
    this.#unindex(replaced);
  }

  find(text: string): Branch | undefined {
    return this.#branches.find((branch) => branch.text === text);
  }

  /** The branch from which new addresses of this type come. Imported ones take precedence over accounts. */
  active(type: AddressType, isChange: boolean): Branch | undefined {
    const candidates = this.#branches.filter(
      (branch) => branch.isActive && branch.isChange === isChange && branch.descriptor.outputType === type,
    );
    return candidates.find(({ account }) => !account) ?? candidates[0];
  }

  /** Makes this branch the source of new addresses of its type, in place of any other imported descriptor. */
  activate(branch: Branch): void {
    for (const other of this.#branches)
      if (!other.account && other.isChange === branch.isChange && sameType(other, branch)) other.isActive = false;
    branch.isActive = true;
  }

  /** All accounts share one birthday, since the wallet file stores only one for them. */
  lowerBirthday(branch: Branch, height: number): void {
    const sharing = branch.account ? this.#branches.filter(({ account }) => account) : [branch];
    for (const each of sharing) each.birthday = Math.min(each.birthday, height);
  }

  ownerOf(script: Buffer): OwnedScript | undefined {
    return this.#scriptLengths.has(script.length) ? this.#byScript.get(scriptKey(script)) : undefined;
  }

  /** Our scripts that contain a public key. Accepts compressed keys, and the 32-byte keys of taproot. */
  ownersOfKey(publicKey: Buffer): readonly OwnedScript[] {
    return this.#byPublicKey.get(xOnly(publicKey).toString("latin1")) ?? [];
  }

  /**
   * What `handOut` would return next. Throws `no-addresses` if that takes private keys and the wallet is locked, and
   * `bad-file` if somebody exchanged the key in the file.
   */
  peek({ scripts, next, start, descriptor }: Branch): OwnedScript {
    const owned = scripts[next - start];
    if (!owned) throw new WalletError("no-addresses", "Error: Keypool ran out, please call keypoolrefill first");
    if (!isHardened(descriptor) || descriptor.isGenuine(next)) return owned;
    throw new WalletError(
      "bad-file",
      "The wallet's next address does not belong to its private keys: the file was altered. Restore the wallet from a backup.",
    );
  }

  /** The next unused script of a branch. It is never handed out again. */
  handOut(branch: Branch): OwnedScript {
    const owned = this.peek(branch);
    this.markUsed(owned);
    return owned;
  }

  /** Records that a script was handed out or paid. Returns whether this was new, in which case scripts were added. */
  markUsed({ branch, index }: Pick<OwnedScript, "branch" | "index">): boolean {
    if (index < branch.next) return false;
    branch.next = index + 1;
    this.#derive(branch, branch.next + branch.lookAhead);
    return true;
  }

  /** Watches at least this many addresses after the last used one of each active branch. Throws `bad-argument`. */
  *extendLookAhead(count: number): Steps<void> {
    const active = this.#branches.filter(({ isActive }) => isActive);
    this.requireRoom(active.map((branch) => ({ ...branch, lookAhead: count })));
    for (const branch of active) {
      yield* this.#deriveSteps(branch, branch.next + count);
      branch.lookAhead = Math.max(branch.lookAhead, count);
    }
  }

  /** As `markUsed`, for an index that may lie far ahead. */
  *skipTo(branch: Branch, next: number): Steps<void> {
    yield* this.#deriveSteps(branch, next + branch.lookAhead);
    this.markUsed({ branch, index: next - 1 });
  }

  /**
   * Throws `bad-argument` if the wallet would have too many keys with these branches, which are new or wider. All keys
   * stay in memory and are derived again at each start, so a wallet with too many could never be loaded again.
   */
  requireRoom(branches: readonly BranchOptions[]): void {
    const keys = new Map(this.#branches.map((branch) => [branch.text, keyCount(branch, branch.end)]));
    const sum = (): number => [...keys.values()].reduce((all, count) => all + count, 0);
    const before = sum();
    for (const branch of branches)
      keys.set(branch.text, Math.max(keys.get(branch.text) ?? 0, keyCount(branch, endOf(branch))));
    if (sum() <= Math.max(before, limits.watchedKeys)) return;
    throw new WalletError(
      "bad-argument",
      `A wallet watches at most ${limits.watchedKeys} keys, and would have ${sum()}. Choose a smaller range, or give the node more memory`,
    );
  }

  /** All scripts that were handed out or paid. */
  *handedOut(): Iterable<OwnedScript> {
    for (const { scripts, next } of this.#branches)
      for (const owned of scripts) {
        if (owned.index >= next) break;
        yield owned;
      }
  }

  /** Derives what is missing, after a locked wallet was unlocked. */
  refill(): void {
    for (const branch of this.#branches) this.#derive(branch, branch.next + branch.lookAhead);
  }

  /**
   * Derives the scripts below `end`. A descriptor without a range has only those of index 0. Ends earlier where that
   * takes private keys and the wallet is locked.
   */
  #derive(branch: Branch, end: number): void {
    runToEnd(this.#deriveSteps(branch, end));
  }

  *#deriveSteps(branch: Branch, end: number): Steps<void> {
    const last = branch.descriptor.isRange ? Math.min(end, MAX_END_INDEX) : 1;
    while (branch.end < last) {
      const expansion = branch.descriptor.expand(branch.end);
      if (!expansion) return;
      const { scripts, keys } = expansion;
      const publicKey = keys.length === 1 ? keys[0]!.publicKey : undefined;
      for (const script of scripts) {
        const owned = { branch, index: branch.end, script, publicKey };
        branch.scripts.push(owned);
        this.#size += 1;
        this.#version += 1;
        this.#scriptLengths.add(script.length);
        this.#byScript.set(scriptKey(script), owned);
      }
      for (const { publicKey: key } of keys) this.#addKey(xOnly(key).toString("latin1"), branch.scripts.at(-1)!);
      branch.end++;
      yield;
    }
  }

  #addKey(key: string, owned: OwnedScript): void {
    const known = this.#byPublicKey.get(key);
    if (known) known.push(owned);
    else this.#byPublicKey.set(key, [owned]);
  }
}

/** The scripts and public keys that are needed to spend an output. Undefined if its descriptor is not solvable. */
export function solutionOf({ branch, index, script }: OwnedScript): Expansion | undefined {
  if (!branch.descriptor.isSolvable) return undefined;
  const expansion = expansionOf(branch, index);
  // `combo()` has a script with a redeem script beside others without one.
  return isPayToScriptHash(script) ? expansion : { ...expansion, redeemScript: undefined };
}

/** The scripts and keys of a branch at an index that it has derived. */
export const expansionOf = ({ descriptor }: Pick<Branch, "descriptor">, index: number): Expansion =>
  descriptor.expand(index)!;
