/** The first message of the handshake, in which each side names its protocol, cluster and id. */
import { WireError } from "./errors.ts";

/** Version of the framing itself. What is sent over it has its own version in `protocol`. */
const WIRE_VERSION = 1;
/** Longest frame that is accepted before the handshake is done. */
export const MAX_HELLO_BYTES = 4096;

export interface Hello {
  readonly protocol: string;
  readonly cluster: string;
  readonly id: string;
  /**
   * New for each handshake. A side that sends it has a secret and asks for proof. Earlier versions, which have no
   * proofs, ignore it.
   */
  readonly nonce?: string | undefined;
  /**
   * Whether the sender supports TLS with self-signed certificates. If both sides do but the channel is plain, someone
   * in between has prevented TLS, so they refuse it.
   */
  readonly tls?: boolean | undefined;
}

export function encodeHello({ protocol, cluster, id, nonce, tls }: Hello): Buffer {
  return Buffer.concat([Buffer.of(WIRE_VERSION), Buffer.from(JSON.stringify({ protocol, cluster, id, nonce, tls }))]);
}

/** Throws WireError `refused` with the reason if `payload` is not a hello that is compatible with `own`. */
export function checkHello(payload: Buffer, own: Hello): Hello {
  if (payload[0] !== WIRE_VERSION) {
    throw new WireError("refused", `it uses wire version ${payload[0]}, but this is version ${WIRE_VERSION}`);
  }
  const hello = parse(payload.subarray(1));
  for (const key of ["protocol", "cluster"] as const) {
    if (hello[key] !== own[key])
      throw new WireError("refused", `its ${key} is "${hello[key]}", here it is "${own[key]}"`);
  }
  return hello;
}

function parse(json: Buffer): Hello {
  try {
    const { protocol, cluster, id, nonce, tls } = JSON.parse(json.toString("utf8")) as Record<string, unknown>;
    const isNonce = nonce === undefined || typeof nonce === "string";
    if (typeof protocol === "string" && typeof cluster === "string" && isPeerId(id) && isNonce)
      return { protocol, cluster, id, nonce, tls: tls === true };
  } catch {
    // Not JSON, or not an object: refused below.
  }
  throw new WireError("refused", "its hello is malformed");
}

export function isPeerId(id: unknown): id is string {
  return typeof id === "string" && id.length > 0 && id.length <= 253;
}
