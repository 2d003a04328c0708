/** How a reader calls this program. Outside of a project, `npx pq` would download another author's package. */
export const PQ = process.env.npm_command === undefined ? 'pq' : 'npx pq';
