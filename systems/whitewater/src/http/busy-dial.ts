/**
 * Connects to peers from Raft's worker thread, which tells them that this member is alive while its event loop is
 * blocked (`RaftOptions.busyConnect`).
 */

import type { Duplex } from "node:stream";
import { joinHostPort } from "@coracle/base/address";
import type { WirePeer } from "@coracle/wire";
import { dialRaft } from "./dial.ts";
import type { TlsFiles } from "./tls.ts";

export const connect = ({ host, port }: WirePeer, signal: AbortSignal, tls: TlsFiles | undefined): Promise<Duplex> =>
  dialRaft(joinHostPort(host, port), tls, signal);
