/** Looks for the sequencers that a backup was taken from, in the cluster into which it is restored. */
import type { BackupContext } from "@coracle/backup";
import { isObjectName } from "@coracle/base/quote";
import { toChecksumAddress } from "@coracle/evm";
import { resources } from "@coracle/kube";
import { LEASE } from "../backup/context.ts";
import { MojaveError } from "../errors.ts";
import { accountsIn } from "../leader/rotation.ts";
import { ownName } from "../names.ts";
import type { SequencerStatus } from "../operator/status.ts";
import { recordNames, textIn } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { locationOf } from "../settlement/authority.ts";

const HEALTH_PORT = 9595;
const TIMEOUT_MS = 10_000;

/**
 * Rejects with `refused` if they run at another location. Of two copies on one Bitcoin chain, the one that commits second
 * stops, and that could be the original. What can't be seen, for lack of rights or in another cluster, is no obstacle.
 */
export async function refuseBesideOriginal(context: BackupContext, records: Records): Promise<void> {
  const location = textIn(records, recordNames.location);
  const [account] = accountsIn(records);
  const here = locationOf({ namespace: context.namespace, lease: ownName(context, LEASE) });
  if (location === undefined || location === here || !account) return;
  const [namespace = "", lease = ""] = location.split("/");
  const leader = await leaderAt(context, namespace, lease).catch(() => undefined);
  if (leader?.accounts[0] !== toChecksumAddress(account)) return;
  throw new MojaveError(
    "refused",
    `This rollup still runs in namespace ${namespace}, where ${leader.id} is at block ${Number(leader.height)}. A second copy on the same Bitcoin chain could stop it. Nothing was changed. To try the backup, use coracle backups mojave --verify. To move the rollup, first run: kubectl scale -n ${namespace} statefulset ${leader.id.replace(/-\d+$/, "")} --replicas 0`,
  );
}

/** The names come from a backup and a Lease, and go into a URL and a command. */
async function leaderAt({ kube }: BackupContext, namespace: string, lease: string) {
  if (![namespace, lease].every(isObjectName)) return undefined;
  const pod = (await kube.get(resources.leases, lease, { namespace })).spec?.holderIdentity;
  if (!isObjectName(pod)) return undefined;
  const path = `/api/v1/namespaces/${namespace}/pods/${pod}:${HEALTH_PORT}/proxy/status`;
  return { ...(await kube.raw<SequencerStatus>({ method: "GET", path, timeoutMs: TIMEOUT_MS })), id: pod };
}
