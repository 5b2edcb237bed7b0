/** `mezod status` and `mezod version`. */
import type { Command } from "commander";
import { MezoError, messageOf } from "../errors.ts";
import { readSettings } from "../toml/read.ts";
import { versionOf } from "../version.ts";
import type { CommandContext } from "./shared.ts";

const REQUEST_TIMEOUT_MS = 10_000;

export function addStatusCommand(program: Command, { home, print }: CommandContext): void {
  program
    .command("status")
    .description("print a running node's /status")
    .option("-n, --node <address>", "address of CometBFT's RPC (default: node in client.toml)")
    .option("-o, --output <format>", "json, or text with one value a line", "json")
    .action(async ({ node, output }: { readonly node?: string; readonly output: string }) => {
      if (output !== "json" && output !== "text") throw new MezoError("usage", "--output is json or text");
      const address = node ?? (await readSettings(home().dir)).settings.node;
      const status = await call(address.replace(/^tcp:/, "http:").replace(/\/$/, ""));
      print(JSON.stringify(status, undefined, output === "text" ? 2 : undefined));
    });
}

async function call(address: string): Promise<unknown> {
  const url = `${address}/status`;
  if (!URL.canParse(url))
    throw new MezoError("usage", `${address.slice(0, 100)} is not an address: write tcp://HOST:PORT`);
  const response = await fetch(url, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) }).catch((error: unknown) => {
    const { cause } = error as { readonly cause?: unknown };
    throw new MezoError("unreachable", `No node answers at ${address}: ${messageOf(cause ?? error)}`);
  });
  const { result } = (await response.json().catch(() => ({}))) as { readonly result?: unknown };
  if (response.ok && result !== undefined) return result;
  throw new MezoError("invalid", `${address} answered with HTTP status ${response.status}, but not as a node does`);
}

export function addVersionCommand(program: Command, { print }: CommandContext): void {
  program
    .command("version")
    .description("print this program's version")
    .action(() => print(versionOf()));
}
