/** An extended key (BIP 32) with a path, and perhaps a wildcard at its end. */
import type { HDKey } from "@scure/bip32";
import { type DerivedKey, HARDENED, type KeyExpression, pathText, type TextForm } from "./key.ts";
import { type PublicNode, publicChild } from "./public-child.ts";

/** What follows the path: nothing, `/*`, or `/*h`. */
export type Wildcard = "none" | "normal" | "hardened";

/** BIP 32 writes the depth of a key in one byte. */
const MAX_DEPTH = 255;

export class ExtendedKey implements KeyExpression {
  readonly publicKeyBytes = 33;
  readonly #root: HDKey;
  readonly #path: readonly number[];
  readonly #wildcard: Wildcard;
  readonly #hardenedMark: string;
  #parent: { readonly key: HDKey; readonly node: PublicNode } | undefined;

  constructor(root: HDKey, path: readonly number[], wildcard: Wildcard, mark: string) {
    this.#root = root;
    this.#path = path;
    this.#wildcard = wildcard;
    this.#hardenedMark = mark;
  }

  get isRange(): boolean {
    return this.#wildcard !== "none";
  }

  get hasPrivateKey(): boolean {
    return this.#root.privateKey !== null;
  }

  text(form: TextForm): string | undefined {
    if (form === "normalized") return this.#normalized();
    if (form === "private" && !this.hasPrivateKey) return undefined;
    const root = form === "private" ? this.#root.privateExtendedKey : this.#root.publicExtendedKey;
    return root + pathText(this.#path, this.#hardenedMark) + this.#wildcardText(this.#hardenedMark);
  }

  derive(index: number): DerivedKey | undefined {
    const publicKey = this.#publicKeyAt(index);
    return (
      publicKey && {
        publicKey,
        fingerprint: fingerprintOf(this.#root),
        path: [...this.#path, ...this.#wildcardStep(index)],
      }
    );
  }

  derivePrivate(index: number): Buffer | undefined {
    if (!this.hasPrivateKey) return undefined;
    const key = this.#wildcardStep(index).reduce(
      (parent, step) => parent?.deriveChild(step),
      this.#derivedParent()?.key,
    );
    return key?.privateKey ? Buffer.from(key.privateKey) : undefined;
  }

  #publicKeyAt(index: number): Buffer | undefined {
    const parent = this.#derivedParent();
    if (parent === undefined) return undefined;
    if (this.#wildcard === "none") return parent.node.publicKey;
    if (this.#wildcard === "normal") return publicChild(parent.node, index).publicKey;
    return this.hasPrivateKey ? Buffer.from(parent.key.deriveChild(index + HARDENED).publicKey!) : undefined;
  }

  /** The step that an index stands for. */
  #wildcardStep(index: number): readonly number[] {
    if (this.#wildcard === "none") return [];
    return [this.#wildcard === "hardened" ? index + HARDENED : index];
  }

  /** The key at the end of the path, which all indexes share. Undefined if that needs the private key. */
  #derivedParent() {
    this.#parent ??= this.#deriveParent(this.#path);
    return this.#parent;
  }

  #deriveParent(path: readonly number[]) {
    const needsPrivateKey = path.some((step) => step >= HARDENED);
    const depth = this.#root.depth + this.#path.length + (this.isRange ? 1 : 0);
    if ((needsPrivateKey && !this.hasPrivateKey) || depth > MAX_DEPTH) return undefined;
    const key = path.reduce((parent, step) => parent.deriveChild(step), this.#root);
    return { key, node: { publicKey: Buffer.from(key.publicKey!), chainCode: Buffer.from(key.chainCode!) } };
  }

  /** Shows the key at the last hardened step of the path. From there on, no private keys are needed. */
  #normalized(): string | undefined {
    const hardenedLength = this.#path.findLastIndex((step) => step >= HARDENED) + 1;
    if (this.#wildcard === "hardened" || hardenedLength === 0)
      return this.#root.publicExtendedKey + pathText(this.#path, "h") + this.#wildcardText("h");
    const hardenedPath = this.#path.slice(0, hardenedLength);
    const key = this.#deriveParent(hardenedPath)?.key;
    if (key === undefined) return undefined;
    const origin = fingerprintOf(this.#root).toString("hex") + pathText(hardenedPath, "h");
    return `[${origin}]${key.publicExtendedKey}${pathText(this.#path.slice(hardenedLength), "h")}${this.#wildcardText("h")}`;
  }

  #wildcardText(mark: string): string {
    if (this.#wildcard === "none") return "";
    return this.#wildcard === "hardened" ? `/*${mark}` : "/*";
  }
}

function fingerprintOf(key: HDKey): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(key.fingerprint);
  return bytes;
}
