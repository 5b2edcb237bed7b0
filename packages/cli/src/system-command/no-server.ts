/**
 * Runs a system's command although its server is missing, since some commands need none. The command gets a host that
 * can't exist (RFC 6761), or it would connect to its default address, where another program may be listening.
 */
import dns from "node:dns";
import { CliError } from "../errors.ts";
import type { ByAddress } from "../shell-rule.ts";
import { fillAddresses } from "./variables.ts";

const HOST = "no-server.invalid";

/** Points the variables that are not set yet at no server. If the command tries to connect, it shows `problem`. */
export function blockAddresses(rules: readonly ByAddress[], problem: string): void {
  for (const { variables } of rules)
    Object.assign(process.env, { ...fillAddresses(variables, [{ host: HOST, port: 1 }]), ...process.env });
  failLookups(problem);
  replaceErrors(problem);
}

/** A resolver may take seconds to refuse the name, or even answer. */
function failLookups(problem: string): void {
  dns.lookup = new Proxy(dns.lookup, {
    apply: (lookup, self, args) =>
      args[0] === HOST
        ? process.nextTick(args.at(-1), Object.assign(new CliError(problem), { code: "ENOTFOUND" }))
        : Reflect.apply(lookup, self, args),
  });
}

/** The command's own message names a host that the user never chose. Exiting before it would skip the command's cleanup. */
function replaceErrors(problem: string): void {
  process.stderr.write = new Proxy(process.stderr.write, {
    apply: (write, self, [text, ...rest]) =>
      Reflect.apply(write, self, [String(text).includes(HOST) ? `${problem}\n` : text, ...rest]),
  });
}
