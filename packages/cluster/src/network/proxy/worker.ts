/**
 * The entry point of the proxy's worker thread. With a thread of its own, proxied traffic does not delay the API, and
 * vice versa.
 */

import { parentPort, workerData } from "node:worker_threads";
import type { PortMapLocation } from "../../machinery/address-plan.ts";
import { reportError } from "../../machinery/background.ts";
import { translate } from "../ports/translate.ts";
import { DataPath } from "./data-path.ts";
import { Gateway } from "./gateway/gateway.ts";
import type { FromWorker, ToWorker } from "./messages.ts";

const port = parentPort;
if (port) {
  // This handler sees only the errors of this thread. One failed connection must not end all Services.
  process.on("uncaughtException", reportError);
  if (workerData) translate(workerData as PortMapLocation);
  const send = (message: FromWorker): void => port.postMessage(message);
  const path = new DataPath(send);
  const gateway = new Gateway((report) => send({ type: "frontend", report }));
  port.on("message", async (message: ToWorker) => {
    if (message.type === "stop") {
      path.stop();
      gateway.stop();
      // Closing the message port is not enough: a change in progress could still open sockets, which would keep the
      // thread alive forever.
      process.exit(0);
    }
    if (message.type === "ingress") await gateway.apply(message.table).catch(reportError);
    else if (message.type === "yield") {
      gateway.setYielding(message.isYielding);
      await path.setYielding(message.isYielding).catch(reportError);
    } else await path.apply(message.rows, message.removed).catch(reportError);
    send({ type: "applied", sequence: message.sequence });
  });
}
