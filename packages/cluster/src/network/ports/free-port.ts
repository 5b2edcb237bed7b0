/** Finds a port of 127.0.0.1 for programs that can't let the system choose one while they bind. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { NetworkError } from "../errors.ts";
import { LOCALHOST } from "./port-map.ts";

const MAX_ATTEMPTS = 20;

/**
 * A port that is free for both TCP and UDP at this moment: `preferred`, or else one that the system chooses.
 * @throws NetworkError CannotListen
 */
export async function freePort(preferred = 0): Promise<number> {
  let failure: unknown;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const tcp = createServer();
    const udp = createSocket("udp4");
    try {
      await once(tcp.listen({ host: LOCALHOST, port: attempt === 0 ? preferred : 0, exclusive: true }), "listening");
      const { port } = tcp.address() as AddressInfo;
      await once(udp.bind({ address: LOCALHOST, port, exclusive: true }), "listening");
      return port;
    } catch (error) {
      failure = error;
    } finally {
      tcp.close();
      udp.close();
    }
  }
  throw new NetworkError("CannotListen", `no port of ${LOCALHOST} is free: ${failure}`, failure);
}
