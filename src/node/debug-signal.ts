/** Node.js opens its debugger on SIGUSR1, unless the signal has a listener. Any local user could then read the keys of the process. */
export function ignoreDebugSignal(): void {
  if (!process.listeners('SIGUSR1').includes(ignore)) process.on('SIGUSR1', ignore);
}

const ignore = (): void => undefined;
