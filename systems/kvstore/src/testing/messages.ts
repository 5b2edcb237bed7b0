/** The messages between a member's process and its parent over Node's IPC channel. */
import type { LeaseObject } from "@coracle/pod";

export interface PeerAddress {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly clientPort: number;
}

export type FromMember =
  | { readonly type: "starting"; readonly healthPort: number }
  | { readonly type: "listening"; readonly port: number; readonly replicationPort: number }
  | { readonly type: "lease"; readonly call: number; readonly verb: "read" }
  | {
      readonly type: "lease";
      readonly call: number;
      readonly verb: "create" | "replace";
      readonly lease: LeaseObject;
    };

export type ToMember =
  | { readonly type: "peers"; readonly peers: readonly PeerAddress[] }
  | { readonly type: "lease"; readonly call: number; readonly answer: LeaseObject | "conflict" | undefined };
