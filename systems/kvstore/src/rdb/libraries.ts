/**
 * Function libraries in the format of FUNCTION DUMP and FUNCTION RESTORE: the content as in a dump file, then the
 * version and a checksum.
 */
import { badDump, OPCODE } from "./format.ts";
import { openPayload, parseAll, withFooter } from "./payload.ts";
import { type Parser, readByte, readName } from "./primitives.ts";
import { libraryParts } from "./writer.ts";

/** The first dump version with function libraries, of Redis 7.0. */
const VERSION = 10;

export const payloadOfLibraries = (codes: readonly Buffer[]): Buffer =>
  withFooter(Buffer.concat(codes.flatMap((code) => [...libraryParts(code)])), VERSION);

/** Undefined if the payload is invalid or its version unknown. Throws `bad-snapshot` if it has other content. */
export function librariesIn(payload: Buffer): readonly Buffer[] | undefined {
  const opened = openPayload(payload);
  if (!opened) return undefined;
  const elements = [...parseAll(readLibraries(), Buffer.concat([opened.content, Buffer.of(OPCODE.end)]))];
  return elements.flatMap((element) => (element.kind === "library" ? [element.code] : []));
}

function* readLibraries(): Parser {
  for (let code = yield* readByte(); code !== OPCODE.end; code = yield* readByte()) {
    if (code !== OPCODE.function2) throw badDump("has more than functions");
    yield { kind: "library", code: yield* readName() };
  }
}
