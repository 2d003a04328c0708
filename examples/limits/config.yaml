limits:
  card:
    - {name: daily, by: card, sum: amount, max: 1000, per: day, zone: Europe/Berlin}
    - {name: hourly, by: [card, shop], max: 2, over: 1h}
rules:
  card: [{otherwise: approve}]
tests: {card: home:tests.csv}
