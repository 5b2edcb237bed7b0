/** A dashboard without a cluster, for tests of its server and page. */
import { PageFeed } from "../../src/dashboard/page-feed.ts";
import { DashboardServer } from "../../src/dashboard/server.ts";

export const key = "secret-key";

export const podRow = (name, change = {}) => ({
  name,
  namespace: "shop",
  node: "node-1",
  address: "127.1.0.1",
  ready: true,
  role: "replica",
  leads: false,
  restarts: 0,
  facts: [],
  isCut: false,
  ...change,
});

const lasting = "coracle fault add pause namespace={namespace} pods={pod} --for {seconds}";
export const actions = [
  { id: "kill", title: "Kill", effect: "Its programs end.", lasts: false, command: "kill {pod}" },
  { id: "pause", title: "Pause", effect: "Its programs freeze.", lasts: true, command: lasting },
];

/** Records the calls of pages. Change what they show through `channel`. */
export async function startFake(rows = {}) {
  const channel = new PageFeed();
  const calls = [];
  channel.put({ view: "store", groups: [{ id: "store", title: "store", ready: 1, pods: 1 }], actions, ...rows });
  const dashboard = {
    show: (_, page) => channel.join(page),
    injectFault: async (...call) => {
      if (call[2] === "gone") throw new TypeError("There is no such pod.");
      calls.push(call);
      return "pause-1";
    },
    endFault: async (name) => void calls.push([name]),
    startDrill: (...call) => void calls.push(call),
    endDrill: async () => undefined,
    stop: async () => channel.stop(),
  };
  const server = new DashboardServer(dashboard, key);
  const url = await server.listen();
  return { channel, calls, url, stop: () => server.stop() };
}
