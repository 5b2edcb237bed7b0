/**
 * The folder lock of release 0.1.0, which is taken too, so that such a process and a newer one exclude each other. It
 * holds only among neighbours: on Linux it is an abstract socket, which one network namespace sees, and elsewhere a file
 * that names the process.
 */
import { createHash } from "node:crypto";
import { open, readFile, rm, stat } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { locked } from "./errors.ts";

export function lockAmongNeighbours(dir: string): Promise<() => Promise<void>> {
  return process.platform === "linux" ? lockBySocket(dir) : lockByFile(dir);
}

async function lockBySocket(dir: string): Promise<() => Promise<void>> {
  const { dev, ino } = await stat(dir);
  const name = createHash("sha256").update(`${dev}:${ino}`).digest("hex").slice(0, 32);
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error: NodeJS.ErrnoException) =>
      reject(error.code === "EADDRINUSE" ? locked(dir, "another process") : error),
    );
    server.listen(`\0coracle-lock-${name}`, resolve);
  });
  server.unref();
  return () => closed(server);
}

const closed = (server: Server): Promise<void> => new Promise((resolve) => server.close(() => resolve()));

async function lockByFile(dir: string): Promise<() => Promise<void>> {
  const path = join(dir, ".lock");
  for (let attempt = 0; attempt < 3; attempt++) {
    const file = await open(path, "wx").catch((error: NodeJS.ErrnoException) => {
      if (error.code === "EEXIST") return undefined;
      throw error;
    });
    if (file) {
      await file.write(String(process.pid));
      await file.close();
      return () => rm(path, { force: true });
    }
    const pid = Number(await readFile(path, "utf8").catch(() => "0"));
    if (isRunning(pid)) throw locked(dir, `process ${pid}`);
    await rm(path, { force: true });
  }
  throw locked(dir, "processes that start at the same time");
}

function isRunning(pid: number): boolean {
  if (!(pid > 0)) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}
