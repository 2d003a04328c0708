export const MAX_ITEMS = 10;
