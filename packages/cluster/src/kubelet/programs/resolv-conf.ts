/** Determines which DNS server a program in a pod asks, and its search list, as in resolv.conf. */
import dns from "node:dns";
import { readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { readSettings } from "../../network/preload/settings.ts";

export interface ResolverSettings {
  /** In the form that `Resolver.setServers` accepts. */
  readonly nameserver: string;
  /** In the form `address:port`. */
  readonly displayAddress: string;
  readonly search: readonly string[];
}

/**
 * Uses `server` if given, otherwise the cluster DNS from the pod's environment, otherwise the machine's DNS server. The
 * search list is the one in the pod's /etc/resolv.conf.
 */
export async function readResolvConf(server: string | undefined): Promise<ResolverSettings> {
  const settings = readSettings(process.env);
  const text = await readFile("/etc/resolv.conf", "utf8").catch(() => "");
  const search = /^search\s+(.+)$/m.exec(text)?.[1]?.split(/\s+/) ?? [];
  const defaultServer = settings?.dns ?? /^nameserver\s+(\S+)$/m.exec(text)?.[1] ?? "127.0.0.1";
  const nameserver = server === undefined ? defaultServer : await addressOf(server);
  const displayAddress = nameserver.includes(":") ? nameserver : `${nameserver}:53`;
  return { nameserver, displayAddress, search: settings === undefined ? search : settings.search };
}

async function addressOf(server: string): Promise<string> {
  return isIP(server) ? server : (await dns.promises.lookup(server, { family: 4 })).address;
}
