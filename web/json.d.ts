// The node serves the compiled src/json.ts as json.js in this folder.
export function parseJson(json: string): unknown;
