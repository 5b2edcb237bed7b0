/** The resident memory of this process. On a Linux without /proc, only its peak is known, which is returned instead. */
export function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return process.resourceUsage().maxRSS * 1024;
  }
}
