# A card may spend 1000 in a calendar month. The network must keep records for 33 days.
limits:
  card: [{name: monthly, by: card, sum: amount, max: 1000, per: month, zone: Europe/Berlin}]
rules:
  card: [{otherwise: approve}]
tests: {card: home:tests.csv}
