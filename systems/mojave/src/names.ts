/** Tells an installation's objects from those of its neighbours in the namespace. */
import { nameIn } from "@coracle/kube";

/** That of the manifests. */
export const NAMESPACE = "1sixtech";

export interface Scope {
  /** Default: the one with the names of the manifests. */
  readonly installation?: string | undefined;
}

/** The installation's name for an object, a pod or an `app` of the manifests. */
export const ownName = ({ installation }: Scope, manifestName: string): string =>
  nameIn({ system: "mojave", name: installation }, manifestName);

/** What follows `coracle COMMAND` to address the installation. */
export const targetOf = ({ installation = "mojave" }: Scope): string =>
  installation === "mojave" ? installation : `mojave --release ${installation}`;
