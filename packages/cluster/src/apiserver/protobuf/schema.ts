/** Parses the text in wire-schema.ts, which lists the fields of each protobuf message. A message is parsed on first use. */
import { WIRE_SCHEMA } from "./wire-schema.ts";

const scalarsByCode = { s: "string", i: "integer", b: "boolean", y: "bytes", d: "double" } as const;
type ScalarCode = keyof typeof scalarsByCode;

export interface WireField {
  readonly name: string;
  /** Whether the field can be null. A zero value of such a field is meant, so it must be kept. */
  readonly isNullable: boolean;
  readonly isEmbedded: boolean;
  readonly isList: boolean;
  readonly isMap: boolean;
  /** A scalar type, or the name of a message. */
  readonly type: { readonly scalar: (typeof scalarsByCode)[ScalarCode] } | { readonly message: string };
}

export type WireMessage = ReadonlyMap<number, WireField>;

const linesByMessage = new Map<string, string>();
const parsedMessages = new Map<string, WireMessage>();

/** The message's fields by number. Undefined if the message is unknown. */
export function messageOf(name: string): WireMessage | undefined {
  if (linesByMessage.size === 0) readLines();
  const line = linesByMessage.get(name);
  if (line === undefined) return undefined;
  let message = parsedMessages.get(name);
  if (message === undefined) {
    message = new Map(line === "" ? [] : line.split(", ").map(parseField));
    parsedMessages.set(name, message);
  }
  return message;
}

function readLines(): void {
  for (const line of WIRE_SCHEMA.trim().split("\n")) {
    const colon = line.indexOf(":");
    linesByMessage.set(line.slice(0, colon), line.slice(colon + 1).trim());
  }
}

const FLAGS = "?~*%";

/** Parses `NUMBER NAME FLAGSTYPE`, such as `1 selector ?@meta.v1.LabelSelector`. */
function parseField(text: string): [number, WireField] {
  const [number, name = "", code = ""] = text.split(" ");
  const typeStart = [...code].findIndex((character) => !FLAGS.includes(character));
  const flags = code.slice(0, typeStart);
  const type = code.slice(typeStart);
  return [
    Number(number),
    {
      name,
      isNullable: flags.includes("?"),
      isEmbedded: flags.includes("~"),
      isList: flags.includes("*"),
      isMap: flags.includes("%"),
      type: type.startsWith("@") ? { message: type.slice(1) } : { scalar: scalarsByCode[type as ScalarCode] },
    },
  ];
}

/**
 * The message name of a kind. The domain of the API group is dropped: `rbac.authorization.k8s.io/v1 Role` is
 * `rbac.v1.Role`.
 */
export function messageOfKind(apiVersion: string, kind: string): string {
  if (kind === "DeleteOptions") return "meta.v1.DeleteOptions";
  const [version = "", group = "core"] = apiVersion.split("/").toReversed();
  return `${group.split(".")[0]}.${version}.${kind}`;
}
