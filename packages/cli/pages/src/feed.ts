/** Events and logs of all pods together, newest last. */
import type { FeedLine } from "../../src/dashboard/protocol.ts";
import { attribute, type Component, h, KeyedList, text } from "./dom.ts";
import { clock } from "./format.ts";
import type { State } from "./state.ts";

/** How close to the end the reader must be for the list to follow new lines. */
const NEAR_PIXELS = 40;

export function feed(): Component<State> {
  const list = h("ol", { tabindex: "0", "aria-label": "Events and logs" });
  const lines = new KeyedList<FeedLine>(list, line);
  const search = h("input", { type: "search", placeholder: "Filter", "aria-label": "Filter", input: () => draw() });
  const events = h("input", { type: "checkbox", change: () => draw() });
  const empty = h("p", { class: "muted" }, "Nothing yet.");
  let allLines: readonly FeedLine[] = [];
  const draw = (): void => {
    const isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < NEAR_PIXELS;
    const query = search.value.toLowerCase();
    const shown = allLines.filter(
      ({ kind, from, text: message }) =>
        (!events.checked || kind !== "log") && (query === "" || `${from} ${message}`.toLowerCase().includes(query)),
    );
    lines.show(shown.map((each) => [String(each.id), each]));
    empty.hidden = shown.length > 0;
    if (isAtEnd) list.scrollTop = list.scrollHeight;
  };
  const controls = h("div", { class: "controls" }, h("label", {}, events, "Events only"), search);
  return {
    element: h("section", { class: "feed" }, h("header", {}, h("h2", {}, "Events and logs"), controls), empty, list),
    show(state) {
      if (allLines === state.lines) return;
      allLines = state.lines;
      draw();
    },
  };
}

function line(): Component<FeedLine> {
  const time = h("time");
  const from = h("b");
  const message = h("span");
  const element = h("li", {}, time, from, message);
  return {
    element,
    show(value) {
      attribute(element, "data-kind", value.kind);
      text(time, clock(value.at));
      text(from, value.from);
      text(message, value.text);
    },
  };
}
