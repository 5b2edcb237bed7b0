/**
 * Encodes messages and stored blocks: the length of the head (u32, big-endian), the head as JSON, and the block's raw
 * payload. A peer's message is checked against the schema ("shape", see shapes.ts) of its type when it is decoded.
 */
import { WireError } from "@coracle/wire";
import type {
  Block,
  Commit,
  CommitSignature,
  Evidence,
  Extension,
  Header,
  Message,
  Proposal,
  Vote,
} from "../core/types.ts";
import { MAX_VALIDATORS } from "../core/validators.ts";
import { bool, list, number, oneOf, optional, record, type Shape, text } from "./shapes.ts";

const EMPTY = new Uint8Array(0);
/** The application chooses the length of its hashes: 32 bytes in most cases, and never more than 64. */
const hash = text(128);
const signature = text(128);

const extension = record<Extension>({ data: text(2 << 20), signature });
const vote = record<Vote>({
  type: oneOf("prevote", "precommit"),
  height: number,
  round: number,
  hash: optional(hash),
  validator: hash,
  signature,
  extension: optional(extension),
});
const commit = record<Commit>({
  height: number,
  round: number,
  hash,
  signatures: list(
    record<CommitSignature>({ validator: hash, signature, extension: optional(extension) }),
    MAX_VALIDATORS,
  ),
});
const header = record<Header>({
  height: number,
  time: number,
  proposer: hash,
  previous: hash,
  appHash: hash,
  validators: hash,
  lastCommit: hash,
  evidence: hash,
  payload: hash,
});
/** The payload is not part of the JSON: `decodeMessage` attaches it after the check. */
const block = record<Block>({
  header,
  lastCommit: optional(commit),
  evidence: list(record<Evidence>({ first: vote, second: vote }), 64),
  payload: () => EMPTY,
});
const proposal = record<Proposal>({ height: number, round: number, validRound: number, hash, signature });

type MessageShapes = { readonly [Type in Message["type"]]: Shape<Extract<Message, { readonly type: Type }>> };
const type = <T extends string>(name: T): Shape<T> => oneOf(name);
const bitArray = text(MAX_VALIDATORS);

const SHAPES: MessageShapes = {
  vote: record({ type: type("vote"), vote }),
  proposal: record({ type: type("proposal"), proposal, block, proof: list(vote, MAX_VALIDATORS) }),
  block: record({ type: type("block"), block }),
  decided: record({ type: type("decided"), block, commit }),
  status: record({
    type: type("status"),
    height: number,
    round: number,
    hasProposal: bool,
    blocks: list(hash, 8),
    prevotes: bitArray,
    precommits: bitArray,
    isPaused: optional(bool),
  }),
  "ask-proposal": record({ type: type("ask-proposal"), height: number, round: number }),
  "ask-block": record({ type: type("ask-block"), height: number, hash }),
  "ask-decided": record({ type: type("ask-decided"), height: number }),
};

/** Encodes `value` as JSON, except for the payload of its field `block`, if it has one. */
export function pack(value: object): Buffer {
  const { block: packed } = value as { readonly block?: Block };
  const head = Buffer.from(JSON.stringify(packed ? { ...value, block: { ...packed, payload: undefined } } : value));
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(head.length);
  return Buffer.concat([length, head, packed?.payload ?? EMPTY]);
}

/** Throws RangeError or SyntaxError if the bytes are corrupt. The payload shares their memory. */
export function unpack(bytes: Buffer): unknown {
  const end = 4 + bytes.readUInt32BE(0);
  if (end > bytes.length) throw new RangeError("a head longer than its message");
  const value = JSON.parse(bytes.toString("utf8", 4, end)) as { readonly block?: object } | null;
  return value?.block ? { ...value, block: { ...value.block, payload: bytes.subarray(end) } } : value;
}

export const encodeMessage = (message: Message): Buffer => pack(message);

/** Throws WireError `protocol` if the bytes are corrupt, which closes the connection. */
export function decodeMessage(bytes: Buffer): Message {
  const value = unpackOrRefuse(bytes) as { readonly type?: unknown; readonly block?: Pick<Block, "payload"> } | null;
  const name = value?.type;
  if (typeof name !== "string" || !Object.hasOwn(SHAPES, name))
    throw new WireError("protocol", "a message of an unknown kind");
  const message = SHAPES[name as Message["type"]](value);
  return "block" in message && value?.block
    ? { ...message, block: { ...message.block, payload: value.block.payload } }
    : message;
}

function unpackOrRefuse(bytes: Buffer): unknown {
  try {
    return unpack(bytes);
  } catch (cause) {
    throw new WireError("protocol", "a malformed message", { cause });
  }
}
