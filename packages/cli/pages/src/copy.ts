/** A command with a button that copies it. */
import { type Component, h, text } from "./dom.ts";

const CONFIRMATION_MS = 1_500;

export function command(): Component<string> {
  const code = h("code");
  const copy = h(
    "button",
    { type: "button", class: "quiet", "aria-label": "Copy the command", click: () => void run() },
    "Copy",
  );
  const run = async (): Promise<void> => {
    await navigator.clipboard.writeText(code.textContent ?? "");
    text(copy, "Copied");
    setTimeout(() => text(copy, "Copy"), CONFIRMATION_MS);
  };
  return { element: h("div", { class: "command" }, code, copy), show: (value) => text(code, value) };
}
