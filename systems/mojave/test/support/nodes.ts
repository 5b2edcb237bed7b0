/** Feeds and nodes in this process, which run until `onEnd` calls back. */
import { silentLogger } from "@coracle/pod";
import { onTestFinished } from "vitest";
import { serveFeed } from "../../src/feed/serve.ts";
import type { FeedSource } from "../../src/feed/source.ts";
import { type MojaveNode, type NodeOptions, openNode } from "../../src/node/open.ts";
import type { OnEnd } from "./temporary.ts";

/** The result can be a bootnode. */
export async function startFeed(source: FeedSource, onEnd: OnEnd = onTestFinished) {
  const host = "127.0.0.1";
  const { port, stop } = await serveFeed(source, { host, port: 0 });
  onEnd(stop);
  return { host, port, stop };
}

export async function startNode(
  options: Omit<NodeOptions, "logger">,
  onEnd: OnEnd = onTestFinished,
): Promise<MojaveNode> {
  const node = await openNode({ ...options, logger: silentLogger });
  const stopping = new AbortController();
  const running = node.run(stopping.signal);
  onEnd(async () => {
    stopping.abort();
    await running;
    await node.close();
  });
  return node;
}
