# A card may spend 1000 within a day, and a gold card 5000. Every member needs the same list.
lists:
  gold: {entries: [C-2], holds: ids}
limits:
  card: [{name: daily, by: card, sum: amount, max: 'card in gold ? 5000 : 1000', over: 1d}]
rules:
  card: [{otherwise: approve}]
tests: {card: home:tests.csv}
