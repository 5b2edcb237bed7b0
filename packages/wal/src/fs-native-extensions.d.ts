declare module "fs-native-extensions" {
  /** Takes an exclusive lock of the open file description. False if another has it. */
  export function tryLock(descriptor: number): boolean;
}
