/**
 * Reads and writes the sign state: what this validator signed last, which keeps it from signing twice. The file has the
 * fields of CometBFT's `priv_validator_state.json`, so files made by CometBFT's tools can be read. Further fields hold
 * what this node needs to continue after a crash. Never restore this file from a backup: only the newest version is
 * safe. To move a validator, copy it only after the node has stopped for good.
 */

import { readFile } from "node:fs/promises";
import { checkedJson, DamageError, damageIn, parseCheckedJson } from "@coracle/base/integrity";
import { replaceFile } from "@coracle/wal";
import { SIGN_STEPS } from "../core/signer.ts";
import type { Block, DurableState, SignState, ValidBlock } from "../core/types.ts";
import { BftError } from "../errors.ts";

interface SignStateJson {
  readonly height: string | number;
  readonly round: number;
  readonly step: number;
  readonly signbytes?: string;
  readonly signature?: string;
  readonly votes?: DurableState["votes"];
  readonly locked?: DurableState["locked"];
  readonly valid?: Omit<ValidBlock, "block"> & { readonly block: Omit<Block, "payload">; readonly payload: string };
}

/** When this resolves, the file and its folder are durable. */
export async function writeSignState(path: string, { signed, votes, locked, valid }: DurableState): Promise<void> {
  const { height, round, step, text, signature } = signed;
  const stored: SignStateJson = {
    height: String(height),
    round,
    step,
    signature,
    signbytes: Buffer.from(text).toString("hex").toUpperCase(),
    votes,
    ...(locked && { locked }),
    ...(valid && { valid: withoutBytes(valid) }),
  };
  await replaceFile(path, [Buffer.from(`${checkedJson(stored)}\n`)]);
}

/** The height at which the validator has signed last in this chain, or 0. Rejects as `openBft` does if it is damaged. */
export const lastSignedHeight = async (path: string, chainId: string): Promise<number> =>
  (await readSignState(path, chainId))?.signed.height ?? 0;

/**
 * Returns undefined if there is no sign state, if its height is 0, or if it is of another chain, whose signatures can't
 * be contradicted in this one. Throws BftError `corrupt` if the file is damaged, because signing without it could
 * contradict earlier signatures.
 */
export async function readSignState(path: string, chainId: string): Promise<DurableState | undefined> {
  const content = await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return undefined;
    throw new BftError("failed", `the sign state ${path} can't be read`, { cause: error });
  });
  if (content === undefined) return undefined;
  try {
    const durable = parse(parseCheckedJson(content, path) as unknown as SignStateJson);
    return durable && (chainOf(durable.signed) ?? chainId) === chainId ? durable : undefined;
  } catch (error) {
    const cause = damageIn(error)
      ? error
      : new DamageError({ file: path, problem: "its fields are not valid" }, { cause: error });
    throw new BftError(
      "corrupt",
      `The sign state ${path} is corrupt, and nothing was signed. If no other node uses this validator's key, remove the file: the node then watches before it signs.`,
      { cause },
    );
  }
}

/**
 * Undefined for a text in another program's format. Files of earlier releases have no checksum, so this also compares
 * the position with the one in the signed text.
 */
function chainOf({ text, height, round, step }: SignState): string | undefined {
  const [, chainId, type, position] = /^([\w.-]+)\n(proposal|prevote|precommit)\n(\d+\n\d+)\n/.exec(text) ?? [];
  if (chainId && (position !== `${height}\n${round}` || SIGN_STEPS[type as keyof typeof SIGN_STEPS] !== step))
    throw new BftError("corrupt", "height, round and step are not those that were signed");
  return chainId;
}

function parse({
  height,
  round,
  step,
  signbytes = "",
  signature = "",
  votes = [],
  locked,
  valid,
}: SignStateJson): DurableState | undefined {
  const text = Buffer.from(signbytes, "hex").toString();
  const signed: SignState = { height: Number(height), round, step, text, signature };
  if (![signed.height, round, step].every((value) => Number.isSafeInteger(value) && value >= 0))
    throw new BftError("corrupt", "height, round and step must be whole numbers");
  if (signed.height === 0) return undefined;
  return { signed, votes, locked, valid: valid && { ...valid, block: withPayload(valid.block, valid.payload) } };
}

/** Encodes the payload as base64, because JSON can't hold bytes. */
function withoutBytes(valid: ValidBlock): NonNullable<SignStateJson["valid"]> {
  const { payload, ...block } = valid.block;
  return { ...valid, block, payload: Buffer.from(payload).toString("base64") };
}

const withPayload = (block: Omit<Block, "payload">, payload: string): Block => ({
  ...block,
  payload: Buffer.from(payload, "base64"),
});
