/** Checks that everything exists that the documents show and link to. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { parse } from "yaml";

const skipped = new Set(["node_modules", "dist", ".git"]);

function documents(dir: string): string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    const path = join(dir, entry.name);
    if (entry.isDirectory()) return skipped.has(entry.name) ? [] : documents(path);
    return entry.name.endsWith(".md") ? [path] : [];
  });
}

const pages = documents(root).map((path) => ({ path, text: readFileSync(path, "utf8") }));

/** The anchors that GitHub makes of headings: in lower case, with words joined by `-`, and without other marks. */
const anchors = (text: string): string[] =>
  [...text.matchAll(/^#+ (.*)$/gm)].map(([, title = ""]) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_\- ]/gu, "")
      .replaceAll(" ", "-"),
  );

it("links in the documents have existing targets", () => {
  const dead = pages.flatMap(({ path, text }) =>
    [...text.matchAll(/\]\(([^)#\s]*)(?:#([^)\s]*))?\)/g)]
      .filter(([, target = ""]) => !/^[a-z]+:/.test(target))
      .filter(([, target = "", anchor]) => {
        const file = target === "" ? path : join(dirname(path), target);
        return !existsSync(file) || (anchor !== undefined && !anchors(readFileSync(file, "utf8")).includes(anchor));
      })
      .map(([link]) => `${relative(root, path)}: ${link}`),
  );
  expect(dead).toEqual([]);
});

/** The text below a link's heading, or of its whole page. Empty if there is none. */
function textAt(link: string): string {
  const [file, anchor] = link.split("#");
  const text = pages.find(({ path }) => path === join(root, file))?.text ?? "";
  return anchor === undefined ? text : (text.split(/^(?=#+ )/m).find((each) => anchors(each)[0] === anchor) ?? "");
}

it.each(readdirSync(join(root, "systems")))("each alert of %s links to a runbook that names it", (system) => {
  const { groups } = parse(readFileSync(join(root, "systems", system, "monitoring/alerts.yaml"), "utf8"));
  for (const { alert, annotations } of groups.flatMap(({ rules }) => rules)) {
    expect.soft(annotations.runbook, alert).toMatch(/^docs\/runbooks\/.*#/);
    expect.soft(textAt(annotations.runbook ?? ""), `the runbook ${annotations.runbook}`).toContain(alert);
  }
});

it("the links in released alerts and messages lead to their sections, by way of a page that has moved", () => {
  const lines = readFileSync(join(root, "scripts/released/links.txt"), "utf8").match(/^docs.*/gm) ?? [];
  expect(lines.length).toBeGreaterThan(100);
  for (const [link, ...alerts] of lines.map((line) => line.split(" "))) {
    const [, moved] = /Moved to \[.*?\]\((.*?)\)/.exec(textAt(link)) ?? [];
    const text = textAt(moved ? join(dirname(link), moved) : link);
    expect.soft(text, link).not.toBe("");
    for (const alert of alerts) expect.soft(text, link).toContain(alert);
  }
});

it("each page of the manual is listed in its folder's index", () => {
  const unlisted = pages
    .map(({ path }) => relative(root, path))
    .filter((path) => /^docs\/(?!guides|examples)[^/]+\/(?!README)[^/]+$/.test(path))
    .filter((path) => !textAt(join(dirname(path), "README.md")).includes(`](${basename(path)}`));
  expect(unlisted).toEqual([]);
});

it("code that a guide quotes from a file matches that file", () => {
  const shown = pages.flatMap(({ path, text }) =>
    [...text.matchAll(/<!-- from (\S+) -->\n```\w+\n([\s\S]*?)```/g)].map(([, file = "", code]) => ({
      path,
      file,
      code,
    })),
  );
  expect(shown.length).toBeGreaterThan(0);
  for (const { path, file, code } of shown)
    expect(code, `${relative(root, path)} shows ${file}`).toBe(readFileSync(join(root, file), "utf8"));
});
