/** The response to a REST request: its content in the format that the path's extension names, or an error. */
import { BlockchainError } from "../../errors.ts";
import type { ResponseWriter } from "../response-writer.ts";

/** The formats in which a route has its content. */
export interface Content {
  readonly json?: () => unknown;
  readonly bytes?: () => Buffer;
  /** Default: the bytes in hexadecimal. */
  readonly hex?: () => string;
}

export interface RestReply {
  readonly status: number;
  readonly type: string;
  readonly body: readonly Buffer[] | string;
}

export class RestRefusal extends BlockchainError {
  readonly status: number;

  constructor(status: 400 | 404, message: string) {
    super(status === 404 ? "not-found" : "bad-request", message);
    this.status = status;
  }
}

const FORMATS = ["bin", "hex", "json"] as const;
export type Format = (typeof FORMATS)[number];

/** Splits `name.json`. The format is undefined if the path ends with none that exists. */
export function splitFormat(path: string): readonly [name: string, format: Format | undefined] {
  const dot = path.lastIndexOf(".");
  const format = FORMATS.find((each) => dot >= 0 && each === path.slice(dot + 1));
  return [format ? path.slice(0, dot) : path, format];
}

/** Throws `RestRefusal` if the content does not exist in this format. */
export async function replyIn(
  format: Format | undefined,
  { json, bytes, hex }: Content,
  writer: ResponseWriter,
): Promise<RestReply> {
  if (format === "json" && json)
    return { status: 200, type: "application/json", body: [...(await writer.write(await json())), Buffer.from("\n")] };
  if (format === "bin" && bytes) return { status: 200, type: "application/octet-stream", body: writer.raw(bytes()) };
  if (format === "hex" && bytes)
    return {
      status: 200,
      type: "text/plain",
      body: writer.raw(Buffer.from(`${hex ? hex() : bytes().toString("hex")}\n`)),
    };
  const available = FORMATS.filter((each) => (each === "json" ? json : bytes)).map((each) =>
    bytes ? `.${each}` : each,
  );
  throw new RestRefusal(404, `output format not found (available: ${available.join(", ")})`);
}
