/** The kubelet's interface for the rest of the cluster: logs, exec, attach, port-forward, usage, and faults. */
import type { Duplex, Readable, Writable } from "node:stream";
import type { ContainerUsage } from "../controllers/metrics-source.ts";

export interface PodRef {
  readonly namespace: string;
  readonly name: string;
}

export interface LogOptions {
  readonly container?: string;
  readonly follow?: boolean;
  readonly previous?: boolean;
  readonly tailLines?: number;
  readonly sinceSeconds?: number;
  /** RFC 3339. */
  readonly sinceTime?: string;
  readonly timestamps?: boolean;
  readonly limitBytes?: number;
}

export interface ExecOptions {
  readonly container?: string;
  readonly command: readonly string[];
  readonly stdin: boolean;
  readonly tty: boolean;
}

/**
 * A process in a pod with its streams. The caller must end it: a process started by exec ends when its streams are
 * destroyed or the signal aborts.
 */
export interface ExecSession {
  /** Absent if the request did not ask for stdin. */
  readonly stdin?: Writable;
  readonly stdout: Readable;
  /** Absent with a TTY: stdout then contains both. */
  readonly stderr?: Readable;
  resize(columns: number, rows: number): void;
  /** Resolves with the exit code (128+n for signal n). */
  readonly exitCode: Promise<number>;
}

/**
 * All methods reject with StatusError: NotFound if the pod or container does not exist, BadRequest if the container has
 * not started.
 */
export interface Kubelet {
  logs(pod: PodRef, options: LogOptions, signal: AbortSignal): Promise<Readable>;
  exec(pod: PodRef, options: ExecOptions, signal: AbortSignal): Promise<ExecSession>;
  attach(pod: PodRef, options: Omit<ExecOptions, "command">, signal: AbortSignal): Promise<ExecSession>;
  /** Opens a TCP connection to a port of the pod, for port-forward. */
  dial(pod: PodRef, port: number, signal: AbortSignal): Promise<Duplex>;
  /** The usage of a running pod's containers. Undefined if the pod is not running here. */
  usage(pod: PodRef): Promise<readonly ContainerUsage[] | undefined>;
  /**
   * Starts to run the pods that are bound to this kubelet's nodes. Adopts or ends the processes that an earlier run
   * left.
   */
  start(): Promise<void>;
  /** Ends all processes of pods (with TERM, and with KILL after `graceMs`), but leaves the objects as they are. */
  stop(graceMs?: number): Promise<void>;
}

/** The kubelet's functions for faults. They return false if the pod is not running here. */
export interface ProcessControl {
  /** Sends SIGKILL to the programs of one or all containers of the pod. */
  killPod(pod: PodRef, container?: string): boolean;
  /** Sends SIGSTOP to every process of the pod. */
  freezePod(pod: PodRef): boolean;
  /** Sends SIGCONT to every process of the pod. */
  thawPod(pod: PodRef): boolean;
  /** The mounts of all running containers of the pod. */
  mountsOf(pod: PodRef): readonly { readonly hostPath: string; readonly mountPath: string }[];
  /** The programs of all running containers of the pod. `unknown` if this machine does not list processes. */
  programsOf(pod: PodRef): readonly RunningProgram[] | "not-running" | "unknown";
  /** Why the pod has no network of its own. Undefined if it has one: network faults then reach all its programs. */
  whyNetworkIsShared(pod: PodRef): string | undefined;
  /** The pod's volumes, once they are set up. */
  volumesOf(pod: PodRef): readonly { readonly name: string; readonly hostPath: string; readonly isReadOnly: boolean }[];
  /**
   * Kills the pods at once, and runs `work` when their processes have ended. Then they start together, without
   * back-off, as after a reboot. Until then no pod of the same name starts. Calls must not overlap.
   */
  whileStopped<T>(pods: readonly PodRef[], work: () => Promise<T>): Promise<T>;
  /** Stops a node and kills all its processes. Their unsynced writes survive. */
  stopNode(name: string): Promise<void>;
  startNode(name: string): Promise<void>;
}

export interface RunningProgram {
  readonly name: string;
  /** Whether it runs on Node.js with `network/preload`, which subjects it to network, clock and disk faults. */
  readonly isNodeJs: boolean;
}
