/** A promotion's hold on the members; see `Held` in ../install/standby-protocol.ts. */
import { allEnded, type Link } from "../install/links.ts";

export const isUnsealed = ({ status }: Link): boolean => status.kind === "waiting" && !status.standby?.seal;

export const holdAll = (links: readonly Link[], token: string): Promise<unknown> =>
  allEnded(links.map((link) => link.call("hold", { token })));

/** `links` must be all members. They are held first, so that no promotion can seal one meanwhile. */
export async function releaseAll(links: readonly Link[], token: string): Promise<boolean> {
  await holdAll(links, token);
  if (!links.every(isUnsealed)) return false;
  await allEnded(links.map((link) => link.call("release", { token })));
  return true;
}
