/** What a member says about the compaction of its data file over HTTP. `coracle compact` reads it. */

/** GET answers with a `CompactionReport`. POST begins a compaction unless one is under way, and answers likewise. */
export const COMPACTION_PATH = "/compaction";

export type CompactionProgress =
  /** It waits until the data that a restore has replaced is deleted. `rows` includes what is left of it. */
  | { readonly phase: "sweeping"; readonly rows: number }
  | { readonly phase: "copying"; readonly rows: number; readonly totalRows: number }
  /** The new file is in use. The former one is kept until the backups and copies that read it have ended. */
  | { readonly phase: "releasing" };

export type CompactionOutcome =
  | { readonly beforeBytes: number; readonly afterBytes: number; readonly durationMs: number }
  | { readonly failure: string };

export interface CompactionReport {
  /** Names the newest compaction of this process. Absent before the first. */
  readonly id?: string | undefined;
  readonly progress?: CompactionProgress | undefined;
  /** Absent until that compaction has ended. */
  readonly outcome?: CompactionOutcome | undefined;
}
