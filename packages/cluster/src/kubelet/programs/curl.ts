/**
 * Runs the machine's own curl with additional options, since the C library does not know the cluster. Names of the
 * cluster are resolved first and passed with `--connect-to`. Connections to the cluster use the pod's address as their
 * source, because NetworkPolicy identifies pods by it.
 */
import { spawn } from "node:child_process";
import dns from "node:dns";
import { constants } from "node:os";
import { LOCALHOST, PortMap } from "../../network/ports/port-map.ts";
import { readSettings } from "../../network/preload/settings.ts";
import { type BuiltInProgram, printError, REAL_CURL } from "./types.ts";

export const curl: BuiltInProgram = {
  async run(args) {
    const curlPath = process.env[REAL_CURL];
    if (!curlPath) {
      printError("curl: this machine has no curl; install it, or use wget");
      return 127;
    }
    const connectTos = await Promise.all(hostsOf(args).map(connectToValue));
    const { ports, podIp } = readSettings(process.env) ?? {};
    if (ports)
      return await execProgram(curlPath, [
        ...connectTos.flatMap((each) => portMapOptions(new PortMap(ports), each)),
        ...args,
      ]);
    // Whether any `host::address:` has a loopback address, as all of the cluster's are.
    const isLocal = connectTos.some((each) => each.startsWith("127.", each.lastIndexOf("::") + 2));
    const source = podIp !== undefined && isLocal ? ["--interface", podIp] : [];
    return await execProgram(curlPath, [
      ...source,
      ...connectTos.filter(Boolean).flatMap((each) => ["--connect-to", each]),
      ...args,
    ]);
  },
};

/** Options with a value that could be mistaken for a URL. */
const TAKES_VALUE = /^(-[a-zA-Z]*[AbcdDeEFHKmoPQrTuUwxXyYz]|--(?!url$)[a-z-]+)$/;
/** Long options without a value. The word after them can be a URL. */
const valuelessOptions = new Set(
  "silent show-error fail fail-with-body location include head insecure verbose compressed get ipv4 ipv6 no-buffer globoff http1.1 http2 remote-name parallel no-progress-meter raw progress-bar".split(
    " ",
  ),
);

/** The hosts of the URLs among curl's arguments. */
export function hostsOf(args: readonly string[]): string[] {
  const words = args.filter((arg, index) => {
    const previous = args[index - 1] ?? "";
    const isValue = TAKES_VALUE.test(previous) && !valuelessOptions.has(previous.replace(/^--/, ""));
    return !arg.startsWith("-") && (!isValue || /^https?:\/\//.test(arg));
  });
  const hosts = words.map(
    (word) => /^(?:[a-z]+:\/\/)?(?:[^/@]*@)?([A-Za-z0-9_.-]+)(?::\d+)?(?:[/?#].*)?$/.exec(word)?.[1],
  );
  return [...new Set(hosts.filter((host) => host !== undefined))];
}

/** The value `host::address:` for `--connect-to`, which covers all ports. Empty if curl can resolve the host. */
async function connectToValue(host: string): Promise<string> {
  const podIp = process.env.CORACLE_POD_IP;
  if (host.startsWith("127.0.0.") && podIp !== undefined) return `${host}::${podIp}:`;
  try {
    const { address, family } = await dns.promises.lookup(host, { family: 4 });
    return family === 4 ? `${host}::${address}:` : "";
  } catch {
    return "";
  }
}

/**
 * The options for a value of `connectToValue` if addresses are mapped to ports of 127.0.0.1. curl uses the first option
 * that matches. The last option leads to port 0, which refuses every connection.
 */
function portMapOptions(map: PortMap, connectTo: string): string[] {
  const [host = "", , address = ""] = connectTo.split(":");
  if (!map.contains(address)) return connectTo ? ["--connect-to", connectTo] : [];
  const portMappings = map
    .listenersAt("tcp", address)
    .map((name) => `${name.port}:${LOCALHOST}:${map.portOf("tcp", name)}`);
  return [...portMappings, `:${LOCALHOST}:0`].flatMap((each) => ["--connect-to", `${host}:${each}`]);
}

function execProgram(file: string, args: readonly string[]): Promise<number> {
  const child = spawn(file, args, { stdio: "inherit" });
  if (child.pid !== undefined)
    for (const signal of ["SIGTERM", "SIGINT"] as const) process.on(signal, () => child.kill(signal));
  return new Promise((resolve) => {
    child.on("error", (error) => {
      printError(`curl: can't run this machine's curl: ${error.message}. The pod may not see that folder.`);
      resolve(126);
    });
    child.on("exit", (code, signal) => resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal])));
  });
}
