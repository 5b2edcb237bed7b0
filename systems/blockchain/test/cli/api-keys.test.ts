/**
 * The step before a webserver starts in Kubernetes: the pod gets the Secret's keys, and is never delayed without need.
 */
import { join } from "node:path";
import { KubeError } from "@coracle/kube";
import { expect, it } from "vitest";
import { prepareApiKeys } from "../../src/cli/api-keys.ts";
import { readKeys } from "../../src/web/api-keys.ts";
import { newTempDir } from "../support/temp-dir.ts";

const base64 = (text) => Buffer.from(text).toString("base64");

/** Returns a pod with its own volume of wallets. All pods of a test share one API. */
async function pod(api) {
  const dir = await newTempDir();
  const env = { KUBERNETES_SERVICE_HOST: "x", KUBERNETES_SERVICE_PORT: "1", WALLET_FILE: join(dir, "wallets.dat") };
  const said = [];
  return {
    said,
    start: () =>
      prepareApiKeys({
        secret: "s",
        env,
        log: (line) => said.push(line),
        connect: async () => ({ close() {}, ...api }),
      }),
    keys: () => readKeys(join(dir, "api-keys.env")),
  };
}
const failing = (code) => async () => {
  throw new KubeError(code, `the API says ${code}`);
};

it("`api-keys` replaces published default keys, and leaves every pod with the same keys", async () => {
  let secret = { data: { BITCOIN_API_ADMIN_KEY: base64("mine"), BITCOIN_API_WALLET_KEY: base64("wallet-secret") } };
  const api = {
    get: async () => secret,
    replace: async (_, object) => {
      secret = object;
    },
  };
  const [first, second] = [await pod(api), await pod(api)];
  await first.start();
  await second.start();
  expect(await first.keys()).toEqual({ admin: "mine", wallet: expect.stringMatching(/^[0-9a-f]{32}$/) });
  expect(await second.keys()).toEqual(await first.keys());
  expect(secret.data.BITCOIN_API_WALLET_KEY).toBe(base64((await first.keys()).wallet));

  // The API is unreachable later, but the pod already has its keys.
  api.get = failing("unreachable");
  const before = await first.keys();
  await first.start();
  expect(await first.keys()).toEqual(before);
  expect(first.said.at(-1)).toContain("unreachable");
});

it("`api-keys` fails if Kubernetes is unreachable at first, but only warns of a missing Secret or role", async () => {
  const early = await pod({ get: failing("unreachable") });
  await expect(early.start()).rejects.toMatchObject({ code: "unreachable" });
  for (const code of ["not-found", "forbidden"]) {
    const alone = await pod({ get: failing(code) });
    await alone.start();
    expect(alone.said.at(-1)).toContain("apply the system's manifests");
  }
});
