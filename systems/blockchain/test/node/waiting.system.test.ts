import { join } from "node:path";
import { unpaced } from "@coracle/base/integrity";
import { loadConfig, podIdentity, silentLogger } from "@coracle/pod";
import { until } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { SETTINGS } from "../../src/node/settings.ts";
import { NodeSupervisor } from "../../src/node/supervisor.ts";
import { newTempDir } from "../support/temp-dir.ts";

it("a node that waits for the witness checks its data, and finishes that check after it is let go", async () => {
  const dir = await newTempDir();
  const argv = [
    ...["--network", "regtest", "--node-addr", "127.0.0.1:0", "--rpc-port", "0", "--verification-threads", "1"],
    ...["--tree-dir", join(dir, "data"), "--wallet-file", join(dir, "wallets", "wallets.dat")],
  ];
  let reason: string | undefined = "its disk is old";
  const supervisor = await NodeSupervisor.open({
    settings: loadConfig(SETTINGS, { argv, env: {} }),
    logger: silentLogger,
    identity: podIdentity({}),
    env: {},
    onStop: () => undefined,
    onServing: () => () => undefined,
    waitsForPeers: true,
    witness: {
      whyClosed: () => reason,
      untilOpen: async (signal) => void (await until(() => !reason || signal.aborted)),
    },
  });
  onTestFinished(() => supervisor.stop());
  await supervisor.start();
  await supervisor.check(unpaced);
  expect(supervisor.node).toBeUndefined();

  await supervisor.check(async () => {
    reason = undefined;
    await until(() => supervisor.node !== undefined);
  });
  expect(supervisor.node).toBeDefined();
});
