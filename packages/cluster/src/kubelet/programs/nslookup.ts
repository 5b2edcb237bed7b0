/**
 * An imitation of nslookup. Unlike busybox's version, it also applies the search list to names with dots, as a pod's
 * own lookups do.
 */
import dns from "node:dns";
import { candidates } from "../../network/preload/settings.ts";
import { readResolvConf } from "./resolv-conf.ts";
import { type BuiltInProgram, printError, printLine, UsageError } from "./types.ts";

type Resolver = dns.promises.Resolver;

/** Returns the lines to print for a name that exists. */
type Query = (resolver: Resolver, name: string) => Promise<string[]>;

const addressQuery =
  (resolveWith: (resolver: Resolver, name: string) => Promise<string[]>): Query =>
  async (resolver, name) => {
    const found = await resolveWith(resolver, name);
    const chain = await aliasesOf(resolver, name);
    const aliases = chain.slice(1).map((target, index) => cnameLine(chain[index] as string, target));
    return [...aliases, ...found.map((address) => `Name:\t${chain.at(-1)}\nAddress: ${address}`)];
  };

/** As many as resolvers usually follow. */
const MAX_ALIASES = 16;

/** The CNAME chain that begins at `name`. */
async function aliasesOf(resolver: Resolver, name: string): Promise<string[]> {
  const chain = [name];
  while (chain.length <= MAX_ALIASES) {
    const [target] = await resolver.resolveCname(chain.at(-1) as string).catch(() => []);
    if (target === undefined || chain.includes(target)) break;
    chain.push(target);
  }
  return chain;
}

const cnameLine = (name: string, target: string): string => `${name}\tcanonical name = ${target}`;

const queriesByType: Readonly<Record<string, Query>> = {
  a: addressQuery((resolver, name) => resolver.resolve4(name)),
  aaaa: addressQuery((resolver, name) => resolver.resolve6(name)),
  srv: async (resolver, name) =>
    (await resolver.resolveSrv(name)).map(
      (each) => `${name}\tservice = ${each.priority} ${each.weight} ${each.port} ${each.name}`,
    ),
  cname: async (resolver, name) => (await resolver.resolveCname(name)).map((target) => cnameLine(name, target)),
  txt: async (resolver, name) =>
    (await resolver.resolveTxt(name)).map((texts) => `${name}\ttext = ${texts.map((text) => `"${text}"`).join(" ")}`),
  ptr: async (resolver, name) => (await resolver.resolvePtr(name)).map((target) => `${name}\tname = ${target}`),
};

export const nslookup: BuiltInProgram = {
  async run(args) {
    const { type, name, server } = parse(args);
    const { nameserver, search, displayAddress } = await readResolvConf(server);
    const resolver = new dns.promises.Resolver({ timeout: 2000, tries: 2 });
    resolver.setServers([nameserver]);
    printLine(`Server:\t\t${displayAddress.split(":")[0]}\nAddress:\t${displayAddress}\n`);
    const reversed = reverseName(name);
    const names = reversed === undefined ? candidates(name, search) : [reversed];
    const query = queriesByType[reversed === undefined ? type : "ptr"];
    if (query === undefined)
      throw new UsageError(`query type ${type} is none of ${Object.keys(queriesByType).join(", ")}`);
    return await printFirstAnswer(resolver, query, names, name);
  },
};

/** Parses `[-type=TYPE | -query=TYPE] NAME [SERVER]`. Other options are ignored. */
function parse(args: readonly string[]): { type: string; name: string; server: string | undefined } {
  const [name, server] = args.filter((arg) => !arg.startsWith("-"));
  if (name === undefined) throw new UsageError("usage: nslookup [-type=TYPE] NAME [SERVER]");
  const types = args.map((arg) => /^-(?:t|type|q|query|querytype)=(\w+)$/.exec(arg)?.[1]);
  return { type: types.find((each) => each !== undefined)?.toLowerCase() ?? "a", name, server };
}

function reverseName(name: string): string | undefined {
  return /^\d+(\.\d+){3}$/.test(name) ? `${name.split(".").reverse().join(".")}.in-addr.arpa` : undefined;
}

async function printFirstAnswer(
  resolver: Resolver,
  query: Query,
  names: readonly string[],
  requestedName: string,
): Promise<number> {
  let isUnanswered = false;
  let rcode = "NXDOMAIN";
  for (const name of names) {
    try {
      for (const line of await query(resolver, name)) printLine(line);
      printLine("");
      return 0;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      isUnanswered ||= code === "ETIMEOUT" || code === "ECONNREFUSED";
      if (code === "ESERVFAIL") rcode = "SERVFAIL";
    }
  }
  printError(
    isUnanswered
      ? ";; connection timed out; no servers could be reached\n"
      : `** server can't find ${requestedName}: ${rcode}\n`,
  );
  return 1;
}
