/** Client-side routing: the current URL, and links that switch pages without a reload. */
import { type AnchorHTMLAttributes, type MouseEvent, useSyncExternalStore } from "react";

const listeners = new Set<() => void>();
const notify = (): void => {
  for (const listener of listeners) listener();
};
addEventListener("popstate", notify);

export function navigate(to: string): void {
  history.pushState(null, "", to);
  scrollTo(0, 0);
  notify();
}

/** Changes the address without a step that "back" would return to. */
export function replaceAddress(to: string): void {
  history.replaceState(null, "", to);
  notify();
}

/** The current path and query. */
export const useLocation = (): string =>
  useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => location.pathname + location.search,
  );

export function Link({ href = "/", onClick, ...rest }: AnchorHTMLAttributes<HTMLAnchorElement>) {
  const go = (event: MouseEvent<HTMLAnchorElement>): void => {
    onClick?.(event);
    // With a modifier key the link opens in another tab. Leave that to the browser.
    if (
      event.defaultPrevented ||
      event.button !== 0 ||
      event.metaKey ||
      event.ctrlKey ||
      event.shiftKey ||
      event.altKey
    )
      return;
    event.preventDefault();
    navigate(href);
  };
  return <a {...rest} href={href} onClick={go} />;
}

/** A parameter of an address. */
export const parameterOf = (address: string, name: string): string | undefined =>
  new URLSearchParams(address.split("?")[1] ?? "").get(name) ?? undefined;

/** The `page` parameter of an address, counted from 1. */
export const pageOf = (address: string): number => Math.max(1, Math.trunc(Number(parameterOf(address, "page"))) || 1);
