/** The option `--json` of commands whose figures can also go to a file. */
import { replaceJsonFile } from '../disk/replace-file.ts';
import { Terminal } from './ui/terminal.ts';

/** True: print the figures. A text: write them to this file. */
export type JsonOption = true | string | undefined;

export const JSON_OPTION = ['--json [file]', 'print the figures as one JSON object, or write them to a file'] as const;

/** The terminal for people. It leaves the standard output to the JSON, if that is printed. */
export function terminalBeside(json: JsonOption): Terminal {
  return new Terminal(json === true ? process.stderr : process.stdout, process.env);
}

/** Throws the errors of the disk. */
export function writeJson(json: JsonOption, content: object): void {
  if (json === true) process.stdout.write(`${JSON.stringify(content, null, 2)}\n`);
  else if (json !== undefined) replaceJsonFile(json, content);
}
