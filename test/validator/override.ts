/** The ids with which the answer of a reload advises to override it. */
export const idsIn = (message) => Array.from(message.matchAll(/--force ([0-9a-f]{16})/g), ([, id]) => id);

/** Follows the advice of a dry run. `reload` takes the mode of a reload. */
export async function overriding(reload) {
  const { message } = await reload({ isDry: true });
  return reload({ forced: idsIn(message), isDry: false });
}

/** Reloads a home, and overrides a refusal as it advises. `pq` runs a command. */
export async function reloadAnyway(pq, home) {
  const first = await pq(`model reload --home ${home}`);
  const [id] = idsIn(first.stderr);
  return id === undefined ? first : pq(`model reload --home ${home} --force ${id}`);
}
