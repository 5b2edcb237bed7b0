/** Tells an installation's objects from those of its neighbours in the namespace. */
import { INSTALLATION_LABEL, type KubeObject, nameIn } from "@coracle/kube";

export interface Scope {
  /** Default: the one with the names of the manifests. */
  readonly installation?: string | undefined;
}

/** The installation's name for an object, a pod or an `app` of the manifests. */
export const ownName = ({ installation }: Scope, manifestName: string): string =>
  nameIn({ system: "blockchain", name: installation }, manifestName);

/** What follows `coracle COMMAND` to address the installation. */
export const targetOf = ({ installation = "blockchain" }: Scope): string =>
  installation === "blockchain" ? installation : `blockchain --release ${installation}`;

/** For workloads and their pods. */
export const isOwn = ({ installation = "blockchain" }: Scope, { metadata }: KubeObject): boolean =>
  (metadata?.labels?.[INSTALLATION_LABEL] ?? "blockchain") === installation;
