/**
 * Chromium's arguments in tests. Names under `.example` resolve to this machine, as the owner of a domain can arrange.
 * Other names do not resolve, so that the browser's own requests reach nobody. An emulated GPU would only cost time.
 */
export const CHROMIUM_ARGS = [
  "--host-resolver-rules=MAP *.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.*, EXCLUDE localhost",
  "--disable-gpu",
  "--disable-quic",
];
