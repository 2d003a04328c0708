// @ts-check
// Folds the long parts of a large record, so that its votes and its proof stay in sight.
import { html } from '../markup.js';

const MAX_CHARACTERS = 2000;
const PREVIEW_CHARACTERS = 80;
const MAX_ROWS = 100;

/** A text, or its beginning with a switch that shows all of it. @param {string} text */
export function foldedText(text) {
  if (text.length <= MAX_CHARACTERS) return html`<bdi>${text}</bdi>`;
  const preview = text.slice(0, PREVIEW_CHARACTERS).replace(/\s+/g, ' ');
  const summary = html`<b>${text.length.toLocaleString('en')} characters:</b> <bdi>${preview}</bdi>…`;
  return html`<details class="folded"><summary>${summary}</summary><div tabindex="0"><bdi>${text}</bdi></div></details>`;
}

/** A table of fields, whose later rows are behind a switch. @param {unknown[]} rows */
export function foldedTable(rows) {
  const rest = rows.slice(MAX_ROWS);
  const more =
    rest.length > 0 &&
    html`<details class="folded"><summary>Further fields: ${rest.length}</summary><table class="pairs">${rest}</table></details>`;
  return html`<table class="pairs">${rows.slice(0, MAX_ROWS)}</table>${more}`;
}
