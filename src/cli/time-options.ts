import { DEFAULT_PARAMETERS, PARAMETER_BOUNDS } from '../protocol/committee/genesis.ts';
import { duration } from '../validator/setting-values.ts';

/** The voting window of a new network: flags, help text and parser, as `Command.option` takes them. */
export const OPEN_MS_OPTION = [
  '--open-ms <ms>',
  `voting window of a new network, best four times timeoutPhase, up to 20s; default: ${DEFAULT_PARAMETERS.openMs}`,
  (text: string): number => duration(1, PARAMETER_BOUNDS.openMs[1])(text, '--open-ms'),
] as const;
