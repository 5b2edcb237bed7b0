import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { acceptInBatches, areConnectionsWaiting, expectStorm, throttleConnections } from "../src/accept.ts";
import { cpuPressure } from "../src/cpu-pressure.ts";

async function start(onSocket: (socket: Socket) => void) {
  const server = createServer((socket) => onSocket(socket.resume()));
  acceptInBatches(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  /** Each client sends its number and closes, unless it is patient. All are in the kernel's queue before the server's next turn. */
  const storm = (count: number, isPatient = false) =>
    Promise.all(
      Array.from({ length: count }, (_, n) => {
        const client = connect(server.address().port, "127.0.0.1").on("error", () => {});
        client[isPatient ? "write" : "end"](`${n}`);
        return new Promise((resolve) => client.resume().on("close", resolve));
      }),
    );
  return { server, storm, listen: vi.spyOn(server._handle, "listen") };
}

vi.mock("node:v8", async (original) => ({ ...(await original()), setFlagsFromString: vi.fn() }));

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["performance", "setInterval", "clearInterval", "setTimeout", "clearTimeout"] });
  return () => vi.runAllTimers().useRealTimers();
});

it("sets up waiting connections together and in order, also those whose clients have closed", async () => {
  const received: number[] = [];
  const batches: number[] = [];
  let [accepted, inThisTurn] = [0, 0];
  const { storm } = await start((socket) => {
    const position = accepted++;
    if (inThisTurn++ === 0)
      queueMicrotask(() => {
        batches.push(inThisTurn);
        inThisTurn = 0;
      });
    socket.on("data", (chunk) => {
      received[position] = Number(chunk);
    });
  });
  await storm(70);
  expect(batches).toEqual([32, 32, 6]);
  expect(received).toEqual([...Array(70).keys()]);
});

it("gathers for no longer than a tenth of a second if turns are long", async () => {
  const onSocket = vi.fn();
  const { storm } = await start(onSocket);
  const closed = storm(15);
  for (let turn = 0; turn < 6; turn++) await nextTurn(vi.advanceTimersByTime(100));
  expect(onSocket).toHaveBeenCalled();
  await closed;
});

const onLinux = it.runIf(process.platform === "linux");

onLinux("shortens the kernel's queue and holds back the compiler if clients give up there", async () => {
  vi.spyOn(process, "execArgv", "get").mockReturnValue([]);
  const { storm, listen } = await start(() => vi.advanceTimersByTime(20));
  await storm(50);
  expect(listen.mock.calls).toEqual([[8]]);
  expect(listen).toHaveLastReturnedWith(0);
  vi.runAllTimers();
  expect(listen.mock.calls.flat()).toEqual([8, 4096]);
  const [held, restored] = setFlagsFromString.mock.calls.map(([flag]) => Number(flag.split("=")[1]));
  expect(held).toBeGreaterThan(restored);
  await storm(1);
});

onLinux("returns to a long queue once no client gives up, even if the process stays starved", async () => {
  const pressure = vi.spyOn(cpuPressure, "recent", "get").mockReturnValue(0.9);
  const { storm, listen } = await start(() => vi.advanceTimersByTime(20));
  await storm(50);
  vi.advanceTimersByTime(21_000);
  pressure.mockRestore();
  expect(listen.mock.calls.flat()).toEqual([8, 32, 4096]);
});

it("keeps the queue long for clients that wait for one answer and then close, and a few that give up", async () => {
  const { storm, listen } = await start((socket) => {
    vi.advanceTimersByTime(20);
    socket.on("error", () => {}).end("answer");
  });
  await Promise.all([storm(100, true), storm(5)]);
  expect(listen).not.toHaveBeenCalled();
});

it("suspects a storm at a starved server only until its clients have proved patient", async () => {
  const pressure = vi.spyOn(cpuPressure, "recent", "get").mockReturnValue(0.9);
  let wereWaiting = false;
  const { storm, listen } = await start((socket) => {
    wereWaiting ||= areConnectionsWaiting();
    vi.advanceTimersByTime(50);
    socket.end("answer");
  });
  await storm(120, true);
  pressure.mockRestore();
  expect(listen.mock.calls.flat()).toEqual([8, 4096]);
  expect([wereWaiting, areConnectionsWaiting()]).toEqual([true, false]);
});

it("shortens the queue before an expected storm, and restores it if none comes", async () => {
  const { listen } = await start(() => {});
  expectStorm();
  vi.advanceTimersByTime(2000);
  expect(listen.mock.calls).toEqual([[8]]);
  vi.runAllTimers();
  expect(listen).toHaveBeenLastCalledWith(4096);
});

it("throttles connections only if the process hardly gets a core, and only while it is asked to", async () => {
  const { listen } = await start(() => {});
  throttleConnections();
  expect(listen).not.toHaveBeenCalled();
  const pressure = vi.spyOn(cpuPressure, "recent", "get").mockReturnValue(0.9);
  for (let second = 0; second < 20; second++) {
    throttleConnections();
    vi.advanceTimersByTime(1000);
  }
  expect(listen.mock.calls).toEqual([[1]]);
  pressure.mockRestore();
  vi.runAllTimers();
  expect(listen).toHaveBeenLastCalledWith(4096);
});

it("leaves the queue alone after a pause in which only a few clients came", async () => {
  const { storm, listen } = await start(() => vi.advanceTimersByTime(5000));
  await storm(3);
  expect(listen).not.toHaveBeenCalled();
});

it("closes the gathered connections of a server that has closed", async () => {
  const onSocket = vi.fn();
  const { server, storm } = await start(onSocket);
  const closed = storm(20);
  for (let turn = 0; turn < 3; turn++) await nextTurn();
  server.close();
  await closed;
  expect(onSocket).not.toHaveBeenCalled();
});

it("keeps a starved server's queue short after it has taken a burst, but not after each", async () => {
  const pressure = vi.spyOn(cpuPressure, "recent", "get").mockReturnValue(0.9);
  onTestFinished(() => pressure.mockRestore());
  const { storm, listen } = await start((socket) => socket.end("answer"));
  await storm(40, true);
  vi.advanceTimersByTime(2000);
  expect(listen.mock.calls).toEqual([[8]]);
  vi.advanceTimersByTime(1000);
  await storm(40, true);
  expect(listen.mock.calls.flat()).toEqual([8, 4096]);
});

onLinux.each([
  { waitShare: 0.9, served: 32 + 10 },
  { waitShare: 0, served: 100 + 10 },
])("resets abandoned connections only if it is starved, and no others: %o", async ({ waitShare, served }) => {
  const pressure = vi.spyOn(cpuPressure, "recent", "get").mockReturnValue(waitShare);
  onTestFinished(() => pressure.mockRestore());
  const onSocket = vi.fn((socket) => {
    vi.advanceTimersByTime(50);
    socket.end("answer");
  });
  const { storm } = await start(onSocket);
  await Promise.all([storm(100), storm(10, true)]);
  expect(onSocket).toHaveBeenCalledTimes(served);
});
