import { expect, it, vi } from "vitest";
import { residentBytes } from "../src/memory.ts";

it("resident memory is the current size, or the peak if /proc is missing", () => {
  vi.spyOn(process, "resourceUsage").mockReturnValue({ maxRSS: 3 });
  const rss = vi.spyOn(process.memoryUsage, "rss").mockReturnValue(1000);
  expect(residentBytes()).toBe(1000);
  rss.mockImplementation(() => {
    throw new Error("ENOENT: no such file or directory, uv_resident_set_memory");
  });
  expect(residentBytes()).toBe(3072);
});
