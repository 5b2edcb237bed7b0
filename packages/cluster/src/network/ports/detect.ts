/** Decides whether a cluster gets loopback addresses of its own, or virtual ones mapped to ports of 127.0.0.1. */
import { once } from "node:events";
import { createServer } from "node:net";
import { NetworkError, systemCode } from "../errors.ts";

export const SINGLE_ADDRESS_VARIABLE = "CORACLE_SINGLE_ADDRESS";

/** No cluster has this address. So nobody has added it as an alias, and it is never a virtual address. */
const ANY_LOOPBACK_ADDRESS = "127.255.77.1";

/**
 * Whether 127.0.0.1 is the only loopback address of this machine, or the environment asks to act as if it were.
 * @throws NetworkError InvalidNetwork for an unknown value of the variable
 */
export async function isSingleAddress(env: NodeJS.ProcessEnv = process.env): Promise<boolean> {
  const value = env[SINGLE_ADDRESS_VARIABLE] ?? "";
  if (value === "1") return true;
  if (value !== "" && value !== "0")
    throw new NetworkError(
      "InvalidNetwork",
      `${SINGLE_ADDRESS_VARIABLE} is "${value}". Set it to 1 to use only 127.0.0.1, or unset it.`,
    );
  return !(await hasLoopbackRange());
}

async function hasLoopbackRange(): Promise<boolean> {
  const probe = createServer();
  try {
    await once(probe.listen({ host: ANY_LOOPBACK_ADDRESS, port: 0, exclusive: true }), "listening");
    return true;
  } catch (error) {
    return systemCode(error) !== "EADDRNOTAVAIL";
  } finally {
    probe.close();
  }
}
