/** A whole node on regtest, whose methods are called as by a client. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { loadConfig, podIdentity, silentLogger } from "@coracle/pod";
import { onTestFinished } from "vitest";
import { callRpc, tryBatch } from "../../src/cli/rpc-client.ts";
import { openNode } from "../../src/node/open-node.ts";
import { SETTINGS } from "../../src/node/settings.ts";
import type { Answer } from "../wallet/support/rpc.ts";
import { newTempDir } from "./temp-dir.ts";

interface WholeNodeOptions {
  /** By default a new folder. */
  readonly dir?: string | undefined;
  readonly env?: Readonly<Record<string, string>>;
  /** A test with mocks passes its own import, because this file may load the compiled code, which sees none. */
  readonly open?: typeof openNode;
}

/** Opens a node that is stopped after the test. */
export async function openWholeNode(flags: readonly string[] = [], options: WholeNodeOptions = {}) {
  const { dir = await newTempDir(), env = {}, open = openNode } = options;
  const argv = [
    ...["--network", "regtest", "--node-addr", "127.0.0.1:0", "--rpc-port", "0", "--verification-threads", "1"],
    ...["--tree-dir", join(dir, "data"), "--wallet-file", join(dir, "wallets", "wallets.dat"), ...flags],
  ];
  const settings = loadConfig(SETTINGS, { argv, env });
  const identity = podIdentity({ POD_NAME: "miner-0", ...env });
  const node = await open({ settings, logger: silentLogger, identity, env: {}, onStop: () => undefined });
  onTestFinished(() => node.stop());
  const credentials = await readFile(join(dir, "data", "blocks", ".cookie"), "utf8");
  const target = { host: "127.0.0.1", port: node.rpc.port, credentials };
  const call = <T = Answer>(method: string, ...params: unknown[]) => callRpc(target, method, params) as Promise<T>;
  return { ...node, dir, call, tryBatch: (method, paramLists) => tryBatch(target, method, paramLists) };
}
