/** Charts label all that they make with its system and installation. The plain manifests label nothing. Pure. */
import { INSTALLATION_LABEL, type KubeObject, SYSTEM_LABEL } from "@coracle/kube";

export interface NamedSystem {
  readonly name: string;
  /** Unset for the installation that has the system's own name. */
  readonly installation?: string | undefined;
}

export const installationOf = ({ metadata }: KubeObject): string | undefined => metadata?.labels?.[INSTALLATION_LABEL];

export const selectorOf = ({ name, installation = name }: NamedSystem): string =>
  `${SYSTEM_LABEL}=${name},${INSTALLATION_LABEL}=${installation}`;

export const isLabelledFor = ({ name, installation = name }: NamedSystem, object: KubeObject): boolean =>
  installationOf(object) === installation && object.metadata?.labels?.[SYSTEM_LABEL] === name;

/** Whether it says that it is another installation's, whatever its name suggests. */
export const isOfNeighbour = (system: NamedSystem, object: KubeObject): boolean =>
  installationOf(object) !== undefined && !isLabelledFor(system, object);

/** How messages name it: `kvstore`, or `kvstore cache`. */
export const titleOf = ({ name, installation }: NamedSystem): string =>
  installation === undefined ? name : `${name} ${installation}`;

/** The name of the rollout guard's Deployment. */
export const guardName = ({ name, installation = name }: NamedSystem): string => `${installation}-guard`;

/** The name of the backup agent's Deployment, ConfigMap and Secret, and its label `app`. */
export const agentName = ({ name, installation = name }: NamedSystem): string => `${installation}-backup-agent`;

/** The name of the Secret in which `up` keeps a standby's private key. */
export const standbyKeyName = ({ name, installation = name }: NamedSystem): string => `${installation}-standby-key`;
