/** The limit is read once, because the report that has it takes milliseconds. */
let limit: number | undefined;

/**
 * How many connections a listener may hold in this process: `max`, or this share of the files that the system lets it open (`ulimit -n`) if
 * that is less. The shares of all listeners leave a quarter for the store, for dials and for models.
 */
export function connectionsAllowed(max: number, share: number): number {
  limit ??= openFilesLimit();
  return Math.min(max, Math.floor(limit * share));
}

/** Infinity where the system has no such limit. */
function openFilesLimit(): number {
  const report = process.report as NodeJS.ProcessReport & { excludeNetwork: boolean };
  const { excludeNetwork } = report;
  // Otherwise the report looks up the names of all peers, which can take seconds.
  report.excludeNetwork = true;
  const { userLimits } = report.getReport() as { userLimits?: { open_files?: { soft?: unknown } } };
  report.excludeNetwork = excludeNetwork;
  const soft = userLimits?.open_files?.soft;
  return typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY;
}
