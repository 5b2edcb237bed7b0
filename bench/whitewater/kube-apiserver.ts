/** Runs the real kube-apiserver on a store, and writes ConfigMaps through it. */
import { execFileSync } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { eventually, freePort } from "@coracle/testing";
import { defer, tempDir } from "../harness/cleanup.ts";
import { startProcess } from "../harness/processes.ts";
import { closedLoop, type LoadResult, VALUE } from "./load.js";

const HOST = "127.0.0.1";
const START_TIMEOUT_MS = 120_000;

/** Creates a ConfigMap, and resolves with whether the server accepted it. */
export type Create = () => Promise<boolean>;

export const apiServerVersion = (program: string): string => String(execFileSync(program, ["--version"])).trim();

export async function startApiServer(program: string, storePorts: readonly number[]): Promise<Create> {
  const [dir, port, token] = [tempDir(), await freePort(), randomUUID()];
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  writeFileSync(join(dir, "key.pem"), privateKey.export({ type: "pkcs1", format: "pem" }));
  writeFileSync(join(dir, "tokens.csv"), `${token},bench,bench,system:masters\n`);
  const flags = [
    `--etcd-servers=${storePorts.map((each) => `http://${HOST}:${each}`)}`,
    `--bind-address=${HOST}`,
    `--advertise-address=${HOST}`,
    `--secure-port=${port}`,
    "--endpoint-reconciler-type=none",
    "--cert-dir=.",
    "--token-auth-file=tokens.csv",
    "--service-account-key-file=key.pem",
    "--service-account-signing-key-file=key.pem",
    "--service-account-issuer=bench",
  ];
  startProcess(program, flags, { cwd: dir });
  const ca = await eventually(() => readFileSync(join(dir, "apiserver.crt"), "utf8"), Boolean, START_TIMEOUT_MS);
  const agent = new Agent({ keepAlive: true, ca });
  defer(() => agent.destroy());
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const options = { host: HOST, port, agent, headers, method: "POST", path: "/api/v1/namespaces/default/configmaps" };
  const create: Create = () =>
    new Promise((resolve, reject) => {
      request(options, (response) => response.resume().once("end", () => resolve(response.statusCode === 201)))
        .once("error", reject)
        .end(JSON.stringify({ metadata: { name: randomUUID() }, data: { value: String(VALUE) } }));
    });
  await eventually(create, Boolean, START_TIMEOUT_MS);
  return create;
}

/** Each client creates one ConfigMap after another. */
export const createConfigMaps = (create: Create, clients: number, seconds: number): Promise<LoadResult> =>
  closedLoop(new Array<Create>(clients).fill(create), seconds);
