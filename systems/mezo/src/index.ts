/** The parts of mezo that other programs may use: its settings, and the bridge's deposits ("locks") on Ethereum. */
export { connectSidecar, type Lock, type SidecarClient } from "./bridge/client.ts";
export { MezoError, type MezoErrorCode } from "./errors.ts";
export type { Settings } from "./toml/keys.ts";
export { type ReadSettings, readSettings } from "./toml/read.ts";
