/** Bytes as strings of one character per byte, which sort as the bytes do and can be the keys of a Map. */

export const EMPTY = Buffer.alloc(0);

export const latin1 = (bytes: Uint8Array): string =>
  (bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)).toString("latin1");

export const fromLatin1 = (text: string): Buffer => Buffer.from(text, "latin1");
