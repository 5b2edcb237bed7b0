/**
 * All kinds of faults. Each row has the parameters, what the fault does, and how it ends. To add a kind, add a row here,
 * and its effect to `faults/kinds.ts`.
 */

import {
  clientParameters,
  diskCodes,
  dnsCodes,
  dnsParameters,
  errorCodes,
  podParameters,
} from "./common-parameters.ts";
import {
  boolean,
  choice,
  integer,
  number,
  type Parameters,
  required,
  text,
  texts,
  type ValuesOf,
} from "./parameter.ts";

/** What a fault is aimed at: pods, clients of the API, clients of DNS ("askers"), or a node. */
export type TargetKind = "pods" | "clients" | "askers" | "node";

export interface FaultDescription<P extends Parameters> {
  readonly aim: TargetKind;
  /** Whether the fault only affects pods whose programs run on Node.js. */
  readonly needsNodeJs?: true;
  /** The exception to `needsNodeJs`: it affects any program in a pod with a network of its own. */
  readonly worksInOwnNetwork?: true;
  /** A summary of the effect, for help. */
  readonly summary: string;
  /** How the fault is caused, and how it is undone. */
  readonly means: string;
  readonly undone: string;
  readonly parameters: P;
}

/** Returns its argument; it only makes the compiler infer each row's parameter types. */
const row = <P extends Parameters>(given: FaultDescription<P>): FaultDescription<P> => given;

const DAY_MS = 86_400_000;
const delay = (help: string) => required(integer(help, { min: 1, max: 600_000 }));
const onVolume = {
  ...podParameters,
  volume: text("the volume's name in the pod (default: all folders that the pod writes to)"),
};
const onOneCopy = {
  ...podParameters,
  volume: text("the volume's name in the pod (default: its claims, or else its emptyDirs)"),
  keep: texts("patterns of files to leave alone, besides keys, wallets and sign state"),
  copies: texts("other pods with the same data, of which one must be intact (default: same controller and shard)"),
  restartCopies: boolean("whether to kill those pods too, so that all start together (default false)"),
};
const onOneFile = {
  ...onOneCopy,
  files: texts("patterns of the files to choose from, such as log/*.wal (default: all that hold data)"),
  seed: integer("chooses the file and the offset (default 1)", { min: 0, max: 0xffff_ffff }),
};
export const DEFAULT_ARMED_MS = 5000;
const armedFor = (help: string) => integer(`${help} (default ${DEFAULT_ARMED_MS})`, { min: 0, max: 600_000 });
const WHILE_STOPPED = "kills the pod, changes its volume, and starts it again; refused for the last intact copy";
const DAMAGE_STAYS =
  "ends once the pod reports intact data; clearing it repairs nothing, but the pod counts as a copy again";
const VIA_PRELOAD = "the pods' Node.js programs follow a file; pods with other programs are refused";
const FILE_GONE = "removes the file";
const RULE_GONE = "removes the rule";
const AT_SERVER = "adds a rule to the API server, which applies after authorization";
const IN_DNS = "adds a rule to the cluster's DNS; it recognizes Node.js programs, and pods with a network of their own";

export const faultDescriptions = {
  kill: row({
    aim: "pods",
    summary: "kill the processes of pods",
    means: "sends SIGKILL to the containers' processes",
    undone: "ends at once; the kubelet restarts containers as their restart policy says",
    parameters: {
      ...podParameters,
      container: text("only this container"),
      reboot: boolean("whether the whole pods start again together, without back-off (default false)"),
    },
  }),
  pause: row({
    aim: "pods",
    summary: "freeze the processes of pods",
    means: "sends SIGSTOP to all present processes of the pods",
    undone: "SIGCONT",
    parameters: podParameters,
  }),
  partition: row({
    aim: "pods",
    needsNodeJs: true,
    worksInOwnNetwork: true,
    summary: "cut pods off from others or from everybody",
    means: "creates a NetworkPolicy named fault-NAME; adds a label to pods that no label distinguishes",
    undone: "removes the NetworkPolicy and the label",
    parameters: {
      ...podParameters,
      direction: choice("which connections to cut: those to the pods (in), those from them (out), or both (default)", [
        "both",
        "in",
        "out",
      ]),
      from: texts("names of the pods from which to cut them off (default: everybody)"),
      fromSelector: text("a label selector instead of those names"),
      keepApi: boolean("whether pods that are cut off from everybody can still reach the API server (default false)"),
      reset: boolean("whether open connections are reset instead of going silent (default false)"),
    },
  }),
  "network-delay": row({
    aim: "pods",
    needsNodeJs: true,
    worksInOwnNetwork: true,
    summary: "delay the data that pods receive",
    means: "a file tells the relay of a pod's own network, or else its Node.js programs, which don't delay node:http2",
    undone: FILE_GONE,
    parameters: {
      ...podParameters,
      delayMs: delay("the delay in milliseconds"),
      from: texts("only data from these pods"),
      fromSelector: text("a label selector instead of those names"),
    },
  }),
  "api-hang": row({
    aim: "clients",
    summary: "never answer API calls, and do not perform them",
    means: AT_SERVER,
    undone: "removes the rule and closes the waiting connections",
    parameters: clientParameters,
  }),
  "api-error": row({
    aim: "clients",
    summary: "answer API calls with an error",
    means: AT_SERVER,
    undone: RULE_GONE,
    parameters: { ...clientParameters, code: required(choice("the HTTP status", errorCodes)) },
  }),
  "api-lose-answer": row({
    aim: "clients",
    summary: "perform API calls, but close the connection instead of answering",
    means: AT_SERVER,
    undone: RULE_GONE,
    parameters: clientParameters,
  }),
  "api-delay": row({
    aim: "clients",
    summary: "delay API calls",
    means: AT_SERVER,
    undone: "removes the rule; delayed calls still wait for their time",
    parameters: { ...clientParameters, delayMs: delay("the delay in milliseconds") },
  }),
  "api-drop-watches": row({
    aim: "clients",
    summary: "close all open watches, and each new one",
    means: AT_SERVER,
    undone: RULE_GONE,
    parameters: {
      ...clientParameters,
      afterMs: integer("after how many milliseconds a new watch is closed (default 1000)", { min: 0, max: 600_000 }),
    },
  }),
  "dns-delay": row({
    aim: "askers",
    needsNodeJs: true,
    worksInOwnNetwork: true,
    summary: "delay answers to DNS queries",
    means: IN_DNS,
    undone: RULE_GONE,
    parameters: { ...dnsParameters, delayMs: delay("the delay in milliseconds") },
  }),
  "dns-error": row({
    aim: "askers",
    needsNodeJs: true,
    worksInOwnNetwork: true,
    summary: "refuse DNS queries",
    means: IN_DNS,
    undone: RULE_GONE,
    parameters: { ...dnsParameters, code: choice("the answer (default SERVFAIL)", dnsCodes) },
  }),
  "dns-stale": row({
    aim: "askers",
    needsNodeJs: true,
    worksInOwnNetwork: true,
    summary: "give outdated answers to DNS queries, as caches do",
    means: `${IN_DNS}; it answers from a second zone that gets changes late`,
    undone: "removes the rule and its zone",
    parameters: {
      ...dnsParameters,
      ageMs: required(
        integer("age of the answers in milliseconds, but at most that of the fault", { min: 1, max: DAY_MS }),
      ),
    },
  }),
  "dns-negative-cache": row({
    aim: "askers",
    needsNodeJs: true,
    worksInOwnNetwork: true,
    summary: 'keep answering "no such name" after the first such answer',
    means: IN_DNS,
    undone: "removes the rule and what it remembers",
    parameters: {
      ...dnsParameters,
      ttlMs: required(integer("how long to keep such an answer, in milliseconds", { min: 1, max: DAY_MS })),
    },
  }),
  "clock-skew": row({
    aim: "pods",
    needsNodeJs: true,
    summary: "set the clock of pods wrong; monotonic clocks and timers are not affected",
    means: `${VIA_PRELOAD}. Date is replaced`,
    undone: "removes the file; the clock jumps back",
    parameters: {
      ...podParameters,
      offsetMs: integer("how many milliseconds the clock is ahead; negative if it is behind (default 0)", {
        min: -3650 * DAY_MS,
        max: 3650 * DAY_MS,
      }),
      rate: number("how fast the clock runs (default 1)", { min: 0, max: 1000 }),
    },
  }),
  "volume-full": row({
    aim: "pods",
    needsNodeJs: true,
    summary: "make writes to a volume fail with ENOSPC",
    means: `${VIA_PRELOAD}. node:fs is wrapped`,
    undone: FILE_GONE,
    parameters: onVolume,
  }),
  "fsync-delay": row({
    aim: "pods",
    needsNodeJs: true,
    summary: "make fsync, fdatasync and writes with O_DSYNC take longer",
    means: `${VIA_PRELOAD}. node:fs is wrapped`,
    undone: FILE_GONE,
    parameters: { ...onVolume, delayMs: delay("the additional time in milliseconds") },
  }),
  "fsync-error": row({
    aim: "pods",
    needsNodeJs: true,
    summary: "make fsync, fdatasync and writes with O_DSYNC fail",
    means: `${VIA_PRELOAD}. node:fs is wrapped`,
    undone: FILE_GONE,
    parameters: { ...onVolume, code: choice("the error (default EIO)", diskCodes) },
  }),
  "bit-flip": row({
    aim: "pods",
    summary: "flip one bit of a pod's stored data",
    means: WHILE_STOPPED,
    undone: DAMAGE_STAYS,
    parameters: onOneFile,
  }),
  "lost-tail": row({
    aim: "pods",
    summary: "take away the end of one of a pod's files, although it was synced",
    means: WHILE_STOPPED,
    undone: DAMAGE_STAYS,
    parameters: onOneFile,
  }),
  "old-volume": row({
    aim: "pods",
    summary: "set a pod's volumes back to an earlier snapshot",
    means: `pauses the pod to copy its volumes; later ${WHILE_STOPPED}`,
    undone: DAMAGE_STAYS,
    parameters: { ...onOneCopy, afterMs: armedFor("after how many milliseconds the snapshot is restored") },
  }),
  "power-loss": row({
    aim: "pods",
    needsNodeJs: true,
    summary: "kill pods at once, and drop what they have not synced",
    means: "the pods' Node.js programs record how to undo their calls of node:fs; what native code writes is kept",
    undone: "ends once it has struck; the pods start again together",
    parameters: {
      ...podParameters,
      afterMs: armedFor("for how many milliseconds writes are recorded before it strikes"),
      tear: boolean("whether a part of each file's oldest unsynced write survives (default true)"),
      seed: integer("chooses where writes are torn (default 1)", { min: 0, max: 0xffff_ffff }),
    },
  }),
  "node-stop": row({
    aim: "node",
    summary: "take a node away without warning; its unsynced writes are kept",
    means: "kills the node's pods and stops its kubelet, which then no longer renews its Lease",
    undone: "starts the node's kubelet, which deletes unwanted pods and restarts the others",
    parameters: {
      node: required(text("the node's name")),
      outOfService: boolean("whether to taint the node out-of-service, so that its pods move at once (default false)"),
    },
  }),
};

export type FaultKind = keyof typeof faultDescriptions;

export const commonParameters = {
  durationMs: integer("duration in milliseconds (default: until it is cleared)", {
    min: 1,
    max: 365 * DAY_MS,
  }),
  force: boolean("whether to inject it even if it seems to affect nothing, or not all programs (default false)"),
};

type Common = ValuesOf<typeof commonParameters>;

/** A fault to inject, such as `{ kind: "clock-skew", pods: ["db-0"], offsetMs: 3_600_000 }`. Typed by its kind. */
export type FaultSpec = {
  [K in FaultKind]: { readonly kind: K } & Common & ValuesOf<(typeof faultDescriptions)[K]["parameters"]>;
}[FaultKind];

/** The description of a kind that is only known at run time. Undefined if there is no such kind. */
export const findFaultDescription = (kind: unknown): FaultDescription<Parameters> | undefined =>
  typeof kind === "string" && Object.hasOwn(faultDescriptions, kind)
    ? (faultDescriptions[kind as FaultKind] as unknown as FaultDescription<Parameters>)
    : undefined;

export const faultKinds = Object.keys(faultDescriptions) as readonly FaultKind[];
