/** Draws a journal as SVG: a panel for each resource, and in it a line for each process. Pure. */
import { fixed } from "../harness/report.ts";
import { type Entry, type Moment, ofType } from "./journal.ts";
import { formatAmount, RESOURCES, type Resource } from "./resources.ts";
import { groupBy } from "./verdict.ts";

type Sample = Extract<Entry, { type: "sample" }>;

const PLOT = { left: 70, top: 28, width: 400, height: 130 };
const PANEL = { width: 490, height: 240 };
const COLUMNS = 2;
const HEAD_HEIGHT = 24;
const LEGEND = { columns: 2, top: PLOT.top + PLOT.height + 30, lineHeight: 13 };
/** Okabe and Ito's colours, which the colour-blind can tell apart, and a grey. */
const COLOURS = ["#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00", "#000000", "#888888"];
const [DONE, INTERRUPTED] = ["#e4e4e4", "#f6c4c4"];

interface Axis {
  xOf(moment: Moment): number;
  readonly endLabel: string;
}

const text = (x: number, y: number, content: string, attributes = ""): string =>
  `<text x="${x}" y="${y}" ${attributes}>${content}</text>`;

export function draw(entries: readonly Entry[]): string {
  const { seconds = 1, height = 0 } = entries.at(-1) ?? {};
  const axis: Axis = {
    xOf: (moment) => Math.round(PLOT.left + PLOT.width * (height ? moment.height / height : moment.seconds / seconds)),
    endLabel: height ? `${fixed(height)} blocks` : `${fixed(seconds / 60, 1)} minutes`,
  };
  const marks = ofType(entries, "operation").map((operation) => {
    const colour = operation.wasInterrupted ? INTERRUPTED : DONE;
    return `<path d="M${axis.xOf(operation)} ${PLOT.top}v${PLOT.height}" stroke="${colour}"/>`;
  });
  const samples = ofType(entries, "sample");
  const panels = (Object.keys(RESOURCES) as Resource[])
    .map((resource) => ({ resource, own: samples.filter((sample) => sample.resource === resource) }))
    .filter(({ own }) => own.length > 0)
    .map(({ resource, own }, at) => {
      const [x, y] = [(at % COLUMNS) * PANEL.width, HEAD_HEIGHT + Math.floor(at / COLUMNS) * PANEL.height];
      return `<g transform="translate(${x} ${y})"><use href="#operations"/>\n${panel(resource, own, axis)}</g>`;
    });
  const size = `width="${COLUMNS * PANEL.width}" height="${HEAD_HEIGHT + Math.ceil(panels.length / COLUMNS) * PANEL.height}"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} font-family="sans-serif" font-size="11">`,
    "<title>Resources over time</title>",
    `<rect ${size} fill="white"/><defs><g id="operations">${marks.join("")}</g></defs>`,
    text(
      PLOT.left,
      16,
      "A vertical line is an operation, red if it was interrupted. A member's line ends with its process.",
    ),
    ...panels,
    "</svg>\n",
  ].join("\n");
}

function panel(resource: Resource, samples: readonly Sample[], axis: Axis): string {
  const { left, top, width, height } = PLOT;
  const peak = samples.reduce((highest, { value }) => Math.max(highest, value), 0) || 1;
  const yOf = (value: number): number => Math.round(top + height * (1 - value / peak));
  const sorted = samples.toSorted((a, b) => a.member.localeCompare(b.member));
  const members = groupBy(sorted, ({ member }) => member).map((own, at) => {
    const colour = COLOURS[at % COLOURS.length];
    const lines = groupBy(own, ({ process }) => process).map((life) => {
      const path = life.map((sample) => `${axis.xOf(sample)} ${yOf(sample.value)}`).join(" ");
      // A single value is a dot.
      return life.length > 1 ? `<path d="M${path}"/>` : `<path d="M${path}h0" stroke-width="5"/>`;
    });
    const x = left + ((at % LEGEND.columns) * width) / LEGEND.columns;
    const label = text(x, LEGEND.top + Math.floor(at / LEGEND.columns) * LEGEND.lineHeight, own[0]?.member ?? "");
    return `<g fill="none" stroke="${colour}" stroke-linecap="round">${lines.join("")}</g><g fill="${colour}" font-size="9">${label}</g>`;
  });
  return [
    text(left, top - 8, resource, 'font-weight="bold"'),
    `<path d="M${left} ${top}v${height}h${width}" fill="none" stroke="#444"/>`,
    ...[0, peak / 2, peak].map((value) =>
      text(left - 4, yOf(value) + 4, formatAmount(resource, value), 'text-anchor="end"'),
    ),
    text(left + width, top + height + 14, axis.endLabel, 'text-anchor="end"'),
    ...members,
  ].join("\n");
}
