/** The functions behind `coracle backup`, `restore` and `down` for blockchain, and its scheduled backups. */
export { findLosses } from "./backup/losses.ts";
export { restore } from "./backup/restore.ts";
export { hasReadyMember, save, saveKeys } from "./backup/save.ts";
export { backupSystem } from "./backup/system.ts";
