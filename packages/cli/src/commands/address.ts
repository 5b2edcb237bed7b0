import { isIPv4 } from "node:net";
import { connectEmbedded } from "../connection/connect.ts";
import { CliError, usageError } from "../errors.ts";
import { openAddress } from "../readiness/listeners.ts";
import type { CommandContext } from "./types.ts";

/**
 * `coracle address`: prints how to reach a pod's or Service's address from this machine. On Linux that is the address
 * itself. On machines whose only loopback address is 127.0.0.1, it is a port there.
 */
export async function address({ home, output }: CommandContext, [given = ""]: readonly string[]): Promise<void> {
  const [, host = "", digits] = /^(.*):(\d{1,5})$/.exec(given) ?? [];
  const port = Number(digits);
  if (!isIPv4(host) || !host.startsWith("127.") || port < 1 || port > 65_535)
    throw usageError(`${given} is not an address of the cluster with a port. See: kubectl get services,pods -o wide`);
  (await connectEmbedded(home)).close();
  const actual = await openAddress(host, port);
  if (!actual) throw new CliError(`Nothing listens at ${given}. A Service only listens while it has a ready pod.`);
  output.result(actual, () => `${actual.host}:${actual.port}`);
}
