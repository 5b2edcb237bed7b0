/** The place where a drill runs, reduced to what it uses. */
import type { KubeClient } from "@coracle/kube";
import type { Access } from "./plugin.ts";

export interface ExecResult {
  readonly code: number;
  /** Standard output and standard error together. */
  readonly output: string;
}

export interface DrillContext {
  readonly kube: KubeClient;
  readonly namespace: string;
  /** The name of the members' StatefulSet or Deployment. */
  readonly statefulSet: string;
  /** Selects the members' pods. */
  readonly labels: Readonly<Record<string, string>>;
  /**
   * Runs a command in a pod's container. Rejects if it could not be run. The code is 137 if it was killed, which also
   * happens when its container ends.
   */
  exec(pod: string, container: string, command: readonly string[]): Promise<ExecResult>;
  /** Returns how a pod's port is reached from here: at its own address, or through a forwarded port. */
  reach(
    pod: { readonly name: string; readonly address: string },
    port: number,
  ): { readonly host: string; readonly port: number };
}

/** A site together with the members found there. */
export interface FaultContext extends DrillContext {
  readonly access: Access;
}
