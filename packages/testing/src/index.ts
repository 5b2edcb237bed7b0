/**
 * What the tests and benchmarks of this repository share. It is not published.
 *
 * ```ts
 * const port = await freePort();
 * await until(() => answers(port), "the server");
 * ```
 */
export { hasBitcoind, startBitcoind } from "./bitcoind.ts";
export { CHROMIUM_ARGS } from "./browser.ts";
export { makeCertificate } from "./certificates.ts";
export { allowsCpuLimits, Cgroup, limitCpu } from "./cgroup.ts";
export { ManualClock } from "./clock.ts";
export { copyVolume, damageFile, damageSeeds, dataFiles, FILE_DAMAGES, type FileDamage } from "./damage.ts";
export { type HeldWrites, holdWrites } from "./disk.ts";
export { compileExample } from "./example.ts";
export { startHttpProxy } from "./http-proxy.ts";
export { pathsOpenToOthers } from "./modes.ts";
export { freePort, freePorts, processSlot } from "./ports.ts";
export { allowsPodNetworks, GO_CLIENT_ENV, libraries, ownProgram, program, programIn } from "./programs.ts";
export { type Relay, startRelay } from "./relay.ts";
export { hasS3Server, type S3Fault, type S3Server, startS3Server } from "./s3.ts";
export { isQuickRun, seedCount, testSeed } from "./seeds.ts";
export { importsOf, readSources, root, type SourceFile } from "./sources.ts";
export { memoryTmpdir, tempDir } from "./temp-dir.ts";
export { eventually, poll, until } from "./wait.ts";
