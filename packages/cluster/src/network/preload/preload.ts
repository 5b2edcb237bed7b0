/**
 * Puts a process on the cluster's network. `--require` loads this file into every Node.js process of a pod, including
 * worker threads and child processes, which inherit NODE_OPTIONS. Outside of a pod it changes nothing. It has no
 * dependencies and takes a few milliseconds.
 */
import { syncBuiltinESMExports } from "node:module";
import { translate } from "../ports/translate.ts";
import { installFaults } from "./faults/install.ts";
import { followPolicy } from "./guard.ts";
import { patchDns } from "./patch-dns.ts";
import { patchTcp } from "./patch-tcp.ts";
import { patchUdp } from "./patch-udp.ts";
import { readSettings } from "./settings.ts";

const settings = readSettings(process.env);
if (settings) {
  if (settings.ports) translate(settings.ports);
  if (!settings.hasOwnNetwork) {
    patchDns(settings);
    const guard = followPolicy(settings.policyFile, settings.podIp);
    patchTcp(settings.podIp, guard);
    patchUdp(settings.podIp, guard);
  }
  installFaults(settings.faultsFile, settings.hasOwnNetwork);
  // Needed so that `import { lookup } from "node:dns"` also gets the changed function.
  syncBuiltinESMExports();
  const flags = process.env.CORACLE_V8_FLAGS;
  if (flags) process.getBuiltinModule("node:v8").setFlagsFromString(flags);
}
