/**
 * Reads certificate signing requests (PKCS#10, RFC 2986): the parts that the certificate repeats, and whether the
 * sender holds the key. It supports only the DER forms that such a request contains, and refuses anything else as
 * unreadable.
 */
import { createPublicKey, type KeyObject, verify } from "node:crypto";

export interface CertificateRequest {
  /** The DER encoding of the subject's name. */
  readonly subject: Buffer;
  readonly commonName: string;
  readonly organizations: readonly string[];
  readonly publicKey: KeyObject;
}

interface Element {
  readonly tag: number;
  readonly content: Buffer;
  /** The element including its tag and length. */
  readonly whole: Buffer;
}

const SEQUENCE = 0x30;
const SET = 0x31;
const OBJECT_ID = 0x06;
const BIT_STRING = 0x03;
const INTEGER = 0x02;

/** The object identifiers that matter here: their DER encoding in hexadecimal. */
const ids = { commonName: "550403", organization: "55040a" };

/** The hash that each signature algorithm uses, by the algorithm's identifier. */
const hashes: Readonly<Record<string, string | null>> = {
  "2a864886f70d01010b": "sha256", // RSA
  "2a864886f70d01010c": "sha384",
  "2a864886f70d01010d": "sha512",
  "2a8648ce3d040302": "sha256", // ECDSA
  "2a8648ce3d040303": "sha384",
  "2a8648ce3d040304": "sha512",
  "2b6570": null, // Ed25519
};

const MAX_BYTES = 64 << 10;

/** Undefined if this is not a request, or is not signed with its own key. */
export function readCertificateRequest(pem: string): CertificateRequest | undefined {
  const [, body] =
    /-----BEGIN (?:NEW )?CERTIFICATE REQUEST-----([A-Za-z0-9+/=\s]+)-----END (?:NEW )?CERTIFICATE REQUEST-----/.exec(
      pem.slice(0, MAX_BYTES),
    ) ?? [];
  if (body === undefined) return undefined;
  try {
    return read(Buffer.from(body, "base64"));
  } catch {
    return undefined; // also reached if node:crypto refuses the key
  }
}

function read(der: Buffer): CertificateRequest | undefined {
  const [outer] = elements(der);
  const [info, algorithm, signature] = childrenOf(outer, SEQUENCE);
  const [version, name, keyInfo] = childrenOf(info, SEQUENCE);
  const [algorithmId] = childrenOf(algorithm, SEQUENCE);
  if (!info || !name || !keyInfo || version?.tag !== INTEGER || algorithmId?.tag !== OBJECT_ID) return undefined;
  if (signature?.tag !== BIT_STRING) return undefined;
  const publicKey = createPublicKey({ key: keyInfo.whole, format: "der", type: "spki" });
  const hash = hashes[algorithmId.content.toString("hex")];
  if (hash === undefined || !verify(hash, info.whole, publicKey, signature.content.subarray(1))) return undefined;
  return {
    subject: name.whole,
    commonName: valuesOf(name, ids.commonName).at(-1) ?? "",
    organizations: valuesOf(name, ids.organization),
    publicKey,
  };
}

function valuesOf(name: Element, id: string): string[] {
  return childrenOf(name, SEQUENCE)
    .flatMap((relative) => childrenOf(relative, SET))
    .map((attribute) => childrenOf(attribute, SEQUENCE))
    .filter(([type, value]) => value && type?.content.toString("hex") === id)
    .map(([, value]) => (value as Element).content.toString("utf8"));
}

const childrenOf = (element: Element | undefined, tag: number): Element[] =>
  element?.tag === tag ? elements(element.content) : [];

/** The consecutive elements in `bytes`. An element that is cut off is left out. */
function elements(bytes: Buffer): Element[] {
  const found: Element[] = [];
  let at = 0;
  while (at + 2 <= bytes.length) {
    const { size, start } = lengthAt(bytes, at + 1);
    const end = start + size;
    if (end > bytes.length) break;
    found.push({ tag: bytes[at] as number, content: bytes.subarray(start, end), whole: bytes.subarray(at, end) });
    at = end;
  }
  return found;
}

/** The length is one byte, or one byte that says how many bytes (up to three) hold the length. */
function lengthAt(bytes: Buffer, at: number): { size: number; start: number } {
  const first = bytes[at] as number;
  if (first < 0x80) return { size: first, start: at + 1 };
  const count = first & 0x7f;
  const isReadable = count >= 1 && count <= 3 && at + 1 + count <= bytes.length;
  if (!isReadable) return { size: Number.POSITIVE_INFINITY, start: at + 1 };
  return { size: bytes.readUIntBE(at + 1, count), start: at + 1 + count };
}
