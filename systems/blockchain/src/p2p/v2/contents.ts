/**
 * The contents of a BIP 324 packet: the message's type and its payload. Common types take one byte, others a zero byte
 * and twelve characters.
 */
import { COMMAND_BYTES, commandOf, type Frame } from "../wire/frame.ts";

/** The types with a short form (BIP 324). Their position is their number, beginning with 1. */
const SHORT_TYPES: readonly string[] = [
  "addr",
  "block",
  "blocktxn",
  "cmpctblock",
  "feefilter",
  "filteradd",
  "filterclear",
  "filterload",
  "getblocks",
  "getblocktxn",
  "getdata",
  "getheaders",
  "headers",
  "inv",
  "mempool",
  "merkleblock",
  "notfound",
  "ping",
  "pong",
  "sendcmpct",
  "tx",
  "getcfilters",
  "cfilter",
  "getcfheaders",
  "cfheaders",
  "getcfcheckpt",
  "cfcheckpt",
  "addrv2",
];
const SHORT_FORMS = new Map(SHORT_TYPES.map((command, index) => [command, Buffer.from([index + 1])]));
export const LONG_TYPE_BYTES = 1 + COMMAND_BYTES;

export const typeOf = (command: string): Buffer => SHORT_FORMS.get(command) ?? longForm(command);

function longForm(command: string): Buffer {
  const type = Buffer.alloc(LONG_TYPE_BYTES);
  type.write(command, 1, COMMAND_BYTES, "latin1");
  return type;
}

const UNKNOWN_TYPE = "V2 transport error: invalid message type";

/** A type that this node does not know may be one of a later version, so the message is only ignored. */
export function frameOf(contents: Buffer): Frame {
  const [first] = contents;
  const isLong = first === 0;
  const payload = contents.subarray(isLong ? LONG_TYPE_BYTES : 1);
  const isCut = first === undefined || (isLong && contents.length < LONG_TYPE_BYTES);
  const command = isLong ? commandOf(contents.subarray(1, LONG_TYPE_BYTES)) : SHORT_TYPES[(first ?? 0) - 1];
  return isCut || command === undefined
    ? { command: "", payload: contents, fault: UNKNOWN_TYPE }
    : { command, payload };
}
