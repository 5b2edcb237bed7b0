import { once } from "node:events";
import { runningDaemon } from "../cluster/daemon-record.ts";
import { Dashboard } from "../dashboard/dashboard.ts";
import { createToken } from "../dashboard/guard.ts";
import { DashboardServer } from "../dashboard/server.ts";
import type { CommandContext } from "./types.ts";

/**
 * Prints the address of the dashboard. The embedded cluster serves it itself. For another cluster or namespace,
 * this command does so until it is interrupted.
 */
export async function dashboard(call: CommandContext): Promise<void> {
  const { home, context, namespace, output } = call;
  const served = context === undefined && namespace === undefined ? (await runningDaemon(home))?.dashboard : undefined;
  if (served !== undefined) return output.result({ url: served }, () => served);
  const interrupted = Promise.race(["SIGINT", "SIGTERM"].map((signal) => once(process, signal)));
  const server = new DashboardServer(await Dashboard.open(call), createToken());
  const url = await server.listen();
  output.result({ url }, () => `${url}\nPress Ctrl-C to end it.`);
  await interrupted;
  await server.stop();
}
