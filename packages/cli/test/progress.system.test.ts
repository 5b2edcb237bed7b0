import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";

const [HIDE_CURSOR, SHOW_CURSOR] = ["\u001b[?25l", "\u001b[?25h"];

it("Ctrl-C during a step on a terminal shows the cursor again, and exits with 130", () => {
  const program = `
    import { runStep } from "${new URL("../dist/terminal/progress.js", import.meta.url)}";
    process.stdout.isTTY = process.stderr.isTTY = true;
    await runStep("Wait", () => new Promise(() => {
      setInterval(() => {}, 1000);
      process.kill(process.pid, "SIGINT");
    }));`;
  const { status, stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { timeout: 20_000 });
  expect(status).toBe(130);
  expect(stdout.lastIndexOf(SHOW_CURSOR)).toBeGreaterThan(stdout.lastIndexOf(HIDE_CURSOR));
});

it.each([true, false])("Ctrl-C prints the advice of the work that it interrupts (terminal: %s)", (isTerminal) => {
  const program = `
    import { adviseOnInterrupt, runStep } from "${new URL("../dist/terminal/progress.js", import.meta.url)}";
    process.stdout.isTTY = process.stderr.isTTY = ${isTerminal};
    await adviseOnInterrupt("Check again.", async () => {});
    await adviseOnInterrupt("Restore again.", () => runStep("Wait", () => new Promise(() => {
      setInterval(() => {}, 1000);
      process.kill(process.pid, "SIGINT");
    })));`;
  const options = { encoding: "utf8", timeout: 20_000 } as const;
  const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], options);
  expect(status).toBe(130);
  expect(stderr).toContain("Restore again.\n");
  expect(stderr).not.toContain("Check again.");
});

it("progress stays out of piped output, even if stderr is a terminal", () => {
  const program = `
    import { runStep } from "${new URL("../dist/terminal/progress.js", import.meta.url)}";
    process.stderr.isTTY = true;
    console.log(await runStep("Count", async () => "{}"));`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" });
  expect(stdout).toBe("{}\n");
  expect(stderr).toContain("Count");
});
