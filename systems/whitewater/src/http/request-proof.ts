/**
 * Lets the backup agent, and commands in a member's pod, back up and restore without a user of their own: they prove
 * that they know the members' secret, with which they could join the cluster and get all data anyway.
 *
 * Like a token, a proof can be repeated by whoever sees it. So it holds for one method and path, and for a short time.
 */
import { isSeal, readSecrets, sealAs } from "@coracle/wire";

const HEADER = "x-whitewater-proof";
/** In both directions, for clocks that differ. */
const MAX_AGE_MS = 300_000;

interface ProvenRequest {
  readonly method: string;
  readonly path: string;
}

const transcriptOf = ({ method, path }: ProvenRequest, time: string): string[] => ["request", method, path, time];

/** None if the file is missing or invalid, which must not stop a request that needs no proof. */
export function secretsIn(file: string): readonly string[] {
  try {
    return readSecrets(file);
  } catch {
    return [];
  }
}

export const proofHeader = (
  secrets: readonly string[],
  request: ProvenRequest,
  nowMs: number,
): Record<string, string> =>
  secrets.length === 0
    ? {}
    : { [HEADER]: `${nowMs} ${sealAs("asker", secrets, transcriptOf(request, String(nowMs)))}` };

/** Always false while there is no secret. */
export function hasProof(
  secrets: () => readonly string[],
  request: ProvenRequest & { readonly headers: Readonly<Record<string, unknown>> },
  nowMs: number,
): boolean {
  const [time = "", seal = ""] = String(request.headers[HEADER]).split(" ");
  return Math.abs(nowMs - Number(time)) <= MAX_AGE_MS && isSeal("asker", secrets(), transcriptOf(request, time), seal);
}
