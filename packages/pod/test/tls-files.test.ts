import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { followTlsFiles } from "../src/tls-files.ts";

it("reports a missing certificate once, and reads the files at the first check after it appears", () => {
  vi.useFakeTimers();
  const dir = mkdtempSync(join(tmpdir(), "coracle-tls-"));
  const files = { certFile: join(dir, "tls.crt"), keyFile: join(dir, "tls.key"), caFile: undefined };
  const onProblem = vi.fn();
  const stop = followTlsFiles(files, { current: undefined, onRenewed: vi.fn(), onProblem });
  onTestFinished(() => {
    stop();
    vi.useRealTimers();
    rmSync(dir, { recursive: true });
  });
  vi.advanceTimersByTime(5000);
  expect(onProblem.mock.calls).toEqual([[expect.stringMatching(/can't be read.*tls\.crt/)]]);
  writeFileSync(files.certFile, "");
  vi.advanceTimersByTime(1000);
  expect(onProblem).toHaveBeenLastCalledWith(expect.stringMatching(/can't be read.*tls\.key/));
  rmSync(files.certFile);
  vi.advanceTimersByTime(1000);
  expect(onProblem).toHaveBeenLastCalledWith(expect.stringMatching(/can't be read.*tls\.crt/));
});
