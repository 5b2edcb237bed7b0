/** Starts the web server of a running node, with its rate limits and keys, and stops it in the right order. */
import { type Logger, listenHost, podIdentity } from "@coracle/pod";
import type { Registry } from "prom-client";
import type { KeySettings } from "./api-keys.ts";
import { confirmedMnemonicsPath, openConfirmedMnemonics } from "./confirmed-mnemonics.ts";
import { idempotencyPath, openIdempotencyStore } from "./idempotency.ts";
import { readLimitSettings, unlimited } from "./limits/settings.ts";
import type { LimitSettings } from "./limits/types.ts";
import { type NodeDependencies, nodeBackend } from "./node/backend.ts";
import { openKeys } from "./open-keys.ts";
import { createWebServer, type WebServer, type WebSettings } from "./server.ts";
import { findWebservers } from "./wallet-routing/webservers.ts";

export interface OpenWebOptions {
  readonly parts: Omit<NodeDependencies, "confirmedMnemonics">;
  readonly settings: Omit<WebSettings, "webHost" | "allowsAnyHost"> &
    KeySettings & {
      /** Default: in a pod every address, elsewhere only this machine. */
      readonly webHost?: string | undefined;
      readonly rlSettingsPath: string;
      readonly walletFile: string;
      /** The headless Service that lists all replicas of the webserver, so that each can forward to the others. */
      readonly webServiceName?: string | undefined;
    };
  readonly logger: Logger;
  readonly version: string;
  readonly metrics?: Registry | undefined;
}

/** The file with the rate limits may be missing only at this default path. */
const DEFAULT_LIMITS_PATH = "./Settings.toml";

/** Resolves once the server listens. Rejects with BlockchainError("config") if a setting is invalid. */
export async function openWeb({ parts: deps, settings, logger, version, metrics }: OpenWebOptions): Promise<WebServer> {
  const limits = await limitsOf(settings.rlSettingsPath, logger);
  const keys = await openKeys(settings, logger);
  const identity = podIdentity();
  // In a cluster, clients arrive under the names of Services and ingresses, so any `Host` header is accepted.
  const allowsAnyHost = identity.inKubernetes;
  const webHost = listenHost(settings.webHost ?? (identity.inKubernetes ? "0.0.0.0" : "127.0.0.1"));
  const confirmedMnemonics = await openConfirmedMnemonics(confirmedMnemonicsPath(settings.walletFile));
  const { wallets, now } = deps;
  const idempotency = await openIdempotencyStore(idempotencyPath(settings.walletFile), { wallets, now, logger });
  const backend = nodeBackend({ ...deps, confirmedMnemonics });
  const webservers = findWebservers({ service: settings.webServiceName, identity, port: settings.webPort, logger });
  try {
    const web = await createWebServer({
      backend,
      settings: { ...settings, webHost, allowsAnyHost },
      keys,
      limits,
      logger,
      version,
      metrics,
      webservers,
      idempotency,
      now,
    });
    logger.info("the web is served", { host: web.host, port: web.port, limiters: limits.limiters.length });
    return {
      host: web.host,
      port: web.port,
      get degraded() {
        return web.degraded;
      },
      stop: async () => {
        await web.stop();
        backend.stop();
      },
    };
  } catch (error) {
    await webservers?.stop();
    backend.stop();
    throw error;
  }
}

async function limitsOf(path: string, logger: Logger): Promise<LimitSettings> {
  try {
    return await readLimitSettings(path);
  } catch (error) {
    const isMissing = (error as { readonly cause?: { readonly code?: string } }).cause?.code === "ENOENT";
    if (!isMissing || path !== DEFAULT_LIMITS_PATH) throw error;
    logger.warn("no rate limits: there is no such file (RL_SETTINGS_PATH)", { path });
    return unlimited;
  }
}
