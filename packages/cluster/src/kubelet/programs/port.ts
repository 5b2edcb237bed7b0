/**
 * `coracle-port` prints the real address to listen on or connect to, for programs that are not Node.js. If the
 * cluster's addresses are virtual, that is a port of 127.0.0.1 (network/ports/port-map.ts); otherwise it is unchanged.
 */
import dns from "node:dns";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { LOCALHOST, PortMap } from "../../network/ports/port-map.ts";
import { readSettings } from "../../network/preload/settings.ts";
import type { Address } from "../../network/socket-address.ts";
import { type BuiltInProgram, printLine, UsageError } from "./types.ts";

const USAGE = "usage: coracle-port listen PORT PID, or coracle-port find HOST PORT. Both print ADDRESS:PORT";

export const coraclePort: BuiltInProgram = {
  async run([verb, first = "", second = "", ...rest]) {
    const settings = readSettings(process.env);
    if (!settings) throw new UsageError("this only works in a pod");
    if (rest.length > 0 || (verb !== "listen" && verb !== "find")) throw new UsageError(USAGE);
    const map = settings.ports && new PortMap(settings.ports);
    const { address, port } =
      verb === "listen"
        ? await reserve(
            map,
            { address: settings.podIp, port: parseInteger(first, 65_535) },
            parseInteger(second, 2 ** 31),
          )
        : await find(map, first === LOCALHOST ? settings.podIp : first, parseInteger(second, 65_535));
    printLine(`${address}:${port}`);
    return 0;
  },
};

function parseInteger(text: string, max: number): number {
  if (!/^[1-9]\d*$/.test(text) || Number(text) > max) throw new UsageError(USAGE);
  return Number(text);
}

/** Maps the pod's `virtual` address to the returned one for as long as the process `pid` runs. */
async function reserve(map: PortMap | undefined, virtual: Address, pid: number): Promise<Address> {
  if (!map) return virtual;
  if (map.listener("tcp", virtual)?.isOpen) throw new UsageError(`port ${virtual.port} of this pod is in use`);
  // A socket that is bound to port 0 reports its real port, even under a virtual address.
  const probe = createServer().listen(0);
  await once(probe, "listening");
  const { port } = probe.address() as AddressInfo;
  probe.close();
  map.open("tcp", virtual, port, pid);
  return { address: LOCALHOST, port };
}

async function find(map: PortMap | undefined, host: string, port: number): Promise<Address> {
  const { address } = await dns.promises.lookup(host, { family: 4 }).catch(() => {
    throw new UsageError(`${host} is not known`);
  });
  if (!map?.contains(address)) return { address, port };
  const actual = map.portOf("tcp", { address, port });
  if (actual === undefined) throw new UsageError(`nothing listens at ${host}:${port}`);
  return { address: LOCALHOST, port: actual };
}
