export const numbersOf = ({ numbers, from, to }) => [...numbers.subarray(from, to)];

export function fill(page, numbers) {
  page.resize(numbers.length);
  page.numbers.set(numbers, page.from);
}
