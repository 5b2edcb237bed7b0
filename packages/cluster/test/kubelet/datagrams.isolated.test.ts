import { createSocket } from "node:dgram";
import { once } from "node:events";
import { expect, it, onTestFinished, vi } from "vitest";
import { probe } from "../../src/kubelet/programs/datagrams.ts";

it("nc -zu reports a refusal that arrived in time, even if its process had no CPU until the timeout", async () => {
  // A socket that is connected to itself keeps its port, and the kernel refuses all other senders.
  const holder = createSocket("udp4").bind(0, "127.0.0.1");
  onTestFinished(() => void holder.close());
  await once(holder, "listening");
  const { port } = holder.address();
  holder.connect(port, "127.0.0.1");
  await once(holder, "connect");
  // Continue in the phase of the event loop in which a real timeout fires.
  await new Promise((resolve) => setTimeout(resolve));
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  const probed = probe("127.0.0.1", port);
  vi.runAllTimers();
  vi.useRealTimers();
  await expect(probed).rejects.toMatchObject({ code: "ECONNREFUSED" });
});
