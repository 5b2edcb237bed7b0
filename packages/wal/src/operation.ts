import type { AppendOptions } from "./types.ts";

/** A queued operation. With `records` it is an append, which may share its sync with neighbouring appends. */
export interface Operation extends AppendOptions {
  readonly records?: readonly Uint8Array[];
  readonly firstIndex: number;
  readonly run?: () => Promise<void>;
  /** Whether this operation may free space, and so may overtake appends that wait for space. */
  readonly makesRoom?: boolean;
  /** The first index that this operation removes. Waiting appends from there on need not be written. */
  readonly dropsFrom?: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}
