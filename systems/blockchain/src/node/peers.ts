/** Passes the nodes that service discovery finds to the P2P network, to be dialled. */
import { type Discovery, discover, type Logger, type PodIdentity } from "@coracle/pod";
import type { PeerNetwork } from "../p2p/network.ts";
import type { HostPort } from "./addresses.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** Undefined if the environment offers no way to discover peers. Then only the nodes in the settings are dialled. */
export function startDiscovery(env: Env, port: number, logger: Logger): Discovery | undefined {
  const isWanted = env.PEERS_FILE || env.LABEL_SELECTOR || (env.SERVICE_NAME && env.SERVICE_PORT_NAME);
  return isWanted ? discover({ env, port, logger }) : undefined;
}

/** Returns a function that stops it. The `fixed` nodes are dialled whatever discovery finds. */
export function followDiscovery(
  network: Pick<PeerNetwork, "setNamed">,
  discovery: Discovery | undefined,
  fixed: readonly HostPort[],
  self: PodIdentity,
): () => void {
  const notify = (): void => {
    const found = (discovery?.peers() ?? []).filter(({ id, terminating }) => id !== self.name && !terminating);
    network.setNamed([...fixed, ...found]);
  };
  notify();
  return discovery?.subscribe(notify) ?? (() => undefined);
}
