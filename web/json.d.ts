// The node serves the compiled src/common/json.ts as json.js in this folder.
export function parseJson(json: string): unknown;
