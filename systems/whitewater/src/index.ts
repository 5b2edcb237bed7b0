/** whitewater, an etcd-compatible key-value store on Raft. It runs as a program, and exports only its error type. */

export { WhitewaterError } from "./errors.ts";
