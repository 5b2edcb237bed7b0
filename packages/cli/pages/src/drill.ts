/** The dashboard's panel for a drill (a fault-injection run): the choice of fault, the chart, and the verdict. */
import type { DrillChoice, DrillFaultRow, DrillRow } from "../../src/dashboard/protocol.ts";
import { axis } from "./axis.ts";
import { command } from "./copy.ts";
import { attribute, type Component, h, KeyedList, text } from "./dom.ts";
import { capital, duration, fillTemplate } from "./format.ts";
import type { State } from "./state.ts";

export interface DrillCalls {
  /** Reject with the server's reason. */
  start(fault: string): Promise<void>;
  end(): Promise<void>;
}

const EXPLANATION =
  "Clients read and write while a fault is injected. Then the drill checks that nothing acknowledged was lost.";

export function drill(calls: DrillCalls): Component<State> {
  const select = h("select", { "aria-label": "Fault", change: () => showChoice() });
  const commandLine = command();
  const summary = h("p", { class: "muted" });
  const error = h("p", { class: "error", role: "alert" });
  const button = h("button", { type: "button", class: "primary", click: () => void press() });
  const verdict = h("p", { class: "verdict", role: "status" });
  const about = h("p", { class: "muted" });
  const chart = axis();
  const legend = h(
    "p",
    { class: "legend" },
    legendItem("writes"),
    legendItem("reads"),
    legendItem("failure", "failed"),
  );
  const { element: table, show: showTable } = faultTable();
  const picture = h("div", {}, legend, chart.element, table);
  let choice: DrillChoice | undefined;
  let isRunning = false;

  const showChoice = (): void => {
    const fault = choice?.faults.find(({ name }) => name === select.value);
    // Show only the summary's first clause; the rest is about special cases.
    text(summary, fault ? `${capital(fault.summary.split(";", 1)[0] ?? "")}.` : "");
    commandLine.show(fillTemplate(choice?.command ?? "", { fault: select.value }));
  };
  const press = async (): Promise<void> => {
    button.disabled = true;
    text(error, "");
    await (isRunning ? calls.end() : calls.start(select.value)).catch((reason: Error) => text(error, reason.message));
    button.disabled = false;
  };
  const controls = h("div", { class: "controls" }, select, button);
  const element = h(
    "section",
    { class: "drill" },
    h("header", {}, h("h2", {}, "Drill"), controls),
    ...[summary, commandLine.element, error, h("div", {}, verdict, about), picture],
  );
  return {
    element,
    show(state) {
      const row = state.one("drill");
      const drills = state.one("drills");
      element.hidden = drills === undefined;
      // The command names the system, so it differs if another one is shown.
      if (drills && drills.command !== choice?.command) {
        choice = drills;
        select.replaceChildren(...drills.faults.map(({ name }) => h("option", { value: name }, name)));
        showChoice();
      }
      isRunning = row?.state === "running";
      text(button, isRunning ? "Stop" : "Start");
      select.disabled = isRunning;
      attribute(verdict, "data-state", row?.state);
      text(verdict, row ? capital(row.text) : EXPLANATION);
      text(about, row ? aboutText(row) : "");
      const faults = state.many("mark").map(([, mark]) => mark);
      const seconds = state.many("second");
      picture.hidden = seconds.length === 0;
      chart.show({ seconds, faults, isFinished: !isRunning });
      showTable(faults);
    },
  };
}

const timeOf = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

/** Which faults a drill injects, and when it began. */
const aboutText = ({ title, startedAt }: DrillRow): string =>
  `${title.replaceAll(",", ", ")}; begun ${timeOf.format(new Date(startedAt))}`;

const legendItem = (name: string, label = name): HTMLElement => h("span", { class: name }, label);

const columns: readonly (readonly [string, (mark: DrillFaultRow) => string])[] = [
  ["Fault", ({ fault, target }) => `${fault} ${target}`],
  ["Noticed", ({ detectedMs }) => duration(detectedMs)],
  ["Elected", ({ electedMs, newLeader }) => (newLeader ? `${newLeader}, ${duration(electedMs)}` : "–")],
  ["First write", ({ firstWriteMs }) => duration(firstWriteMs)],
  ["Longest pause", ({ downtimeMs }) => duration(downtimeMs)],
];

/** The times of each fault, as a table below the chart. */
function faultTable(): { readonly element: HTMLElement; show(faults: readonly DrillFaultRow[]): void } {
  const body = h("tbody");
  const rows = new KeyedList<DrillFaultRow>(body, () => {
    const cells = columns.map(([name]) => h("td", { "data-name": name }));
    return {
      element: h("tr", {}, ...cells),
      show: (mark) => {
        for (const [n, cell] of cells.entries()) text(cell, columns[n]?.[1](mark) ?? "");
      },
    };
  });
  const head = h("tr", {}, ...columns.map(([name]) => h("th", { scope: "col" }, name)));
  const element = h("table", {}, h("thead", {}, head), body);
  return {
    element,
    show(faults) {
      element.hidden = faults.length === 0;
      rows.show(faults.map((mark, n) => [String(n), mark]));
    },
  };
}
