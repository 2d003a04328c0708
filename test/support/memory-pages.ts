import { NO_PAGE, Rows } from '../../src/records/windows/page.ts';

/** Pages for a `Counter` that keep everything. */
export function memoryPages() {
  const pages = new Map();
  return {
    read: (group, series, span) => pages.get(`${series} ${span} ${group}`) ?? NO_PAGE,
    change(group, series, span) {
      const name = `${series} ${span} ${group}`;
      if (!pages.has(name)) pages.set(name, new Rows());
      return pages.get(name);
    },
  };
}
