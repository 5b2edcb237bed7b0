/** Several installations of a system can share a namespace. Each derives its names from those in the system's manifests. */

/** On the objects and pods of a chart: the name of their system. */
export const SYSTEM_LABEL = "coracle.dev/system";
/** The name of their installation. Without the label, that is the system's name. */
export const INSTALLATION_LABEL = "coracle.dev/installation";
/** The same name, for a container. */
export const INSTALLATION_VARIABLE = "CORACLE_INSTALLATION";

export interface Installation {
  readonly system: string;
  /** Helm's full name. Default: the system's name, with which all names are those of the manifests. */
  readonly name?: string | undefined;
}

/**
 * What an installation calls an object, a pod or a value of the label `app`. In the kvstore named `cache`,
 * `kvstore-leader` is `cache-leader`, and `backup-pvc` is `cache-backup-pvc`.
 */
export function nameIn({ system, name }: Installation, manifestName: string): string {
  if (!name || name === system) return manifestName;
  const hasPrefix = manifestName === system || manifestName.startsWith(`${system}-`);
  return hasPrefix ? name + manifestName.slice(system.length) : `${name}-${manifestName}`;
}
