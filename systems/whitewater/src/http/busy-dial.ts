/**
 * Connects to peers from Raft's worker thread, which tells them that this member is alive while its event loop is
 * blocked (`RaftOptions.busyConnect`).
 */

import type { Duplex } from "node:stream";
import { joinHostPort } from "@coracle/base/address";
import type { WirePeer } from "@coracle/wire";
import { inOwnNamespace } from "../membership/copied-address.ts";
import { dialRaft } from "./dial.ts";
import type { TlsFiles } from "./tls.ts";

interface Dialer {
  readonly tls: TlsFiles | undefined;
  readonly ownAddress: string | undefined;
}

export const connect = ({ host, port }: WirePeer, signal: AbortSignal, { tls, ownAddress }: Dialer): Promise<Duplex> =>
  dialRaft(inOwnNamespace(joinHostPort(host, port), ownAddress), tls, signal);
