/** The interfaces that every sequencer serves, whether it leads or not: JSON-RPC, and blocks for nodes. */
import { backendSource, type RpcServer, serveRpc } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { type FeedServer, serveFeed } from "../feed/serve.ts";
import { chainDirIn, recordsDirIn } from "../integrity/stores.ts";
import type { Network } from "../network/network.ts";
import { rpcLimits } from "../options/rpc.ts";
import type { Sequencer } from "./open.ts";
import { sequencerReads } from "./reads.ts";
import type { SequencerSettings } from "./settings.ts";

export interface ServerOptions {
  readonly sequencer: Sequencer;
  readonly settings: SequencerSettings;
  readonly network: Network;
  /** The default address to listen on. */
  readonly host: string;
  /**
   * Whether to accept any host name and origin. This is safe in a cluster: clients use different names there, and
   * nothing is served that a web page could misuse.
   */
  readonly isOpen: boolean;
  readonly logger: Logger;
}

export interface Servers {
  start(): Promise<void>;
  /** Makes HTTP clients connect again after their next response, so that the Service leads them elsewhere. */
  drain(): void;
  stop(): Promise<void>;
}

export function serversOf(options: ServerOptions): Servers {
  const { sequencer, settings, host, logger } = options;
  let rpc: RpcServer | undefined;
  let feed: FeedServer | undefined;
  let stopped: Promise<void> | undefined;
  const draining = new Uint8Array(new SharedArrayBuffer(1));
  const stop = async () => {
    await rpc?.stop();
    await feed?.stop();
  };
  return {
    start: async () => {
      const address = { host: settings["p2p.addr"] ?? host, port: settings["p2p.port"] };
      feed = await serveFeed(sequencer.feed, { ...address, logger });
      logger.info("nodes get blocks here", { ...address, port: feed.port });
      rpc = await serveJsonRpc(options, draining);
      logger.info("JSON-RPC is served", { ...rpc.http });
    },
    drain: () => void Atomics.store(draining, 0, 1),
    stop: () => (stopped ??= stop()),
  };
}

const serveJsonRpc = (
  { sequencer, settings, network, host, isOpen, logger }: ServerOptions,
  draining: Uint8Array,
): Promise<RpcServer> =>
  serveRpc({
    http: { host: settings["http.addr"] ?? host, port: settings["http.port"], draining },
    // Sequencers send each other transactions through this port.
    api: settings["http.api"] && [...settings["http.api"], "moj"],
    limits: rpcLimits(settings),
    ...(isOpen && { access: { hosts: ["*"], origins: ["*"] } }),
    backend: backendSource(sequencer.service, {
      dir: chainDirIn(settings.datadir),
      config: network.genesis.config,
      reads: sequencerReads(recordsDirIn(settings.datadir)),
    }),
    onExit: (error) => logger.warn("restarting the thread of JSON-RPC, which has ended", { error }),
  });
