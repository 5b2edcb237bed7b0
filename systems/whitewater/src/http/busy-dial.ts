/** How the thread that says "busy" connects to other members (`RaftOptions.busyConnect`). */

import type { Duplex } from "node:stream";
import { joinHostPort } from "@coracle/base/address";
import type { WirePeer } from "@coracle/wire";
import { dialRaft } from "./dial.ts";
import type { TlsFiles } from "./tls.ts";

export const connect = ({ host, port }: WirePeer, signal: AbortSignal, tls: TlsFiles | undefined): Promise<Duplex> =>
  dialRaft(joinHostPort(host, port), tls, signal);
