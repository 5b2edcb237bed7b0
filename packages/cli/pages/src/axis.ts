/** Draws the chart of a drill (a fault-injection run) that `axis-model.ts` computes. */
import type { Counts, DrillFaultRow } from "../../src/dashboard/protocol.ts";
import { type ChartGeometry, geometryOf, labelsOf, markLines, type Size } from "./axis-model.ts";
import { type Component, h, svg } from "./dom.ts";

export interface AxisValue {
  readonly seconds: readonly (readonly [string, readonly Counts[]])[];
  readonly faults: readonly DrillFaultRow[];
  readonly isFinished: boolean;
}

const LINE_HEIGHT = 18;
const layout = { height: 240, left: 72, top: markLines.length * LINE_HEIGHT + 10, bottom: 20 } as const;

export function axis(): Component<AxisValue> {
  const element = h("div", { class: "axis" });
  let latestValue: AxisValue | undefined;
  const draw = (): void => {
    const width = element.clientWidth;
    if (!latestValue || width === 0) return;
    const size = { ...layout, width };
    element.replaceChildren(
      renderChart(geometryOf(latestValue.seconds, latestValue.faults, size, latestValue.isFinished), size),
    );
  };
  new ResizeObserver(draw).observe(element);
  return {
    element,
    show(value) {
      latestValue = value;
      draw();
    },
  };
}

function renderChart(drawing: ChartGeometry, size: Size): SVGElement {
  const { width, height, left, top } = size;
  const bottom = height - size.bottom;
  const yOf = (line: number): number => (line + 0.5) * LINE_HEIGHT;
  const text = (x: number, y: number, label: string, name = ""): SVGElement =>
    svg("text", { x, y, class: name }, label);
  const horizontalLine = (y: number, name: string): SVGElement =>
    svg("path", { class: name, d: `M${left},${y}H${width}` });
  const labels = labelsOf(drawing.marks, size);
  const above = Math.max(0, ...labels.map(({ row }) => row)) * LINE_HEIGHT;
  return svg(
    "svg",
    {
      viewBox: `0 ${-above} ${width} ${height + above}`,
      width,
      height: height + above,
      role: "img",
      "aria-label": "Operations per second over time",
    },
    ...markLines.map((name, line) => text(0, yOf(line) + 4, name)),
    ...markLines.map((_, line) => horizontalLine(yOf(line), "lane")),
    ...drawing.rates.flatMap(({ at, label }) => [horizontalLine(at, "grid"), text(0, at + 4, label)]),
    ...drawing.pauses.map(({ x, width: widthPx }) =>
      svg("rect", { class: "pause", x, y: yOf(0), width: widthPx, height: bottom - yOf(0) }),
    ),
    svg("path", { class: "reads", d: drawing.reads }),
    svg("path", { class: "writes", d: drawing.writes }),
    ...drawing.failures.map(({ x, width: widthPx }) =>
      svg("rect", { class: "failure", x, y: bottom - 3, width: widthPx, height: 3 }),
    ),
    horizontalLine(bottom, "ground"),
    ...drawing.times.map(({ at, label }) => text(at, height - 4, label, "time")),
    ...drawing.marks
      .filter(({ line }) => line === 0)
      .map(({ x }) => svg("path", { class: "fault", d: `M${x},${yOf(0)}V${bottom}` })),
    ...labels.map(({ markX, row }) => svg("path", { class: "fault", d: `M${markX},${yOf(-row) - 4}V${yOf(0)}` })),
    ...drawing.marks.map(({ x, line }) =>
      svg("circle", { class: line === 0 ? "dot fault" : "dot", cx: x, cy: yOf(line), r: 4 }),
    ),
    ...labels.map(({ x, row, label, anchor }) =>
      svg("text", { class: "label", x, y: yOf(-row) + 4, "text-anchor": anchor }, label),
    ),
    svg("path", { class: "edge", d: `M${left},${top}V${bottom}` }),
  );
}
