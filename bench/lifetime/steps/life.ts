/** What the steps, the operator and the checks of one run share. */
import type { Random } from "@coracle/sim";
import type { Command } from "../cluster.ts";
import type { Expectation, Ledger, Period, Rewind } from "./ledger.ts";
import type { Site } from "./site.ts";
import type { Store } from "./stores.ts";
import type { Writer } from "./writer.ts";

export const FAULTS = {
  lost: "the store has lost a write, or has one back, and no command has said so",
  differ: "its members hold different data",
  twice: "two stores serve",
  archive: "the archive's newest moment is not what the store had then",
  stuck: "the advice did not bring the store back",
  advice: "the advised restore did not work as it was printed",
  command: "a command kept failing, although its advice was followed",
  stalled: "a command has waited until its timeout, although every fault was short",
  untrue: "an exit code or `status` has said what is not so",
  input: "the given steps can't be played",
};

export type FaultKind = keyof typeof FAULTS;

/** A fault after which the run can't go on. */
export class Fault extends Error {
  readonly kind: FaultKind;

  constructor(kind: FaultKind, message: string) {
    super(message);
    this.kind = kind;
  }
}

/** What happens while a command is at work: it gets a signal, or a pod is killed. */
export const MISHAPS = ["int", "kill", "leader", "agent"] as const;
export type MishapName = (typeof MISHAPS)[number];
/** A function causes a fault at the command's site, and resolves once that is over. */
export type Mishap = MishapName | ((life: Life) => Promise<unknown>);

/** A copy of all PVCs, also of those without a pod. */
export interface Snapshot extends Period {
  readonly folder: string;
  readonly shardOf: (key: string) => number;
}

/** What a step has done to all disks of the store or a shard, and how the operator wants to go on. */
export interface Loss {
  readonly choice: "restore" | "accept";
  /** What the disks still have. */
  readonly remains: readonly Expectation[];
  /** Default: all keys. */
  readonly covers: Rewind["covers"];
}

export interface Life {
  readonly site: Site;
  readonly store: Store;
  readonly ledger: Ledger;
  readonly writer: Writer;
  readonly random: Random;
  /** The release that `upgrade` moves to. */
  readonly checkout: string;
  readonly archiveUrl: string;
  readonly snapshots: Snapshot[];
  readonly backupFiles: (Period & { readonly folder: string })[];
  /** The moments that were rebuilt from the archive, and found right. */
  readonly archived: { readonly store: string; readonly timeMs: number }[];
  /** The commands that `status` has advised. */
  readonly advised: string[];
  /** The commands that have not ended yet. */
  readonly running: Set<Command>;
  /** The mishaps that came before their command had ended. */
  readonly mishaps: Mishap[];
  /** Reports a fault after which the run goes on. */
  report(kind: FaultKind, text: string): void;
  /** The site that does not serve, once there is one. */
  other?: Site;
  /** The flags of `up` that let the standby read the archive. A new installation needs them again. */
  standbyFlags?: readonly string[];
  isRehearsing?: boolean;
  /** From an accepted loss until the agent has looked whether a standby has replaced the store on those disks. */
  isOnAcceptedDisks?: boolean;
  /** How many steps have left one member with a disk that it may have to repair, at either site. */
  readonly damages: { count: number };
  isAgentAway: boolean;
  hasGuard: boolean;
  /** Until the store is whole again. */
  loss?: Loss | undefined;
  /** For the first command that `status` advises. */
  pendingMishap?: Mishap | undefined;
  /** What the last restore of a store that served has named, and that restore. */
  undo?: { readonly words: readonly string[]; readonly rewind: Rewind } | "waived" | undefined;
}

/** Relative to the cluster's home, in which commands run. `status` uses this name. */
export const KEY_FILE = "backup.key";
