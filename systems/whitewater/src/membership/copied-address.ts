/**
 * The log of a store that was copied into another namespace names the original's pods. Those have the same ids and the
 * same secret, so they would accept the copy's members as their peers.
 */

const POD_NAME = /^([^.]+)\.([^.]+)\.([^.]+)\.(svc\..+)$/;

/** Moves a pod's DNS name into the namespace of `own`, if both are of one Service. Other addresses stay as they are. */
export function inOwnNamespace(address: string, own: string | undefined): string {
  const [, pod, service, , domain] = POD_NAME.exec(address) ?? [];
  const [, , ownService, namespace] = POD_NAME.exec(own ?? "") ?? [];
  return service !== undefined && service === ownService ? [pod, service, namespace, domain].join(".") : address;
}
