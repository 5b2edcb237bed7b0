import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { eventually, freePort, until } from "@coracle/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { addChecksums } from "../../src/chain/store/row-checksums.ts";
import { openNode } from "../../src/node/open-node.ts";
import { openWholeNode } from "../support/whole-node.ts";

vi.mock("../../src/chain/store/row-checksums.ts", { spy: true });

it("a pod is alive but not ready during a long migration, and then serves", { timeout: 60_000 }, async () => {
  const [port, webPort] = [await freePort(), await freePort()];
  const flags = [`--node-addr=127.0.0.1:${port}`, "--web-host=127.0.0.1", `--web-port=${webPort}`];
  const statusOf = async (probe) => (await fetch(`http://127.0.0.1:${webPort}/api/health/${probe}`)).status;
  let finish: () => void;
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  addChecksums.mockImplementationOnce(() => new Promise((resolve) => (finish = resolve)));
  const opening = openWholeNode(flags, {
    open: openNode,
    env: { KUBERNETES_SERVICE_HOST: "127.0.0.1", NODE_IS_WEB_SERVER: "true" },
  });
  await until(() => finish !== undefined, "the migration");
  await vi.advanceTimersByTimeAsync(10_000);
  vi.useRealTimers();

  expect([await eventually(() => statusOf("live")), await statusOf("ready")]).toEqual([200, 503]);
  const peer = connect(port, "127.0.0.1");
  await once(peer, "connect");
  peer.write(Buffer.from("fabfb5da", "hex"));
  expect(await text(peer)).toBe("");

  finish();
  expect((await opening).network.port).toBe(port);
  expect(await statusOf("ready")).toBe(200);
});
