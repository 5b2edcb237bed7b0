import { RestoreProgress } from "../../src/backup/restore-progress.ts";

/** A restore with this progress calls `act` once so many of its parts are confirmed. It fails if that throws. */
export function afterParts(count: number, act: () => void): RestoreProgress {
  let storedParts = 0;
  return Object.defineProperty(new RestoreProgress(), "storedParts", {
    get: () => storedParts,
    set(value: number) {
      storedParts = value;
      if (value === count) act();
    },
  });
}
