/** Serves the dashboard of the embedded cluster while somebody uses it. The cluster's process starts this; see lazy-listener.ts. */
import { once } from "node:events";
import { coracleHome } from "../home.ts";
import { Dashboard } from "./dashboard.ts";
import { DashboardServer } from "./server.ts";

const CHECK_MS = 5_000;
/** How long to stay after the last page was closed. */
const IDLE_TIMEOUT_MS = 60_000;

const stopRequested = Promise.race(["SIGTERM", "SIGINT", "disconnect"].map((event) => once(process, event)));
const [token] = await once(process, "message");
const dashboard = await Dashboard.open({ home: coracleHome(), context: undefined });
const server = new DashboardServer(dashboard, String(token));
process.send?.(Number(new URL(await server.listen()).port));
await Promise.race([stopRequested, untilUnused()]);
await server.stop();
process.exit(0);

function untilUnused(): Promise<void> {
  let usedAt = performance.now();
  return new Promise((resolve) => {
    setInterval(() => {
      if (dashboard.isUsed) usedAt = performance.now();
      if (performance.now() - usedAt > IDLE_TIMEOUT_MS) resolve();
    }, CHECK_MS);
  });
}
