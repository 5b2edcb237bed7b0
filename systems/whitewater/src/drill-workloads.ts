/** Connects the drill's workloads for etcd's protocol to the members' etcd port. */
import { type Access, type EtcdSecurity, etcdWorkloads, type Member } from "@coracle/drill";
import { readMembersSecret } from "./drill-secret.ts";

export const ETCD_PORT = 2379;

export const workloads = etcdWorkloads({ security, replicatesRenewals: true });

async function security(access: Access, { servesTls }: Member): Promise<EtcdSecurity> {
  const { user, ca, cert, key } = await readMembersSecret(access);
  if (ca === undefined) return { user, transports: [undefined] };
  // Host names are not verified, because pods move. The certificate is for a port that asks its clients for one.
  const tls = { ca, checkServerIdentity: () => undefined, ...(cert && key && { cert, key }) };
  // The probes tell only of the other port. If that has no TLS, this one may still have a certificate of its own.
  return { user, transports: servesTls === false ? [tls, undefined] : [tls] };
}
