// Pinned to 1.5.1, because loading 1.6.0 crashes Node.js 20.
declare module "fs-native-extensions" {
  /** Takes an exclusive lock of the open file description. False if another has it. */
  export function tryLock(descriptor: number): boolean;
}
