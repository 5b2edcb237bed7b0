/**
 * Carries out a request only once, however often its client repeats it under the same `Idempotency-Key`
 * (draft-ietf-httpapi-idempotency-key-header).
 *
 * A payment's answer is on disk before the payment goes out. After a crash in between, the wallet's own file says
 * whether it did. So there is no moment at which a crash makes a repeated request pay twice.
 *
 * @format blockchain: `idempotency-keys.json`, beside the wallets
 * The answers to recent requests with an `Idempotency-Key`.
 * @since preview 2: the file, which older releases ignore.
 */

import { createHash } from "node:crypto";
import { dirname, join, resolve } from "node:path";
import { codeOf } from "@coracle/base";
import { createSerialQueue } from "@coracle/base/async";
import { checkedJson, parseCheckedJson } from "@coracle/base/integrity";
import { readText } from "@coracle/base/text";
import { type Logger, silentLogger } from "@coracle/pod";
import { BlockchainError, messageOf } from "../errors.ts";
import type { Wallets } from "../wallet/api.ts";
import { removePartial, replaceFile } from "../wallet/file/durable.ts";
import { WalletError } from "../wallet-error.ts";

/** A request that its client may repeat. */
export interface IdempotentRequest {
  /** Chosen by the client. */
  readonly key: string;
  /** The request's route, parameters and body. */
  readonly request: unknown;
}

/** What a request creates: a payment of this wallet or, without `txid`, the wallet itself. */
export interface RequestEffect {
  readonly wallet: string;
  readonly txid?: string;
}

/** Must call `remember` before it pays, so that a retry after a crash gets this answer if the payment went out. */
export type Task<T> = (remember: (answer: T, effect: RequestEffect) => Promise<void>) => Promise<T>;

export interface IdempotencyStore {
  /**
   * Resolves with the first answer if its effect has taken place. If not, nothing happened, and the client may try
   * again. Rejects with `key-reused` or `in-progress`. Without a key, the task is always carried out.
   */
  once<T>(repeatable: IdempotentRequest | undefined, task: Task<T>): Promise<T>;
  /** What a request with this key has made, or was about to make. */
  find(key: string): RequestEffect | undefined;
}

interface StoredResponse {
  readonly key: string;
  /** A hash of the request's route, parameters and body. */
  readonly request: string;
  /** Milliseconds since 1970. */
  readonly at: number;
  /** The request's effect. Don't rename this field: it is stored on disk. */
  readonly made: RequestEffect;
  readonly answer: unknown;
}

/**
 * @limit blockchain: `Idempotency-Key` values that a webserver remembers | the oldest key is forgotten. Repeating its
 * request pays a second time
 */
const MAX_ANSWERS = 1000;
/** @limit blockchain: how long a webserver remembers an `Idempotency-Key` | repeating the request pays a second time */
const MAX_AGE_MS = 24 * 3_600_000;

export interface IdempotencyOptions {
  readonly wallets: Pick<Wallets, "get" | "names">;
  readonly now: () => number;
  readonly known?: readonly StoredResponse[];
  /** Resolves once the answers are on disk. */
  readonly save?: (answers: readonly StoredResponse[]) => Promise<void>;
}

export function createIdempotencyStore({ wallets, now, known = [], save }: IdempotencyOptions): IdempotencyStore {
  const answers = new Map(known.map((one) => [one.key, one]));
  const running = new Set<string>();
  const find = (key: string): StoredResponse | undefined => {
    const found = answers.get(key);
    return found && now() - found.at < MAX_AGE_MS ? found : undefined;
  };
  const remember = async (fresh: StoredResponse): Promise<void> => {
    answers.delete(fresh.key);
    answers.set(fresh.key, fresh);
    for (const [key, { at }] of answers)
      if (answers.size > MAX_ANSWERS || now() - at >= MAX_AGE_MS) answers.delete(key);
    await save?.([...answers.values()]);
  };
  return {
    find: (key) => find(key)?.made,
    once: async (repeatable, task) => {
      if (repeatable === undefined) return task(async () => undefined);
      const { key } = repeatable;
      if (running.has(key))
        throw new BlockchainError("in-progress", "The first request with this Idempotency-Key is still being answered");
      const request = hashOf(repeatable.request);
      const first = find(key) as (StoredResponse & { readonly answer: never }) | undefined;
      if (first && exists(wallets, first.made)) {
        if (first.request === request) return first.answer;
        throw new BlockchainError("key-reused", "This Idempotency-Key belongs to another request. Choose a new one.");
      }
      running.add(key);
      try {
        return await task((answer, effect) => remember({ key, request, at: now(), made: effect, answer }));
      } finally {
        running.delete(key);
      }
    },
  };
}

/**
 * Whether the first request's effect took place. Looks in that request's wallet, even if the repeated request names
 * another. Throws `scanning` while that wallet is rescanning.
 */
function exists(wallets: IdempotencyOptions["wallets"], { wallet: name, txid }: RequestEffect): boolean {
  const wallet = wallets.get(name);
  // A wallet that is not loaded may have paid.
  if (txid === undefined || wallet === undefined) return wallets.names().includes(name);
  if (wallet.info().scanning) throw new WalletError("scanning", "The wallet is scanning blocks: try again later");
  return wallet.transaction(txid) !== undefined;
}

/** The order of the fields does not matter. Passphrases are left out: short ones could be guessed from the hash. */
const hashOf = (request: unknown): string =>
  createHash("sha256")
    .update(JSON.stringify(sorted(request)))
    .digest("hex");

function sorted(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(sorted);
  return Object.entries(value)
    .filter(([name]) => name !== "passphrase")
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, each]) => [name, sorted(each)]);
}

export const idempotencyPath = (walletFile: string): string =>
  join(dirname(resolve(walletFile)), "idempotency-keys.json");

/** Keeps the answers in a file beside the wallets. */
export async function openIdempotencyStore(
  path: string,
  { logger, ...options }: Pick<IdempotencyOptions, "wallets" | "now"> & { readonly logger: Logger },
): Promise<IdempotencyStore> {
  await removePartial(path).catch(() => undefined);
  const known = await readAnswers(path, logger);
  if (!known) return refusingKeys;
  const enqueue = createSerialQueue();
  return createIdempotencyStore({
    ...options,
    known,
    save: (answers) => enqueue(() => writeAnswers(path, answers)),
  });
}

/** Without the earlier answers, a repeated request would pay twice. All else goes on. */
const refusingKeys: IdempotencyStore = {
  find: () => undefined,
  once: async (repeatable, task) => {
    if (repeatable === undefined) return task(async () => undefined);
    throw new BlockchainError(
      "busy",
      "The record of Idempotency-Keys is damaged, so nothing was done. The node's log says more.",
    );
  },
};

/** Undefined if the file is unreadable. That must not keep the webserver, and so the wallets, from starting. */
async function readAnswers(path: string, logger: Logger): Promise<readonly StoredResponse[] | undefined> {
  try {
    return answersIn(await readText(path), path);
  } catch (error) {
    if (codeOf(error) === "ENOENT" || codeOf(error) === "ENOTDIR") return [];
    logger.error(
      "requests with an Idempotency-Key are refused; once no client repeats one, delete this file and restart",
      { path, error: messageOf(error) },
    );
    return undefined;
  }
}

/** Throws if the text of the file is damaged. */
function answersIn(text: string, path: string): readonly StoredResponse[] {
  const { format, answers } = parseCheckedJson(text, path);
  if (format === 1 && Array.isArray(answers)) return answers as readonly StoredResponse[];
  throw new BlockchainError("malformed", `${path} has another format`);
}

export function areAnswersDamaged(text: string): boolean {
  try {
    answersIn(text, "the answers");
    return false;
  } catch {
    return true;
  }
}

const writeAnswers = (path: string, answers: readonly StoredResponse[]): Promise<void> =>
  replaceFile(path, `${checkedJson({ format: 1, answers })}\n`);

/**
 * Adds a backup's answers to a stopped node's file. A damaged file stays, since it may have had later answers. A node
 * without answers gets even a damaged file, so that it refuses repeated requests instead of paying twice.
 */
export async function importAnswers(path: string, saved: string): Promise<void> {
  const present = await readAnswers(path, silentLogger);
  if (!present) return;
  if (areAnswersDamaged(saved)) return present.length > 0 ? undefined : replaceFile(path, saved);
  const byKey = new Map([...answersIn(saved, path), ...present].map((answer) => [answer.key, answer]));
  await writeAnswers(path, [...byKey.values()]);
}

/** Reads the header. It is a quoted string in the draft, and bare in most clients. */
export function idempotencyKeyIn(header: string | readonly string[] | undefined): string | undefined {
  if (header === undefined) return undefined;
  const key = String(header).replace(/^"(.*)"$/, "$1");
  if (/^[ -~]{1,255}$/.test(key)) return key;
  throw new BlockchainError("bad-request", "Idempotency-Key must have 1 to 255 ASCII characters");
}
