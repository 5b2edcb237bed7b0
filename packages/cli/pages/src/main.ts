/** The dashboard's page: connects to the coracle command, and shows what it sends. */
import { Connection, takeKey } from "./connection.ts";
import { FaultDialog } from "./dialog.ts";
import { h } from "./dom.ts";
import { drill } from "./drill.ts";
import { feed } from "./feed.ts";
import { head } from "./head.ts";
import { actionsOf, pods } from "./pods.ts";
import { State } from "./state.ts";

const state = new State();
const connection = new Connection(takeKey(), {
  begun: () => {
    state.clear();
    state.notice = "";
  },
  message: (message) => {
    state.take(message);
    scheduleRender();
  },
  lost: showNotice,
});

function showNotice(notice: string): void {
  state.notice = notice;
  scheduleRender();
}

const dialog = new FaultDialog((pod, action, seconds) =>
  connection.call("/api/faults", { namespace: pod.namespace, pod: pod.name, action, seconds }),
);

const parts = [
  head(choose),
  pods({
    choose: (pod, action) => dialog.open(pod, actionsOf(state, pod), action),
    end: (name) => void connection.call("/api/faults/end", { name }).catch((error: Error) => showNotice(error.message)),
  }),
  drill({
    start: (fault) => connection.call("/api/drills", { system: state.one("view"), fault }),
    end: () => connection.call("/api/drills/end"),
  }),
  feed(),
];
const [top, cards, ...below] = parts.map(({ element }) => element);
document.body.append(top as HTMLElement, h("main", {}, cards as HTMLElement, h("div", { class: "below" }, ...below)));
document.body.append(dialog.element);

/** The address names the chosen group, so that it is shown again after a reload. */
function choose(group: string): void {
  history.replaceState(null, "", `?view=${encodeURIComponent(group)}`);
  connection.open(group);
}

let isScheduled = false;
function scheduleRender(): void {
  if (isScheduled) return;
  isScheduled = true;
  requestAnimationFrame(() => {
    isScheduled = false;
    for (const part of parts) part.show(state);
    // An empty cluster has no group that could be shown. Show the first one that appears.
    if (state.one("view") === "" && (state.one("groups")?.length ?? 0) > 0) choose(state.one("groups")?.[0]?.id ?? "");
  });
}

// Faults in force show how much time is left.
setInterval(() => state.many("fault").some(([, { until }]) => until !== undefined) && scheduleRender(), 1_000);
connection.open(new URLSearchParams(location.search).get("view") ?? "");
