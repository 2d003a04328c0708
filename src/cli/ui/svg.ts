/** Text in pictures. */

/** Keeps a user's text from becoming markup. */
export function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
