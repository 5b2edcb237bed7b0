/** The dashboard's header: a tab for each system, and a one-line health summary of the chosen one. */
import type { GroupRow } from "../../src/dashboard/protocol.ts";
import { attribute, type Component, h, KeyedList, text } from "./dom.ts";
import type { State } from "./state.ts";

const WELCOME = "Nothing runs on this cluster yet. Bring a system up: coracle up kvstore";

export function head(choose: (group: string) => void): Component<State> {
  const tabs = h("nav", { "aria-label": "Systems" });
  let view = "";
  const tabList = new KeyedList<GroupRow>(tabs, (id) =>
    tab(
      () => choose(id),
      () => id === view,
    ),
  );
  const health = h("h1", { "aria-live": "polite" });
  const backups = h("p", { class: "backups" });
  const notice = h("p", { class: "error", role: "alert" });
  return {
    element: h("header", { class: "top" }, tabs, health, backups, notice),
    show(state) {
      const groups = state.one("groups") ?? [];
      view = state.one("view") ?? "";
      tabList.show(groups.map((group) => [group.id, group]));
      const { state: healthState, text: sentence } = state.one("health") ?? { state: "waiting", text: "Connecting…" };
      const isEmpty = state.one("groups") !== undefined && groups.length === 0 && healthState !== "ill";
      text(health, isEmpty ? WELCOME : sentence);
      attribute(health, "data-state", healthState);
      text(backups, state.one("backups")?.text ?? "");
      attribute(backups, "data-state", state.one("backups")?.state);
      text(notice, state.notice);
      document.title = `${healthState === "well" ? "" : "! "}${groups.find(({ id }) => id === view)?.title ?? "Coracle"}`;
    },
  };
}

function tab(choose: () => void, isChosen: () => boolean): Component<GroupRow> {
  const name = h("span");
  const count = h("small");
  const element = h("button", { type: "button", class: "tab", click: choose }, name, count);
  return {
    element,
    show({ title, ready, pods }) {
      text(name, title);
      text(count, ready === pods ? String(pods) : `${ready}/${pods}`);
      attribute(count, "data-state", ready === pods ? "well" : "waiting");
      attribute(element, "aria-current", isChosen() ? "page" : undefined);
      attribute(element, "aria-label", `${title}, ${ready} of ${pods} pods ready`);
    },
  };
}
