/**
 * Reads and writes the sign state: what this validator signed last, which keeps it from signing twice. The file has the
 * fields of CometBFT's `priv_validator_state.json`, so files made by CometBFT's tools can be read. Further fields hold
 * what this node needs to continue after a crash. Never restore this file from a backup: only the newest version is
 * safe. To move a validator, copy it only after the node has stopped for good.
 */
import { readFile } from "node:fs/promises";
import { replaceFile } from "@coracle/wal";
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
  await replaceFile(path, [Buffer.from(`${JSON.stringify(stored)}\n`)]);
}

/**
 * Returns undefined if there is no sign state, or if its height is 0. Throws BftError `corrupt` if the file can't be
 * parsed, because signing without it could contradict earlier signatures.
 */
export async function readSignState(path: string): Promise<DurableState | undefined> {
  const content = await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return undefined;
    throw new BftError("failed", `the sign state ${path} can't be read`, { cause: error });
  });
  if (content === undefined) return undefined;
  try {
    return parse(JSON.parse(content) as SignStateJson);
  } catch (cause) {
    throw new BftError(
      "corrupt",
      `The sign state ${path} is corrupt, and nothing was signed. If no other node uses this validator's key, remove the file: the node then watches before it signs.`,
      { cause },
    );
  }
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
