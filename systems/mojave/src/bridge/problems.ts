/** What is wrong with the bridge. The leader records it, so that every sequencer's status shows it. */
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import type { BridgeContext } from "./context.ts";
import { decodeJson, encodeJson } from "./ledger/draft.ts";
import { scannedHeight } from "./ledger/payout.ts";

/** The kinds of problems, at most one of each, with the prefix of their texts in the status. */
const SUBJECTS = {
  /** The Bitcoin node lacks blocks that the bridge has read. */
  behind: "bridge",
  /** Old payouts can't be checked, because the Bitcoin node lacks their blocks. */
  rescan: "bridge",
  /** The signers require that nodes validate blocks against Bitcoin, which is not on yet. */
  checks: "bridge",
  /** The rollup was rebuilt from Bitcoin, and has mints for deposits that the bridge has not read yet. */
  rebuilt: "bridge",
  /** The next payout is refused or blocked. */
  payout: "withdrawals",
  /** The pending payout is overdue, or coins are missing to raise its fee. */
  fee: "withdrawals",
  /** A sequencer that is not upgraded could take over, and pay a withdrawal again. */
  upgrade: "withdrawals",
  /** Too few of the vault's signers sign, or the sequencers don't know them. */
  signers: "withdrawals",
  /** The coins have moved to a multisig address that the sequencers don't know. */
  vault: "withdrawals",
  /** Coins have not been moved to the newest multisig address (vault) yet. */
  move: "custody",
  /** A payment outside the reserves can't be forwarded or refunded. */
  forward: "late deposits",
  /** A deposit without an account can't be refunded, although the operator has ordered it. */
  refund: "refunds",
  /** A withdrawal was refunded, because the bridge had too few coins. */
  returned: "withdrawals",
  /** The block of an unpaid withdrawal has been pruned. */
  missing: "withdrawals",
} as const;

export type ProblemKind = keyof typeof SUBJECTS;

interface Problem {
  readonly text: string;
  /** The height of Bitcoin at which it was recorded. */
  readonly height: number;
}

export function problemIn(records: Records, kind: ProblemKind): Problem | undefined {
  const found = records.get(recordNames.bridgeProblem(kind));
  return found && decodeJson(found);
}

export const problemsIn = (records: Records): readonly string[] =>
  Object.entries(SUBJECTS).flatMap(([kind, subject]) => {
    const problem = problemIn(records, kind as ProblemKind);
    return problem ? [`${subject}: ${problem.text}`] : [];
  });

export const problemChange = (records: Records, kind: ProblemKind, text: string) =>
  [recordNames.bridgeProblem(kind), encodeJson({ text, height: scannedHeight(records) })] as const;

/** Records a problem, or clears it if `text` is undefined. Writes nothing if it is unchanged. */
export async function report(
  { records, record, logger }: Pick<BridgeContext, "records" | "record" | "logger">,
  kind: ProblemKind,
  text: string | undefined,
): Promise<void> {
  if (text === problemIn(records, kind)?.text) return;
  if (text) logger.warn("the bridge has a problem", { reason: text });
  const change: RecordChange = text ? problemChange(records, kind, text) : [recordNames.bridgeProblem(kind), undefined];
  await record([change]);
}
