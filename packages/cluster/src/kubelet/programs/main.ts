/**
 * The entry point of Coracle's imitations of programs in images: `node main.js NAME ARGUMENTS...`. Each program is only
 * loaded when it is needed, so that it starts quickly.
 */
import { type BuiltInProgram, printError, UsageError } from "./types.ts";

const programs: Readonly<Record<string, () => Promise<BuiltInProgram>>> = {
  agnhost: async () => (await import("./agnhost.ts")).agnhost,
  "coracle-port": async () => (await import("./port.ts")).coraclePort,
  curl: async () => (await import("./curl.ts")).curl,
  echoserver: async () => (await import("./echo-servers.ts")).echoServer,
  "http-echo": async () => (await import("./echo-servers.ts")).httpEcho,
  httpd: async () => (await import("./httpd.ts")).busyboxHttpd,
  "httpd-foreground": async () => (await import("./httpd.ts")).apacheHttpd,
  nc: async () => (await import("./nc.ts")).nc,
  nginx: async () => (await import("./nginx.ts")).nginx,
  nslookup: async () => (await import("./nslookup.ts")).nslookup,
  stress: async () => (await import("./stress.ts")).stress,
  telnet: async () => (await import("./telnet.ts")).telnet,
  "traefik-whoami": async () => (await import("./echo-servers.ts")).whoami,
  "tutorial-app": async () => (await import("./samples.ts")).tutorialApp,
  "vish-stress": async () => (await import("./stress.ts")).stress,
  wget: async () => (await import("./wget.ts")).wget,
};

const [name = "", ...args] = process.argv.slice(2);
const load = Object.hasOwn(programs, name) ? programs[name] : undefined;
// Exit quietly if the reader closes the pipe early, as `head` does.
process.stdout.on("error", () => process.exit(0));
try {
  if (load === undefined) throw new UsageError(`no such program; there are ${Object.keys(programs).join(", ")}`);
  process.exitCode = await (await load()).run(args);
} catch (error) {
  if (!(error instanceof UsageError || error instanceof TypeError)) throw error;
  printError(`${name}: ${error.message}`);
  process.exitCode = 1;
}
