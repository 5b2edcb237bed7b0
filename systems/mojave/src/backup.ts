/** The functions behind `coracle backup`, `backups`, `restore` and `down` for mojave. */
export { saveKeys } from "./recovery/keys.ts";
export { findLosses } from "./recovery/losses.ts";
export { restore } from "./recovery/restore.ts";
export { hasReadyMember, save } from "./recovery/save.ts";
export { backupSystem } from "./recovery/system.ts";
