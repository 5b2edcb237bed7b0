import { dirname, join } from "node:path";
import { importsOf, readSources, type SourceFile } from "@coracle/testing";
import { expect, it } from "vitest";
import * as chain from "../src/chain/index.ts";
import * as deprecated from "../src/deprecated.ts";
import * as dev from "../src/dev/index.ts";
import * as everything from "../src/index.ts";
import * as machine from "../src/machine/index.ts";
import * as rpc from "../src/rpc/index.ts";

const sources = new Map(readSources().map((file) => [file.path, file]));

/** The files and packages that Node.js loads for an entry point. */
function loadedBy(entry: string): string[] {
  const loaded = new Set([`packages/evm/src/${entry}/index.ts`]);
  for (const path of loaded) {
    const file = sources.get(path);
    for (const name of file ? importsOf(withoutTypes(file)) : [])
      loaded.add(name.startsWith(".") ? join(dirname(path), name) : name);
  }
  return [...loaded];
}

const withoutTypes = (file: SourceFile): SourceFile => ({
  ...file,
  text: file.text.replace(/^(import|export) type [^;]*;/gm, ""),
});

const lmdb = /^lmdb$/;
const sockets = /^(ws|node:(net|tls|https?|http2|dgram)|@coracle\/base\/json-rpc)$/;

it("each export of the package is in exactly one of the four entry points, or deprecated", () => {
  const names = [machine, chain, rpc, dev, deprecated].flatMap((entry) => Object.keys(entry));
  expect(names.sort()).toEqual(Object.keys(everything).sort());
});

it.each([
  ["machine", { lmdb: false, sockets: false }],
  ["chain", { lmdb: true, sockets: false }],
  ["rpc", { lmdb: false, sockets: true }],
])("the entry point %s loads %o", (entry, expected) => {
  const loads = (pattern: RegExp) => loadedBy(entry).some((name) => pattern.test(name));
  expect({ lmdb: loads(lmdb), sockets: loads(sockets) }).toEqual(expected);
});
