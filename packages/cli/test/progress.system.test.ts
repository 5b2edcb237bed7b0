import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";

const [HIDE_CURSOR, SHOW_CURSOR] = ["\u001b[?25l", "\u001b[?25h"];

it("Ctrl-C during a step on a terminal shows the cursor again, and exits with 130", () => {
  const program = `
    import { runStep } from "${new URL("../dist/progress.js", import.meta.url)}";
    process.stdout.isTTY = process.stderr.isTTY = true;
    await runStep("Wait", () => new Promise(() => {
      setInterval(() => {}, 1000);
      process.kill(process.pid, "SIGINT");
    }));`;
  const { status, stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { timeout: 20_000 });
  expect(status).toBe(130);
  expect(stdout.lastIndexOf(SHOW_CURSOR)).toBeGreaterThan(stdout.lastIndexOf(HIDE_CURSOR));
});

it("progress stays out of piped output, even if stderr is a terminal", () => {
  const program = `
    import { runStep } from "${new URL("../dist/progress.js", import.meta.url)}";
    process.stderr.isTTY = true;
    console.log(await runStep("Count", async () => "{}"));`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" });
  expect(stdout).toBe("{}\n");
  expect(stderr).toContain("Count");
});
