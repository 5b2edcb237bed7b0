import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { freePort, until } from "@coracle/testing";
import { onTestFinished } from "vitest";
import { newTempDir } from "../../support/temp-dir.ts";

export interface RedisServer {
  readonly port: number;
  /** Sends SIGKILL, and resolves when the process has ended. */
  kill(): Promise<void>;
  /** Stops answering without closing anything. */
  pause(): void;
  resume(): void;
  /** Starts again with no data, on the same port. */
  restart(): Promise<void>;
}

/** Starts a Redis that is stopped after the test. */
export async function startRedis(binary: string): Promise<RedisServer> {
  const dir = await newTempDir();
  const port = await freePort();
  let child: ChildProcess;
  const start = async (): Promise<void> => {
    const args = ["--port", `${port}`, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", dir];
    child = spawn(binary, args, { stdio: "ignore" });
    await until(() => accepts(port));
  };
  const kill = async (): Promise<void> => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    child.kill("SIGKILL");
    await once(child, "exit");
  };
  await start();
  onTestFinished(kill);
  return {
    port,
    kill,
    pause: () => void child.kill("SIGSTOP"),
    resume: () => void child.kill("SIGCONT"),
    restart: async () => {
      await kill();
      await start();
    },
  };
}

const accepts = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
