/**
 * Lets the backup agent, and commands in a member's pod, back up and restore without a user of their own: they prove
 * that they know the members' secret.
 *
 * Like a token, a proof can be repeated by whoever sees it. So it holds for one method, path and body, and not for long.
 */
import { hash } from "node:crypto";
import { isSeal, readSecrets, sealAs } from "@coracle/wire";
import { badRequest, type RouteRequest } from "./call.ts";

const HEADER = "x-whitewater-proof";
/** In both directions, for clocks that differ. */
const MAX_AGE_MS = 300_000;

export interface ProvenRequest {
  readonly method: string;
  readonly path: string;
  readonly body?: string | Uint8Array | undefined;
}

const transcriptOf = ({ method, path }: Omit<ProvenRequest, "body">, time: string, bodyHash: string): string[] => [
  "request",
  method,
  path,
  time,
  bodyHash,
];

/** None if the file is missing or invalid, which must not stop a request that needs no proof. */
export function secretsIn(file: string): readonly string[] {
  try {
    return readSecrets(file);
  } catch {
    return [];
  }
}

export function proofHeader(secrets: readonly string[], request: ProvenRequest, nowMs: number): Record<string, string> {
  if (secrets.length === 0) return {};
  const [time, bodyHash] = [String(nowMs), hash("sha256", request.body ?? "")];
  return { [HEADER]: `${time} ${bodyHash} ${sealAs("asker", secrets, transcriptOf(request, time, bodyHash))}` };
}

/** Undefined without a valid proof, and so while there is no secret. The body is checked when it is read. */
export function provenCall(
  secrets: () => readonly string[],
  call: RouteRequest,
  nowMs: number,
): RouteRequest | undefined {
  const [time = "", bodyHash = "", seal = ""] = String(call.headers[HEADER]).split(" ");
  const isRecent = Math.abs(nowMs - Number(time)) <= MAX_AGE_MS;
  if (!isRecent || !isSeal("asker", secrets(), transcriptOf(call, time, bodyHash), seal)) return undefined;
  return {
    ...call,
    async body(maxBytes) {
      const body = await call.body(maxBytes);
      if (hash("sha256", body) !== bodyHash) throw badRequest("The body is not the signed one. Nothing was done.");
      return body;
    },
  };
}
