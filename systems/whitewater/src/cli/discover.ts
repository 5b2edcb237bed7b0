/**
 * Prints the peers that this pod finds, in the way that its environment or flags select. An init container uses this to
 * write them to a file.
 */
import { replaceFile } from "@coracle/base/files";
import { writeErr } from "@coracle/base/terminal";
import { clusterDomain, PodError, silentLogger } from "@coracle/pod";
import { messageOf, WhitewaterError } from "../errors.ts";
import { addressOf } from "../membership/pod-locations.ts";
import { peerLines, startDiscovery } from "../node/peers.ts";
import { print } from "./shared.ts";

/** Timers are limited to 31 bits of milliseconds. */
const MAX_WAIT_SECONDS = 2_147_483;
const MAX_PORT = 65_535;

export interface DiscoverOptions {
  readonly service?: string;
  readonly portName?: string;
  readonly namespace: string;
  readonly selector?: string;
  readonly file?: string;
  readonly write?: string;
  readonly wait: string;
  readonly port: string;
}

/**
 * Rejects with `not-found` if there is no answer in time. If a file is to be written, it is written all the same: for
 * the first pod to start, "nobody" is the answer. A peers file with a mistake is not: that rejects with `config`.
 */
export async function printPeers(options: DiscoverOptions, isJson: boolean): Promise<void> {
  checkNumbers(options);
  const isWriting = options.write !== undefined && !isJson;
  if (isWriting) print(`Discovering peers via ${discoveryMethodOf(options)}...`);
  const { found, failure } = await discoverOnce(options);
  if (options.file && failure instanceof PodError) throw new WhitewaterError("config", failure.message);
  const peers = found?.peers ?? [];
  const list = { peers: peers.map(addressOf) };
  if (options.write !== undefined) await publish(options.write, `${JSON.stringify(list)}\n`);
  if (isWriting) print(`Discovered peers:\n${JSON.stringify(list)}`);
  else if (isJson) print(JSON.stringify(list));
  else print(found ? peerLines(found.source, peers) : "Peers: []");
  if (found) return;
  const source = options.file || discoveryMethodOf(options);
  const reason = failure === undefined ? "" : ` The last error from ${source}: ${messageOf(failure)}`;
  const message = `Discovery had no answer within ${options.wait} s.${reason}`;
  if (options.write === undefined) throw new WhitewaterError("not-found", message);
  writeErr(`${message}\n`);
}

function checkNumbers({ wait, port }: DiscoverOptions): void {
  if (wait.trim() === "" || !(Number(wait) >= 0 && Number(wait) <= MAX_WAIT_SECONDS))
    throw new WhitewaterError("usage", `--wait must be a number of seconds from 0 to ${MAX_WAIT_SECONDS}.`);
  if (!/^\d+$/.test(port) || Number(port) < 1 || Number(port) > MAX_PORT)
    throw new WhitewaterError("usage", `--port must be a whole number from 1 to ${MAX_PORT}.`);
}

/** Uses the same order of preference as packages/pod. */
const discoveryMethodOf = ({ file, selector }: DiscoverOptions): string =>
  file ? "a file" : selector ? "the Kubernetes API" : "DNS";

async function discoverOnce({ service, portName, namespace, selector, file, wait, port }: DiscoverOptions) {
  let failure: unknown;
  const onFailure = (error: unknown): void => {
    failure = error;
  };
  const discovery = startDiscovery(
    {
      serviceName: service,
      servicePortName: portName,
      namespace,
      labelSelector: selector,
      peersFile: file,
      clusterDomain: clusterDomain(),
      port: Number(port),
    },
    undefined,
    silentLogger,
    { onFailure },
  );
  if (!discovery)
    throw new WhitewaterError(
      "usage",
      "Say how to look: --service NAME, --selector LABELS or --file PATH (or their variables).",
    );
  const timer = setTimeout(() => void discovery.stop(), Number(wait) * 1000);
  try {
    for await (const peers of discovery) return { found: { source: discovery.source, peers } };
    return { failure };
  } finally {
    clearTimeout(timer);
    await discovery.stop();
  }
}

/**
 * Replaces the file as a whole, so that readers never see half of it. They may be another container with another user.
 */
const publish = (path: string, text: string): Promise<void> =>
  replaceFile(path, (file) => file.writeFile(text).then(() => file.chmod(0o644)));
