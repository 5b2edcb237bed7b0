/** Decodes DNS messages from any client, and encodes answers that fit into what the client can receive. */
import { type Answer, decode, encode, type OptAnswer, type Packet, type Question } from "dns-packet";
import type { Resolution } from "./resolve.ts";

const flag = { authoritative: 0x400, truncated: 0x200, recursionDesired: 0x100, recursionAvailable: 0x80 } as const;
const HEADER_BYTES = 12;
const MIN_UDP_BYTES = 512;
/** The largest datagram that is ever sent, even if a client accepts more. This is the common limit of EDNS. */
const MAX_UDP_BYTES = 4096;
export const MAX_TCP_BYTES = 65_535;

export interface Query {
  readonly id: number;
  readonly opcode: number;
  readonly flags: number;
  /** Undefined if the message does not contain exactly one valid question. */
  readonly question: Question | undefined;
  readonly edns: boolean;
  /** The maximum size of an answer over UDP. */
  readonly udpBytes: number;
}

/** Parses a query (RFC 1035 4.1). Undefined if it must get no answer: it has no full header, or is a response. */
export function readQuery(bytes: Buffer): Query | undefined {
  if (bytes.length < HEADER_BYTES || (bytes.readUInt8(2) & 0x80) !== 0) return undefined;
  const packet = isShapedAsQuery(bytes) ? tryDecode(bytes) : undefined;
  const opt = packet?.additionals?.find((record): record is OptAnswer => record.type === "OPT");
  return {
    id: bytes.readUInt16BE(0),
    opcode: (bytes.readUInt8(2) >> 3) & 0xf,
    flags: bytes.readUInt16BE(2) & 0x7fff,
    question: packet?.questions?.length === 1 ? packet.questions[0] : undefined,
    edns: opt !== undefined,
    udpBytes: Math.min(MAX_UDP_BYTES, Math.max(MIN_UDP_BYTES, opt?.udpPayloadSize ?? MIN_UDP_BYTES)),
  };
}

/**
 * Checks the header's counts of questions, answers, authorities and additionals, as other servers do. Compressed names
 * refer to each other, so a message with thousands of them would take long to decode.
 */
const isShapedAsQuery = (bytes: Buffer): boolean =>
  bytes.readUInt16BE(4) === 1 &&
  bytes.readUInt16BE(6) <= 1 &&
  bytes.readUInt16BE(8) <= 1 &&
  bytes.readUInt16BE(10) <= 2;

function tryDecode(bytes: Buffer): Packet | undefined {
  try {
    return decode(bytes);
  } catch {
    // The decoder throws if the message is malformed. The caller then answers FORMERR.
    return undefined;
  }
}

/**
 * Encodes the answer to `query` in at most `maxBytes`. If it is too long, first the additional records are dropped,
 * then answers. In the second case the flag TC is set.
 */
export function writeResponse(query: Query, resolution: Resolution, maxBytes: number): Buffer {
  const whole = encodeWith(query, resolution, resolution.answers, [...resolution.additionals], false);
  if (whole.length <= maxBytes) return whole;
  const withoutAdditionals = encodeWith(query, resolution, resolution.answers, [], false);
  if (withoutAdditionals.length <= maxBytes) return withoutAdditionals;
  return encodeWith(query, { ...resolution, authorities: [] }, answersThatFit(query, resolution, maxBytes), [], true);
}

/** An empty answer with an error code: FORMERR, NOTIMP, REFUSED or SERVFAIL. */
export const writeRefusal = (query: Query, rcode: number): Buffer =>
  writeResponse(query, { rcode, answers: [], authorities: [], additionals: [] }, MIN_UDP_BYTES);

function encodeWith(
  query: Query,
  { rcode, authorities }: Resolution,
  answers: readonly Answer[],
  additionals: Answer[],
  truncated: boolean,
): Buffer {
  const flags =
    rcode |
    (query.opcode << 11) |
    flag.authoritative |
    flag.recursionAvailable |
    (query.flags & flag.recursionDesired) |
    (truncated ? flag.truncated : 0);
  return encode({
    type: "response",
    id: query.id,
    flags,
    questions: query.question ? [query.question] : [],
    answers: [...answers],
    authorities: [...authorities],
    additionals: query.edns ? [...additionals, optRecord] : additionals,
  });
}

/** As many of the first answers as fit, found by bisection. */
function answersThatFit(query: Query, resolution: Resolution, maxBytes: number): readonly Answer[] {
  let fits = 0;
  let tooMany = resolution.answers.length;
  while (tooMany - fits > 1) {
    const middle = (fits + tooMany) >> 1;
    const size = encodeWith(
      query,
      { ...resolution, authorities: [] },
      resolution.answers.slice(0, middle),
      [],
      true,
    ).length;
    if (size <= maxBytes) fits = middle;
    else tooMany = middle;
  }
  return resolution.answers.slice(0, fits);
}

/** Announces EDNS (RFC 6891). A payload of 1232 bytes is never fragmented, even over IPv6. */
const optRecord: OptAnswer = {
  name: ".",
  type: "OPT",
  udpPayloadSize: 1232,
  extendedRcode: 0,
  ednsVersion: 0,
  flags: 0,
  flag_do: false,
  options: [],
};
