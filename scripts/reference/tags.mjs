/**
 * The pages on limits and on stored formats, from tags in the sources' doc comments. Both tags begin with the section of
 * the page, and reach to the next tag or the comment's end.
 *
 *     @limit kvstore: a key | the write is refused
 *
 * stands above a constant or a property whose value is a number, or arithmetic on such constants. Its name gives the unit.
 *
 *     @format kvstore: `state/incoming/`
 *     What it holds, and its layout, in Markdown.
 *     @since 0.4.0: what that release added, and what older ones do with it.
 *
 * stands at the head of the code that writes the format.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { byFirstCell, prose, root, SYSTEMS, sources, table } from "./tables.mjs";

const SECTIONS = ["all systems", ...SYSTEMS, "mezo and mojave", "backups", "the embedded cluster", "drills"];
const DOC_COMMENT = /\/\*\*((?:(?!\*\/).)*)\*\/\s*/gs;
const DEFINITION = /^(?:(?:export )?const )?(\w+)(?: =|:) (.+?)[;,]$/m;

/** By the end of a name: the units from the largest down, each with its size in the name's own unit. */
const UNITS = [
  [/(_BYTES|Bytes)$/, { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, bytes: 1 }],
  [/(_MIB|Mi[Bb])$/, { GiB: 2 ** 10, MiB: 1 }],
  [/(_MS|Ms)$/, { h: 3_600_000, min: 60_000, s: 1000, ms: 1 }],
  [/(_SECONDS|Seconds)$/, { h: 3600, min: 60, s: 1 }],
];

const allSources = () =>
  ["packages", "systems"].flatMap((folder) =>
    readdirSync(join(root, folder))
      .sort()
      .flatMap((name) => sources(`${folder}/${name}`)),
  );

const pathOf = ({ home, path }) => `${home}/src/${path}`;

/** Each use of a tag, with its text and the code below its comment. */
export function tagsIn(files, tag) {
  return files
    .filter(({ text }) => text.includes(`@${tag} `))
    .flatMap((file) =>
      [...file.text.matchAll(DOC_COMMENT)].flatMap(({ 0: whole, 1: comment, index }) => {
        const parts = comment.replace(/^ *\* ?/gm, "").split(/(?:^|\s)(?=@(?:limit|format|deprecated) )/);
        const [below] = file.text.slice(index + whole.length).split("\n", 1);
        return parts
          .filter((part) => part.startsWith(`@${tag} `))
          .map((part) => {
            const [, section, text] = /^@\w+ (.+?): (.*)/s.exec(part) ?? [];
            if (!SECTIONS.includes(section))
              throw new RangeError(
                `${pathOf(file)}: @${tag} must begin with one of ${SECTIONS.join(", ")}, and a colon.`,
              );
            return { file, section, text: text.trim(), below };
          });
      }),
    );
}

/** Looks for a constant in the file, then among the exports of its package, then among those of all. */
function evaluate(expression, file, files) {
  const arithmetic = expression.replace(/(?<![\w.])[A-Z][A-Z\d_]+\b/g, (name) => {
    const exporters = files.filter(({ text }) => text.includes(`export const ${name} = `));
    const near = exporters.filter(({ home }) => home === file.home);
    const homes = file.text.includes(`const ${name} = `) ? [file] : near.length > 0 ? near : exporters;
    if (homes.length !== 1) throw new RangeError(`${pathOf(file)}: ${homes.length} files define ${name}.`);
    return `(${evaluate(new RegExp(`const ${name} = ([^;]+);`).exec(homes[0].text)[1], homes[0], files)})`;
  });
  if (!/^(\d[\d_]*(\.\d+)?(e\d+|n)?|0x[\da-f_]+|Math\.\w+|<<|[-+*/(), ])+$/i.test(arithmetic))
    throw new TypeError(`${pathOf(file)}: a @limit needs arithmetic on constants, not ${expression}`);
  return Number(runInNewContext(arithmetic.replace(/(?<=\d)n\b/g, "")));
}

/** In the largest unit that gives a whole number. */
function withUnit(name, value) {
  const units = Object.entries(UNITS.find(([ending]) => ending.test(name))?.[1] ?? { "": 1 });
  const [unit, size] = units.find(([, each]) => value >= each && value % each === 0) ?? units.at(-1);
  return `${(value / size).toLocaleString("en")} ${unit}`.trim();
}

function bySection(tags, describe) {
  return SECTIONS.flatMap((section) => {
    const own = tags.filter((tag) => tag.section === section);
    return own.length > 0 ? [`## ${section}`, ...describe(own)] : [];
  });
}

export function limits(files = allSources()) {
  const rowOf = ({ file, text, below }) => {
    const [[, name, expression] = [], [what, beyond]] = [DEFINITION.exec(below) ?? [], text.split(/\s\|\s/)];
    if (!name || !beyond)
      throw new TypeError(
        `${pathOf(file)}: "@limit SECTION: what | what happens beyond it" must stand above a constant.`,
      );
    return [what, `[${withUnit(name, evaluate(expression, file, files))}](../../${pathOf(file)})`, beyond];
  };
  return [
    "A request that is refused for its size changes nothing. If a row has a setting in parentheses, the limit shown is that setting's default.",
    ...bySection(tagsIn(files, "limit"), (tags) => [
      table(["what", "limit", "beyond it"], tags.map(rowOf).sort(byFirstCell)),
    ]),
  ];
}

export function storedFormats(files = allSources()) {
  const entryOf = ({ file, text }) => {
    const [description, ...changes] = text.split(/\s@since /);
    const [title, ...lines] = description.split("\n");
    return [
      `### [${title}](../../${pathOf(file)})`,
      lines.join("\n").replace(/^\n+|\s+$/g, ""),
      changes.map((change) => `- Since ${prose(change).replace(/\s+/g, " ").trim()}`).join("\n"),
    ];
  };
  return [
    "This page describes the files on a volume and in an archive. Each entry gives the [release](upgrade-notes.md#releases) that introduced the format, and what older releases do with it. Formats that are not listed have not changed since the first preview. A release that refuses data leaves it unchanged. A *guarded* log entry is written only once all members support it, because it would stop an older member.",
    ...bySection(tagsIn(files, "format"), (tags) => tags.flatMap(entryOf)),
  ];
}
