/** Runs etcd's own client. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { program } from "@coracle/testing";

export const etcdctl = program("etcdctl");

export const spawnEtcdctl = (args: readonly string[]) =>
  spawn(etcdctl!, args, { env: { ...process.env, ETCDCTL_API: "3" } });

export async function runEtcdctl(args: readonly string[], input?: string) {
  const child = spawnEtcdctl(args);
  child.stdin.end(input);
  const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  return { out, err, code: child.exitCode };
}

/** Resolves with the standard output. If etcdctl fails, rejects with what it has written to standard error. */
export async function etcdctlOutput(...args: string[]): Promise<string> {
  const { out, err, code } = await runEtcdctl(args);
  if (code !== 0) throw new TypeError(`etcdctl ${args.join(" ")}: ${err}`);
  return out;
}
