/** Opens TCP connections for the imitations of client programs, such as nc. */
import dns from "node:dns";
import { connect, type Socket } from "node:net";

export interface Target {
  readonly host: string;
  readonly address: string;
  readonly port: number;
}

/** Why the connection failed, with the messages of the C library. */
export class DialError extends Error {
  override readonly name = "DialError";
  readonly isBadAddress: boolean;

  constructor(message: string, isBadAddress: boolean) {
    super(message);
    this.isBadAddress = isBadAddress;
  }
}

/** @throws DialError if the name does not exist */
export async function resolveTarget(host: string, port: number): Promise<Target> {
  try {
    return { host, address: (await dns.promises.lookup(host)).address, port };
  } catch {
    throw new DialError(`bad address '${host}'`, true);
  }
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: "Connection refused",
  ETIMEDOUT: "Connection timed out",
  EHOSTUNREACH: "No route to host",
  ENETUNREACH: "Network unreachable",
  EACCES: "Permission denied",
};

export const reasonOf = (error: unknown): string => {
  const { code = "", message } = error as NodeJS.ErrnoException;
  return reasons[code] ?? message;
};

/** @throws DialError with the reason. If `timeoutMs` is 0, only the system's own timeout applies. */
export function dial({ address, port }: Target, timeoutMs: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: address, port, allowHalfOpen: true });
    const limit = timeoutMs > 0 ? setTimeout(() => socket.destroy(timedOut()), timeoutMs) : undefined;
    socket.once("connect", () => {
      clearTimeout(limit);
      socket.removeAllListeners("error");
      resolve(socket);
    });
    socket.once("error", (error) => {
      clearTimeout(limit);
      reject(new DialError(reasonOf(error), false));
    });
  });
}

const timedOut = (): DialError => new DialError("Connection timed out", false);
