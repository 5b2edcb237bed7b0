/** `node:crypto` and Web Crypto, with seeded randomness and without the thread pool. The algorithms are the real ones. */
import real, { type BinaryLike } from "node:crypto";
import { Machine } from "../machine/machine.ts";
import { elapse } from "./timers.ts";

function getRandomValues<T extends NodeJS.ArrayBufferView>(target: T): T {
  const [bytes, { random }] = [new Uint8Array(target.buffer, target.byteOffset, target.byteLength), Machine.running];
  for (let at = 0; at < bytes.length; at++) bytes[at] = random.int(256);
  return target;
}

export const randomBytes = (size: number): Buffer => getRandomValues(Buffer.alloc(size));

const randomUUID = (): string =>
  randomBytes(16)
    .toString("hex")
    .replace(/(.{8})(.{4}).(.{3}).(.{3})/, "$1-$2-4$3-8$4-");

/** Each costs milliseconds, and programs repeat them. */
const results = new Map<string, Buffer>();
const MAX_RESULTS = 10_000;

function remembered(key: string, compute: () => Buffer): Buffer {
  if (results.size > MAX_RESULTS) results.clear();
  if (!results.has(key)) results.set(key, compute());
  return Buffer.from(results.get(key) as Buffer);
}

const X25519 = { kty: "OKP", crv: "X25519" };
/** As a JWK, a private key would need its public key too. */
const PKCS8_PREFIX = Buffer.from("302e020100300506032b656e04220420", "hex");

/** What the library of age uses. A key is its 32 bytes, in base64. */
const subtle = {
  importKey: async (_format: string, bytes: Uint8Array) => Buffer.from(bytes.subarray(-32)).toString("base64url"),
  async deriveBits({ public: x }: { public: string }, d: string): Promise<Buffer> {
    return remembered(`${x} ${d}`, () => {
      const key = Buffer.concat([PKCS8_PREFIX, Buffer.from(d, "base64url")]);
      return real.diffieHellman({
        privateKey: real.createPrivateKey({ format: "der", type: "pkcs8", key }),
        publicKey: real.createPublicKey({ format: "jwk", key: { ...X25519, x } }),
      });
    });
  },
};

export const webcrypto = { getRandomValues, randomUUID, subtle };

export const crypto = {
  ...real,
  ...{ randomBytes, randomUUID, getRandomValues, webcrypto },
  randomFillSync(target: Buffer, offset = 0, size = target.length - offset): Buffer {
    getRandomValues(target.subarray(offset, offset + size));
    return target;
  },
  randomInt: (first: number, end?: number) =>
    end === undefined ? Machine.running.random.int(first) : first + Machine.running.random.int(end - first),
  scrypt(secret: BinaryLike, salt: BinaryLike, size: number, done: (error: null, key: Buffer) => void): void {
    const key = remembered(`${secret} ${salt} ${size}`, () => real.scryptSync(secret, salt, size));
    void elapse(50).then(() => done(null, key));
  },
};
