// @ts-check
// Keeps the text that somebody has typed into a form, until it is sent or the session ends.

/** The values by the name of their form, and then of their field. @type {Map<string, Record<string, string>>} */
export const drafts = new Map();

/** Fills a form with its draft, and keeps what is typed from now on. A token is not kept. @param {HTMLElement} form @param {string} name */
export function keepDraft(form, name) {
  const fields = [...form.querySelectorAll('input[name]:not([type=password]), textarea')];
  const typed = /** @type {HTMLInputElement[]} */ (fields);
  for (const field of typed) field.value = drafts.get(name)?.[field.name] ?? field.value;
  form.addEventListener('input', () => {
    if (typed.every(({ value, defaultValue }) => value === defaultValue)) drafts.delete(name);
    else drafts.set(name, Object.fromEntries(typed.map((field) => [field.name, field.value])));
  });
}

addEventListener('beforeunload', (event) => drafts.size > 0 && event.preventDefault());
