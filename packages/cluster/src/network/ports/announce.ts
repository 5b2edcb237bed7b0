/**
 * Some servers tell their clients the addresses of other pods, as Redis Cluster does. Where pod addresses are virtual
 * and mapped to ports of 127.0.0.1 (port-map.ts), programs outside the cluster can't connect to them. So a pod may name
 * one of its ports in an annotation, and gets the real `127.0.0.1:PORT` in a second one.
 */
import type { Registry } from "../../machinery/types.ts";
import { LOCALHOST, type PortMap } from "./port-map.ts";

const PORT_ANNOTATION = "coracle.dev/announce-port";
const ADDRESS_ANNOTATION = "coracle.dev/announce-address";

/** Never rejects: what could not be written is tried again at the next call. */
export async function announceAddresses(map: PortMap, registry: Pick<Registry, "list" | "modify">): Promise<void> {
  for (const { metadata, status } of registry.list("pods")) {
    const { name = "", namespace = "", annotations = {} } = metadata;
    const virtualPort = annotations[PORT_ANNOTATION];
    const port =
      virtualPort && status?.podIP && map.portOf("tcp", { address: status.podIP, port: Number(virtualPort) });
    const address = `${LOCALHOST}:${port}`;
    if (!port || annotations[ADDRESS_ANNOTATION] === address) continue;
    await registry
      .modify("pods", namespace, name, (draft) => {
        draft.metadata = {
          ...draft.metadata,
          annotations: { ...draft.metadata?.annotations, [ADDRESS_ANNOTATION]: address },
        };
      })
      .catch(() => undefined);
  }
}
